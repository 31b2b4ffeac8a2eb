#include "cli/playground/page_members.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/duration.h"
#include "base/wire_names.h"
#include "cli/playground/page_verdict.h"
#include "cli/playground/playground.h"
#include "client/client.h"

namespace client::ctl::playground {
namespace {

using nlohmann::ordered_json;

/// After so long without an answer, what a member said last is shown as old.
constexpr std::uint64_t kOldAnswerMs = 700;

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

PageMembers::PageMembers(net::Loop& loop, const lab::Cluster& cluster, Story& story)
    : loop_(loop),
      cluster_(cluster),
      story_(story),
      members_(cluster.size()),
      journals_(cluster.size()) {
  for (std::size_t i = 0; i < members_.size(); ++i) {
    journals_[i].error = "no answer yet";
    members_[i].has_vote = !cluster.node(i).joins;  // until it has answered
  }
}

void PageMembers::turn(std::uint64_t between_ms) {
  for (std::size_t i = 0; i < members_.size(); ++i) {
    Member& member = members_[i];
    if (std::exchange(member.process, cluster_.node(i).process) != cluster_.node(i).process)
      member.is_current = false;
    if (!member.is_asked && base::boot_ms() >= member.ended_ms + between_ms) tasks_.add(ask(i));
  }
}

bool PageMembers::have_answered_since(std::uint64_t since_ms) const {
  return std::ranges::all_of(members_,
                             [&](const Member& each) { return each.ended_ms >= since_ms; });
}

kj::Promise<void> PageMembers::ask(std::size_t i) {
  members_[i].is_asked = true;
  const std::string endpoint = cluster_.node(i).endpoint();
  using Text = base::Result<std::string>;
  return client::status(loop_, endpoint, kMemberMs)
      .then([this, i, endpoint,
             asked_ms = base::boot_ms()](base::Result<MemberStatus>&& status) -> kj::Promise<Text> {
        answers_.insert_or_assign(endpoint, status);
        if (!status.is_ok()) return Text(status.status());
        take_status(i, std::move(status).value(), asked_ms);
        return client::health(loop_, endpoint, kMemberMs);
      })
      .then([this, i](Text&& text) {
        if (text.is_ok()) take_health(i, text.value());
        members_[i].is_asked = false;
        members_[i].ended_ms = base::boot_ms();
      });
}

void PageMembers::take_status(std::size_t i, MemberStatus status, std::uint64_t asked_ms) {
  Member& member = members_[i];
  note_replaced(i, status);
  member.clocks = clocks_of(status);
  if (status.role != base::role::kStuck) member.has_vote = status.role != base::role::kLearner;
  member.status = std::move(status);
  member.is_current = true;
  member.asked_ms = asked_ms;
  member.told_ms = base::boot_ms();
  if (member.status->leads()) note_leader(i);
}

/// The member may have added entries since it was last asked. So the count is a lower bound.
void PageMembers::note_replaced(std::size_t i, const MemberStatus& now) {
  const std::optional<MemberStatus>& before = members_[i].status;
  if (!before) return;
  std::vector<const MemberStatus*> others;
  for (const Member& each : members_)
    if (each.status) others.push_back(&*each.status);
  const auto first = first_replaced(*before, now, others);
  if (!first) return;
  const std::uint64_t count = before->last.value - *first + 1;
  story_.note({base::wall_ms(), Entry::Kind::kStep,
               "The leader replaces at least " + std::to_string(count) +
                   (count == 1 ? " entry of " : " entries of ") + cluster_.name(i),
               "From index " + std::to_string(*first) + " on. " +
                   (count == 1 ? "It was" : "They were") +
                   " never committed, so no confirmed write is lost."});
}

void PageMembers::note_leader(std::size_t i) {
  const MemberStatus& status = *members_[i].status;
  const std::string& name = cluster_.name(i);
  if (status.header.term < newest_term_) {
    // An answer from before the election proves no second leader.
    if (members_[i].asked_ms < newest_term_ms_) return;
    const std::string newest = newest_leader_ + " in term " + std::to_string(newest_term_.value);
    return story_.note(
        {base::wall_ms(), Entry::Kind::kFound,
         "Two leaders: " + name + " in term " + std::to_string(status.header.term.value) + ", " +
             newest,
         name + " has not heard of the election. A majority has, so it cannot commit."},
        newest);
  }
  if (std::exchange(newest_term_, status.header.term) < status.header.term)
    newest_term_ms_ = base::boot_ms();
  newest_leader_ = name;
  // The leader knows who was removed.
  for (std::size_t other = 0; other < members_.size(); ++other) {
    members_[other].is_removed =
        other != i &&
        std::ranges::count(status.peers, cluster_.name(other), &PeerStatus::name) == 0;
  }
}

void PageMembers::take_health(std::size_t i, const std::string& text) {
  ordered_json document = ordered_json::parse(text, nullptr, false);
  if (!document.is_object() || !document.contains("events")) return;
  HealthAnswer& known = journals_[i];
  have_journals_changed_ |= !known.answered() || known.document["events"] != document["events"];
  known.error = "";
  known.document = std::move(document);
}

std::optional<std::vector<Happening>> PageMembers::read_journals() {
  if (!std::exchange(have_journals_changed_, false)) return std::nullopt;
  std::vector<Happening> happenings = story_of(journals_);
  story_.read(happenings, events_of(journals_));
  return happenings;
}

ordered_json PageMembers::json() const {
  ordered_json all = ordered_json::array();
  for (std::size_t i = 0; i < members_.size(); ++i) {
    const Member& member = members_[i];
    const char* const membership = member.is_removed ? "removed"
                                   : member.has_vote ? "voter"
                                                     : "learner";
    all.push_back(
        {{"name", cluster_.name(i)},
         {"runs", static_cast<bool>(member.process)},
         {"membership", membership},
         {"address", cluster_.node(i).endpoint()},
         {"silent", !member.is_current || base::boot_ms() > member.told_ms + kOldAnswerMs}});
    if (member.status) all.back()["log"] = log_json(*member.status);
    if (!member.is_current) continue;
    all.back().update({{"predates_leader", member.asked_ms < newest_term_ms_},
                       {"role", member.status->role},
                       {"term", member.status->header.term.value},
                       {"voted_for", member.status->voted_for},
                       {"commit", member.status->commit.value},
                       {"clocks", member.clocks}});
  }
  return all;
}

}  // namespace client::ctl::playground
