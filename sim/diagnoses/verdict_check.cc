#include "sim/diagnoses/verdict_check.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/wire_names.h"
#include "client/verdict/problems.h"

namespace sim {
namespace {

/// Journals and links follow a change within this time.
constexpr std::uint64_t kFollowMs = 4000;

std::string text_of(const health::ConditionKey& key) {
  return jepsen::cause_of(key.kind, key.stage) + " of " + key.member +
         (key.other.empty() ? "" : "-" + key.other);
}

health::ConditionKey key_of(const client::Condition& condition) {
  return {condition.kind, condition.stage, condition.member, condition.other};
}

std::set<health::ConditionKey> listed_in(const client::Answers& answers) {
  std::set<health::ConditionKey> keys;
  for (const auto& [name, answer] : answers) {
    if (!answer.is_ok()) continue;
    for (const client::Condition& each : answer->conditions) keys.insert(key_of(each));
  }
  return keys;
}

/// Whether this fault can break the connections between two members.
bool separates(const jepsen::InjectedFault& fault, const std::string& a, const std::string& b) {
  const auto is_end = [&](const std::string& member) { return member == a || member == b; };
  return jepsen::can_silence(fault) && is_end(fault.member) &&
         (fault.other.empty() || is_end(fault.other));
}

}  // namespace

void VerdictCheck::add(client::JournalEvent event) {
  if (event.what == base::event::kStarted || !event.condition.kind.empty())
    events_.push_back(std::move(event));
}

void VerdictCheck::sample(const client::Answers& answers, std::uint64_t now_ms) {
  now_ms_ = now_ms;
  verdict_ = client::combine(answers);
  earlier_ = std::exchange(complaints_, {});
  check_problems(answers);
  if (!verdict_.problems.empty()) check_ranking(answers);
  check_sides();
  check_episodes(answers);
}

void VerdictCheck::complain(const std::string& text, std::uint64_t grace_ms) {
  const std::uint64_t since_ms = complaints_[text] =
      earlier_.contains(text) ? earlier_.at(text) : now_ms_;
  if (now_ms_ < since_ms + grace_ms || !violation_.empty()) return;
  violation_ = "the verdict " + text + ", from " + std::to_string(since_ms) +
               " ms on: " + summary_of(verdict_);
}

void VerdictCheck::check_problems(const client::Answers& answers) {
  std::set<health::ConditionKey> named;  // without stages, on which members differ for a moment
  for (const client::Problem& problem : verdict_.problems) {
    for (const client::Condition& each : problem.conditions)
      named.insert({each.kind, "", each.member, each.other});
  }
  std::set<health::ConditionKey> wrong = listed_in(answers);
  for (const auto& [name, answer] : answers) {
    if (!answer.is_ok()) wrong.insert({base::kind::kUnreachable, "", name, ""});
  }
  const bool stands_still = std::ranges::any_of(verdict_.members, [](const client::MemberRow& row) {
    return row.status.log_stands_ms + row.status.apply_stands_ms > 0;
  });
  if (wrong.empty() && !stands_still && !verdict_.healthy())
    complain("is not healthy, and has no cause", kFollowMs);
  for (health::ConditionKey key : wrong) {
    if (verdict_.healthy()) complain("is healthy beside " + text_of(key));
    // Only a member that answers can tell the names of the others.
    if (std::ranges::none_of(verdict_.members, &client::MemberRow::reachable)) continue;
    const bool is_reachable = answers.at(key.member).is_ok();
    const bool is_explained = key.other.empty()
                                  ? key.kind == base::kind::kDead && !verdict_.sides.empty()
                                  : !is_reachable || !answers.at(key.other).is_ok();
    if (is_explained || jepsen::is_consequence(key.kind)) continue;
    if (key.kind == base::kind::kDead && is_reachable) key.kind = base::kind::kUnheard;
    key.stage.clear();
    if (!named.contains(key)) complain("does not name " + text_of(key));
  }
}

void VerdictCheck::check_ranking(client::Answers answers) {
  for (auto& [name, answer] : answers) {
    if (answer.is_ok())
      answer->conditions.insert(answer->conditions.begin(), {"exposed", name, "", ""});
  }
  const client::ClusterStatus exposed = client::combine(answers);
  for (std::size_t i = 0; i < verdict_.problems.size(); ++i) {
    const client::Problem& problem = verdict_.problems[i];
    if (std::ranges::any_of(problem.conditions, client::is_standing)) break;
    if (i >= exposed.problems.size() || exposed.problems[i].text != problem.text)
      complain("lets a standing condition displace an acute one");
  }
}

void VerdictCheck::check_sides() {
  std::map<std::string, std::size_t> side_of;
  for (std::size_t i = 0; i < verdict_.sides.size(); ++i) {
    for (const std::string& name : verdict_.sides[i]) side_of[name] = i;
  }
  for (const auto& a : side_of) {
    for (const auto& b : side_of) {
      const auto parts_them = [&](const auto& fault) { return separates(fault, a.first, b.first); };
      if (a.second < b.second && std::ranges::none_of(run_.faults, parts_them))
        complain("puts " + a.first + " and " + b.first + " on different sides");
    }
  }
  const auto isolates = [](const auto& fault) {
    return fault.kind == "isolate" && fault.until_ms == 0;
  };
  if (!std::ranges::all_of(run_.faults, isolates)) return;
  for (const jepsen::InjectedFault& fault : run_.faults) {
    if (std::ranges::count(verdict_.sides, std::vector{fault.member}) == 0)
      complain("gives " + fault.member + " no side of its own", kFollowMs);
  }
}

void VerdictCheck::check_episodes(const client::Answers& answers) {
  std::vector<client::JournalEvent> readable = events_;
  std::erase_if(readable, [&](const auto& event) { return !answers.at(event.by).is_ok(); });
  std::set<health::ConditionKey> ongoing, in_status;
  for (const client::Episode& each : episodes_of(readable)) {
    if (each.ended_ms == 0) ongoing.insert(each.began.condition);
  }
  for (const client::FoundCondition& each : verdict_.conditions) {
    // A journal has the changes of leader in the place of these.
    if (each.condition.kind != base::kind::kNoLeader &&
        each.condition.kind != base::kind::kNoQuorum)
      in_status.insert(key_of(each.condition));
  }
  for (const health::ConditionKey& key : ongoing) {
    if (!in_status.contains(key))
      complain("lacks " + text_of(key) + ", which is ongoing in `why`", kFollowMs);
  }
  for (const health::ConditionKey& key : in_status) {
    if (!ongoing.contains(key))
      complain("has " + text_of(key) + ", which is not ongoing in `why`", kFollowMs);
  }
}

}  // namespace sim
