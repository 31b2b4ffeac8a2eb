// `holdfast page`: serves the page for any cluster. It only asks, and only while somebody watches.
#include <algorithm>
#include <cstdio>
#include <map>
#include <set>

#include "base/clock.h"
#include "base/wire_names.h"
#include "cli/command/ask_members.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/signals.h"
#include "cli/diagnose/answers.h"
#include "cli/playground/page_door.h"
#include "cli/playground/page_verdict.h"
#include "cli/playground/playground.h"

namespace client::ctl::playground {
namespace {

using nlohmann::ordered_json;

/// Makes frames like those of page_feed.h. In the place of writes, each member has its `revision`.
class ClusterFeed {
 public:
  ClusterFeed(net::Loop& loop, const Global& global) : loop_(loop), global_(global) {}

  /// Adds a frame. Errors: why no member has answered.
  base::Status ask() {
    std::set<std::string> endpoints(global_.client.endpoints.begin(),
                                    global_.client.endpoints.end());
    for (const auto& [name, endpoint] : learned_) endpoints.insert(endpoint);
    const Answers answers = ask_members(loop_, {endpoints.begin(), endpoints.end()}, kMemberMs);
    const ClusterStatus cluster = combine(answers);
    const bool answered = std::ranges::any_of(cluster.members, &MemberRow::reachable);
    if (answered) follow_members(cluster);
    if (const auto journals = ask_health(loop_, global_, answers); !nobody_answered(journals))
      frames_.set_last_day(story_of(journals));
    frames_.add(json_line({{"members", members_json(cluster)},
                           {"verdict", verdict_json(cluster)},
                           {"at_ms", base::wall_ms()}}));
    if (answered) return base::Status::ok();
    const base::Status refusal = refusal_of(answers);
    return refusal.is_ok() ? answers.begin()->second.status() : refusal;
  }

  const std::vector<std::string>& names() const { return names_; }
  FrameLog& frames() { return frames_; }

 private:
  /// The page goes on if the member that was given fails.
  void follow_members(const ClusterStatus& cluster) {
    std::vector<std::string> names;
    learned_.clear();
    for (const MemberRow& row : cluster.members) {
      if (!row.belongs || row.name.empty() || std::ranges::count(names, row.name) > 0) continue;
      names.push_back(row.name);
      learned_[row.name] = row.endpoint;
      if (row.status.role == base::role::kLearner) {
        learners_.insert(row.name);
      } else if (row.reachable && row.status.role != base::role::kStuck) {
        learners_.erase(row.name);
      }
    }
    for (const PeerStatus& peer : cluster.unasked) names.push_back(peer.name);
    if (std::exchange(names_, names) != names) frames_.clear_frames();
  }

  ordered_json members_json(const ClusterStatus& cluster) const {
    ordered_json members = ordered_json::array();
    for (const std::string& name : names_) {
      ordered_json member = {{"name", name},
                             {"membership", learners_.contains(name) ? "learner" : "voter"}};
      const auto peer = std::ranges::find(cluster.unasked, name, &PeerStatus::name);
      member["runs"] = peer != cluster.unasked.end() && peer->link_up;
      if (learned_.contains(name)) member["address"] = learned_.at(name);
      for (const MemberRow& row : cluster.members) {
        if (row.name != name || !row.reachable || !row.belongs) continue;
        member.update({{"runs", true},
                       {"role", row.status.role},
                       {"term", row.status.header.term.value},
                       {"voted_for", row.status.voted_for},
                       {"commit", row.status.commit.value},
                       {"log", log_json(row.status)},
                       {"revision", row.status.header.revision.value},
                       {"applied", row.status.header.applied.value},
                       {"state_bytes", row.status.state_bytes}});
      }
      members.push_back(std::move(member));
    }
    return members;
  }

  net::Loop& loop_;
  const Global& global_;
  std::vector<std::string> names_;
  std::map<std::string, std::string> learned_;  // the endpoints of the members, by name
  std::set<std::string> learners_;              // whoever is down stays what it was
  FrameLog frames_;
};

class PageVerb final : public Verb {
 public:
  explicit PageVerb(CLI::App& app) {
    app.footer(
        "The page is served on 127.0.0.1 until this command is interrupted.\n"
        "It changes nothing, and shows what your credentials may see.");
  }
  bool needs_user() const override { return false; }

  int run(const Global& global) override {
    constexpr std::uint32_t kAskEveryMs = 500, kGoneAfterMs = 5000;
    net::Loop loop;
    ClusterFeed feed(loop, global);
    if (const base::Status status = feed.ask(); !status.is_ok())
      return fail("page", status, global.format);
    std::uint64_t watched_ms = 0;
    const auto door = PageDoor::open(loop, {.frames = &feed.frames(),
                                            .watched = [&] { watched_ms = base::boot_ms(); },
                                            .carry_out = nullptr,
                                            .names = &feed.names()});
    if (!door.is_ok()) return fail("page", door.status(), global.format);
    const Signals signals(loop);
    if (const int code = answer(global, "page", door.value()->address()); code != kExitOk)
      return code;
    std::fflush(stdout);
    while (signals.caught() == 0) {
      if (base::boot_ms() < watched_ms + kGoneAfterMs) {
        (void)feed.ask();  // the frame tells of a failure
      } else {
        feed.frames().clear_frames();
      }
      loop.sleep(kAskEveryMs);
    }
    return kExitOk;
  }
};

}  // namespace

void add_page(Verbs& to) {
  to.add<PageVerb>("page", "serve a read-only page that shows the cluster; print its address");
}

}  // namespace client::ctl::playground
