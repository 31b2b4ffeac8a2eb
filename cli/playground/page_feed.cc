#include "cli/playground/page_feed.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/clock.h"
#include "base/duration.h"
#include "base/wire_names.h"
#include "cli/command/print.h"
#include "cli/diagnose/story.h"
#include "cli/playground/etcd_load.h"
#include "cli/playground/open_loop.h"
#include "cli/playground/page_verdict.h"
#include "cli/playground/playground.h"
#include "cli/playground/reach.h"
#include "client/client.h"
#include "client/identity.h"

namespace client::ctl::playground {
namespace {

using nlohmann::ordered_json;

constexpr std::uint64_t kFrameMs = 50, kBetweenQuestionsMs = 100;
/// The page shows everything so much later. By then the journals of all members have been read, and
/// causes come before their effects.
constexpr std::uint64_t kLateMs = 250;
/// The first frame waits until all members have answered, but not longer than this.
constexpr std::uint64_t kFirstMs = 700;
/// The journal of a member tells when a fault began. If the member cannot be asked for so long, the
/// time of the order has to do.
constexpr std::uint64_t kUntoldMs = 3000;
/// A page that is loaded anew is away for a moment.
constexpr std::uint64_t kUnwatchedMs = 5000;
/// After so long without an answer, what a member said last is shown as old.
constexpr std::uint64_t kSilentMs = 700;

Options page_client_options(const lab::Cluster& cluster) {
  Options options = slowed_options(cluster.time_scale());
  options.endpoints = cluster.endpoints();
  options.identity = identity_of_environment();
  return options;
}

/// The wall clock of a member is that of this machine, moved by the faults that it reports.
ordered_json clocks_of(const MemberStatus& status) {
  std::uint64_t wall_ms = base::wall_ms();
  for (const schema::Fault& fault : status.faults) {
    if (!fault.on || (fault.name != "clock-ahead" && fault.name != "clock-behind")) continue;
    const auto by_ms = base::parse_age_ms(fault.parameter.substr(fault.parameter.find('=') + 1));
    if (!by_ms.is_ok()) continue;
    wall_ms = fault.name == "clock-ahead" ? wall_ms + by_ms.value()
                                          : wall_ms - std::min(wall_ms, by_ms.value());
  }
  return clocks_json(wall_ms, status.header.time);
}

}  // namespace

void FrameLog::add(std::string frame) {
  frames_.push_back(std::move(frame));
  if (frames_.size() <= kMost) return;
  frames_.pop_front();
  ++begin_;
}

void FrameLog::clear() {
  begin_ = end();
  frames_.clear();
}

void FrameLog::set_why(const std::vector<Happening>& story) {
  ordered_json events = ctl::json_of(story);
  for (std::size_t i = 0; i < story.size(); ++i)
    events[i].update({{"what", "why"}, {"by", story[i].member}, {"reason", sentence(story[i])}});
  if (events != why_) ++why_version_;
  why_ = std::move(events);
}

std::string FrameLog::with_why(std::uint64_t number) const {
  ordered_json frame = ordered_json::parse(at(number));
  for (const ordered_json& event : why_) frame["events"].push_back(event);
  return json_line(frame);
}

/// Everything that exists only while somebody watches.
class PageFeed::Watch final : private kj::TaskSet::ErrorHandler {
 public:
  Watch(net::Loop& loop, const lab::Cluster& cluster, const lab::Troubles& troubles,
        std::size_t clients, const std::vector<std::uint16_t>& etcd_ports, FrameLog& frames)
      : loop_(loop),
        frames_(frames),
        cluster_(cluster),
        troubles_(troubles),
        from_ms_(base::wall_ms()),
        first_ms_(base::boot_ms()),
        next_ms_(first_ms_ + kLateMs),
        members_(cluster.size()),
        clients_(clients),
        load_(loop, page_client_options(cluster), clients, cluster.time_scale()),
        key_(loop, page_client_options(cluster)),
        tasks_(*this) {
    if (!etcd_ports.empty()) etcd_ = std::make_unique<EtcdLoad>(loop, etcd_ports, clients);
    // The page also tells what followed from the faults that stand already.
    for (const lab::Standing& each : troubles.standing())
      from_ms_ = std::min(from_ms_, each.since_ms);
    for (std::size_t i = 0; i < members_.size(); ++i) {
      members_[i].health.error = "no answer yet";
      members_[i].has_vote = !cluster.node(i).joins;  // until it has answered
    }
  }

  void set_clients(std::size_t count) {
    clients_ = count;
    load_.set_clients(count);
    if (etcd_ != nullptr) etcd_->set_clients(count);
  }

  PageKey& key() { return key_; }

  void offer(const lab::Order& order) {
    offer_order_ = order.text();
    open_loop_ =
        std::make_unique<OpenLoop>(loop_, lab::offer_of(order).value(), cluster_.endpoints());
    note_offered({});
  }

  /// Returns the next frame if it is due, or an empty text.
  std::string turn() {
    if (const auto second = open_loop_ != nullptr ? open_loop_->turn() : std::nullopt)
      note_offered(*second);
    for (std::size_t i = 0; i < members_.size(); ++i) {
      Member& member = members_[i];
      if (cluster_.node(i).process != member.process) {
        member.process = cluster_.node(i).process;
        member.status.reset();  // it was about another process
      }
      if (!member.is_asked) tasks_.add(ask(i));
    }
    const std::uint64_t now_ms = base::boot_ms();
    if (now_ms < next_ms_ || (now_ms < first_ms_ + kFirstMs && !have_all_answered())) return "";
    next_ms_ = now_ms + kFrameMs;
    return frame(base::wall_ms() - kLateMs);
  }

 private:
  struct Member {
    lab::ProcessId process;
    bool is_asked = false;
    std::optional<MemberStatus> status;
    std::uint64_t asked_ms = 0, told_ms = 0;  // for that status
    ordered_json log;                         // outlives its process
    ordered_json clocks;
    // Whoever is down stays what it was.
    bool has_vote = true;
    bool is_removed = false;  // the leader does not count it among the members
    HealthAnswer health;      // the newest that came
    NewEvents new_events;
  };
  struct Event {
    std::uint64_t due_ms = 0;
    ordered_json event;
  };
  /// A fault as the page was told of it, which does not change any more.
  struct Fault {
    lab::Standing standing;
    std::uint64_t at_ms = 0;
    bool led = false;
    std::uint64_t ended_ms = 0;  // 0: not yet
    bool is(const lab::Standing& other) const {
      return standing.member == other.member && standing.since_ms == other.since_ms &&
             standing.act == other.act;
    }
  };

  void note_offered(const lab::OfferSecond& second) {
    offered_.push_back({{"at", base::wall_ms() * 1000},
                        {"order", offer_order_},
                        {"second", second.number},
                        {"offered", second.offered},
                        {"goodput", second.goodput},
                        {"refused", second.refused},
                        {"is_last", open_loop_->has_ended()}});
    if (open_loop_->has_ended()) open_loop_ = nullptr;
  }

  bool have_all_answered() const {
    return std::all_of(members_.begin(), members_.end(),
                       [](const Member& each) { return !each.process || each.health.answered(); });
  }

  kj::Promise<void> ask(std::size_t i) {
    members_[i].is_asked = true;
    const std::string endpoint = cluster_.node(i).endpoint();
    using Text = base::Result<std::string>;
    return client::status(loop_, endpoint, kMemberMs)
        .then([this, i, endpoint, asked_ms = base::boot_ms()](
                  base::Result<MemberStatus>&& status) -> kj::Promise<Text> {
          answers_.insert_or_assign(endpoint, status);
          if (!status.is_ok()) return Text(status.status());
          members_[i].status = std::move(status).value();
          members_[i].log = log_json(*members_[i].status);
          members_[i].clocks = clocks_of(*members_[i].status);
          members_[i].asked_ms = asked_ms;
          members_[i].told_ms = base::boot_ms();
          note_membership(i);
          return client::health(loop_, endpoint, kMemberMs);
        })
        .then([this, i](Text&& text) {
          if (text.is_ok()) take(members_[i], text.value());
          return loop_.timer().afterDelay(kBetweenQuestionsMs * kj::MILLISECONDS);
        })
        .then([this, i] { members_[i].is_asked = false; });
  }

  /// Members say whether they have a vote, and the leader knows who was removed.
  void note_membership(std::size_t asked) {
    const MemberStatus& status = *members_[asked].status;
    if (status.role != base::role::kStuck)
      members_[asked].has_vote = status.role != base::role::kLearner;
    // An earlier leader may not know yet that another one leads.
    if (!status.leads() || status.header.term < newest_term_) return;
    if (std::exchange(newest_term_, status.header.term) < status.header.term)
      newest_term_ms_ = base::boot_ms();
    for (std::size_t i = 0; i < members_.size(); ++i) {
      const auto is_it = [&](const PeerStatus& peer) { return peer.name == cluster_.name(i); };
      members_[i].is_removed =
          i != asked && std::none_of(status.peers.begin(), status.peers.end(), is_it);
    }
  }

  void take(Member& member, const std::string& text) {
    ordered_json document = ordered_json::parse(text, nullptr, false);
    if (!document.is_object() || !document.contains("events")) return;
    for (ordered_json& event : member.new_events.take(document["events"], from_ms_)) {
      event["by"] = document.value("member", "");
      // The clock of the member may be ahead.
      const std::uint64_t due_ms = std::min(at_ms_of(event), base::wall_ms());
      events_.push_back({due_ms, std::move(event)});
      is_story_old_ = true;
    }
    is_story_old_ = is_story_old_ || !member.health.answered();
    member.health.error = "";
    member.health.document = std::move(document);
  }

  void renew_story() {
    if (!std::exchange(is_story_old_, false)) return;
    std::vector<HealthAnswer> answers;
    for (const Member& each : members_) answers.push_back(each.health);
    changes_ = story_of(answers);
    frames_.set_why(changes_);
    std::erase_if(changes_, [](const Happening& each) {
      return each.kind != Happening::Kind::kLeaderChange;
    });
  }

  std::string frame(std::uint64_t at_ms) {
    renew_story();
    ordered_json now = ordered_json::array();
    for (std::size_t i = 0; i < members_.size(); ++i) now.push_back(member_json(i));
    seen_.emplace_back(base::wall_ms(), ordered_json{{"members", std::move(now)},
                                                     {"verdict", verdict_json(combine(answers_))}});
    while (seen_.size() > 1 && seen_[1].first <= at_ms) seen_.pop_front();
    ordered_json json = {{"at_ms", at_ms},
                         {"members", seen_.front().second["members"]},
                         {"verdict", seen_.front().second["verdict"]},
                         {"faults", faults_json(at_ms)},
                         {"clients", clients_},
                         {"offered", std::exchange(offered_, ordered_json::array())},
                         {"events", events_json(at_ms)},
                         {"writes", writes_json(load_.take(), written_, at_ms)},
                         {"wrong", load_.wrong()}};
    if (etcd_ != nullptr) json["beside"] = writes_json(etcd_->take(), written_beside_, at_ms);
    return json_line(json);
  }

  /// Adds the new writes to those that wait to be shown, and takes out those that are due.
  static ordered_json writes_json(const std::vector<PageLoad::Written>& newest,
                                  std::deque<PageLoad::Written>& waiting, std::uint64_t until_ms) {
    waiting.insert(waiting.end(), newest.begin(), newest.end());
    ordered_json writes = ordered_json::array();
    for (; !waiting.empty() && waiting.front().at_us <= until_ms * 1000; waiting.pop_front())
      writes.push_back({waiting.front().at_us, waiting.front().took_us});
    return writes;
  }

  ordered_json member_json(std::size_t i) const {
    const Member& member = members_[i];
    const char* const membership = member.is_removed ? "removed"
                                   : member.has_vote ? "voter"
                                                     : "learner";
    ordered_json json = {{"name", cluster_.name(i)},
                         {"runs", static_cast<bool>(member.process)},
                         {"membership", membership}};
    json["address"] = cluster_.node(i).endpoint();
    if (!member.log.is_null()) json["log"] = member.log;
    json["silent"] = !member.status || base::boot_ms() > member.told_ms + kSilentMs;
    if (!member.status) return json;
    json["predates_leader"] = member.asked_ms < newest_term_ms_;
    json["role"] = member.status->role;
    json["term"] = member.status->header.term.value;
    json["voted_for"] = member.status->voted_for;
    json["commit"] = member.status->commit.value;
    if (!member.clocks.is_null()) json["clocks"] = member.clocks;
    return json;
  }

  ordered_json faults_json(std::uint64_t until_ms) {
    const std::vector<lab::Standing> standing = troubles_.standing();
    std::vector<Fault> faults;
    // The end of a fault is shown as late as what the members did then.
    for (Fault& each : faults_) {
      const bool stands = std::any_of(standing.begin(), standing.end(),
                                      [&](const lab::Standing& now) { return each.is(now); });
      if (!stands && each.ended_ms == 0) each.ended_ms = base::wall_ms();
      if (!stands && each.ended_ms > until_ms) faults.push_back(each);
    }
    for (const lab::Standing& each : standing) {
      const auto fault = fault_of(each);
      if (fault && fault->at_ms <= until_ms) faults.push_back(*fault);
    }
    faults_ = std::move(faults);
    ordered_json json = ordered_json::array();
    for (const Fault& each : faults_)
      json.push_back({{"act", each.standing.act->name},
                      {"what", each.standing.act->what},
                      {"order", each.standing.order},
                      {"member", cluster_.name(each.standing.member)},
                      {"at_ms", each.at_ms},
                      {"led", each.led}});
    return json;
  }

  /// Nothing if it is not known yet when the fault began.
  std::optional<Fault> fault_of(const lab::Standing& standing) {
    for (const Fault& each : faults_)
      if (each.is(standing)) return each;
    const auto at_ms = beginning_of(standing);
    if (!at_ms) return std::nullopt;
    std::string leader;
    for (const Happening& change : changes_)
      if (change.at_ms <= *at_ms) leader = change.member;
    return Fault{standing, *at_ms, leader == cluster_.name(standing.member)};
  }

  /// If the member has injected the fault into itself, its journal says when.
  std::optional<std::uint64_t> beginning_of(const lab::Standing& standing) const {
    if (standing.act->deed.make != nullptr) return standing.since_ms;
    const HealthAnswer& health = members_[standing.member].health;
    if (health.answered()) {
      for (const ordered_json& event : health.document["events"]) {
        if (event.value("what", "") == base::event::kFaultSet &&
            at_ms_of(event) >= standing.since_ms)
          return at_ms_of(event);
      }
    }
    if (base::wall_ms() < standing.since_ms + kUntoldMs) return std::nullopt;
    return standing.since_ms;
  }

  ordered_json events_json(std::uint64_t until_ms) {
    const auto later = std::stable_partition(
        events_.begin(), events_.end(), [&](const Event& each) { return each.due_ms <= until_ms; });
    std::stable_sort(events_.begin(), later,
                     [](const Event& a, const Event& b) { return a.due_ms < b.due_ms; });
    ordered_json json = ordered_json::array();
    for (auto at = events_.begin(); at != later; ++at) {
      ordered_json& event = at->event;
      for (const Happening& change : changes_) {
        const bool is_it = event.value("what", "") == base::event::kBecameLeader &&
                           change.took_ms && change.member == event.value("by", "") &&
                           change.at_ms == at_ms_of(event);
        if (is_it) event["took_ms"] = *change.took_ms;
      }
      json.push_back(std::move(event));
    }
    events_.erase(events_.begin(), later);
    return json;
  }

  /// The interface asks for this function. A question that fails has a Result.
  void taskFailed(kj::Exception&&) override {}

  net::Loop& loop_;
  FrameLog& frames_;
  const lab::Cluster& cluster_;
  const lab::Troubles& troubles_;
  std::uint64_t from_ms_;  // older events are not shown
  const std::uint64_t first_ms_;
  std::uint64_t next_ms_;  // when the next frame is due
  std::vector<Member> members_;
  Answers answers_;                   // the newest of each member
  base::Term newest_term_;            // of the leaders that have answered
  std::uint64_t newest_term_ms_ = 0;  // when the first did in that term
  /// The members and the verdict as they were at these times, from the moment of the newest frame
  /// on.
  std::deque<std::pair<std::uint64_t, ordered_json>> seen_;
  std::vector<Fault> faults_;              // in the newest frame
  std::vector<Event> events_;              // read, and not shown yet
  std::deque<PageLoad::Written> written_;  // the same for writes
  std::deque<PageLoad::Written> written_beside_;
  std::vector<Happening> changes_;  // of leader, as `holdfast why` tells them
  bool is_story_old_ = false;       // events have come since changes_ was made
  std::size_t clients_;
  PageLoad load_;
  PageKey key_;
  std::unique_ptr<EtcdLoad> etcd_;       // null: there is no etcd cluster
  std::unique_ptr<OpenLoop> open_loop_;  // null: no open load is under way
  std::string offer_order_;
  ordered_json offered_ = ordered_json::array();  // since the last frame
  kj::TaskSet tasks_;
};

PageFeed::PageFeed(net::Loop& loop, const lab::Cluster& cluster, const lab::Troubles& troubles)
    : loop_(loop), cluster_(cluster), troubles_(troubles) {}
PageFeed::~PageFeed() = default;

void PageFeed::turn() {
  if (watch_ == nullptr) return;
  if (base::boot_ms() > watched_ms_ + kUnwatchedMs) {
    watch_ = nullptr;
    frames_.clear();
    return;
  }
  std::string frame = watch_->turn();
  if (!frame.empty()) frames_.add(std::move(frame));
}

void PageFeed::watched() {
  watched_ms_ = base::boot_ms();
  if (watch_ == nullptr)
    watch_ = std::make_unique<Watch>(loop_, cluster_, troubles_, clients_, etcd_ports_, frames_);
}

base::Status PageFeed::offer(const lab::Order& order) {
  if (watch_ == nullptr) return {base::Code::kUnavailable, "nobody watches the page"};
  watch_->offer(order);
  return {};
}

kj::Promise<std::string> PageFeed::call_key(const KeyCall& call) {
  watched();
  return watch_->key().call(call);
}

void PageFeed::set_clients(std::size_t count) {
  clients_ = count;
  if (watch_ != nullptr) watch_->set_clients(count);
}

}  // namespace client::ctl::playground
