#include "cli/diagnose/answers.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/natural_order.h"
#include "base/text.h"
#include "cli/command/ask_members.h"
#include "cli/command/report.h"
#include "cli/diagnose/cluster_status.h"
#include "client/client.h"

namespace client::ctl {
namespace {

using nlohmann::ordered_json;

/// Whether `only` stands for this member. `only` is a name, or the number in a name such as n2.
/// Empty: it stands for every member.
bool is_meant(const std::string& name, const std::string& only) {
  return only.empty() || name == only || name == "n" + only;
}

/// The status itself if it says that this client may not ask. Otherwise ok.
base::Status refusal_in(const base::Status& status) {
  const bool refuses = status.code() == base::Code::kUnauthenticated ||
                       status.code() == base::Code::kPermissionDenied;
  return refuses ? status : base::Status::ok();
}

/// Adds what only the answers of all members show: a second cluster, and members that are down and
/// have no address at which to ask.
void add_joint_findings(std::vector<HealthAnswer>& answers, const ClusterStatus& cluster) {
  for (std::size_t i = 0; i < answers.size(); ++i) {
    const std::optional<Condition> split = cluster.split_at(cluster.members[i]);
    ordered_json& document = answers[i].document;
    if (!split || !document.contains("healthy")) continue;
    document["healthy"] = false;
    document["conditions"].push_back(json_of(FoundCondition{*split, {split->member}}));
  }
  for (const PeerStatus& peer : cluster.unasked) {
    if (!peer.link_up) answers.push_back({"-", kNoClientAddress, {}, peer.name});
  }
}

template <class Question>
std::vector<HealthAnswer> ask_each(net::Loop& loop, const Global& global, const Answers& told,
                                   Question question) {
  const std::uint32_t timeout_ms =
      global.client.waits_for_leader ? global.client.timeout_ms : member_timeout_ms(global.client);
  const ClusterStatus cluster = combine(told);
  auto answers = std::make_shared<std::vector<HealthAnswer>>();
  for (const MemberRow& row : cluster.members) {
    answers->push_back(
        {row.endpoint, row.reachable ? "no answer" : row.error, {}, row.name, row.belongs});
    answers->back().refusal = refusal_in(told.at(row.endpoint).status());
  }
  auto promises = kj::heapArrayBuilder<kj::Promise<void>>(cluster.members.size());
  for (std::size_t i = 0; i < cluster.members.size(); ++i) {
    const MemberRow& row = cluster.members[i];
    if (!row.reachable) {
      promises.add(kj::READY_NOW);
      continue;
    }
    promises.add(question(loop, row.endpoint, timeout_ms)
                     .then([answers, i](base::Result<std::string>&& answer) {
                       HealthAnswer& one = (*answers)[i];
                       if (!answer.is_ok()) {
                         one.refusal = refusal_in(answer.status());
                         return void(one.error = why_silent(one.endpoint, answer.status()));
                       }
                       one.document = ordered_json::parse(answer.value(), nullptr, false);
                       one.error = one.document.is_object() ? "" : "its answer is no JSON";
                     }));
  }
  (void)loop.wait(kj::joinPromises(promises.finish()), max_question_ms(timeout_ms));
  add_joint_findings(*answers, cluster);
  return *answers;
}

template <class Question>
std::vector<HealthAnswer> ask_each(const Global& global, Question question) {
  net::Loop loop;
  return ask_each(loop, global, ask_members(loop, global.client), question);
}

}  // namespace

std::vector<HealthAnswer> ask_health(net::Loop& loop, const Global& global, const Answers& told) {
  return ask_each(loop, global, told, health);
}

std::vector<HealthAnswer> ask_health(const Global& global) {
  return ask_each(global, health);
}

std::vector<HealthAnswer> ask_traces(const Global& global) {
  return ask_each(global, [&](net::Loop& loop, std::string endpoint, std::uint32_t timeout_ms) {
    return traces(loop, std::move(endpoint), timeout_ms, global.client.identity);
  });
}

bool nobody_answered(const std::vector<HealthAnswer>& answers) {
  return std::none_of(answers.begin(), answers.end(),
                      [](const HealthAnswer& each) { return each.answered(); });
}

int report_silence(const std::string& what, const std::vector<HealthAnswer>& answers,
                   Format format) {
  for (const HealthAnswer& each : answers)
    if (!each.refusal.is_ok()) return fail(what, each.refusal, format);
  if (format != Format::kJson)
    return print(stderr,
                 simple_health(answers, {}, "") +
                     "No member answers. Check the endpoints, and that the members run.\n",
                 kExitUnavailable);
  std::string detail;
  for (const HealthAnswer& each : answers)
    detail += (detail.empty() ? "" : "; ") + each.endpoint + ": " + each.error;
  return fail(what, {base::Code::kUnavailable, detail}, format);
}

std::string not_asked(const std::vector<HealthAnswer>& answers) {
  std::string text;
  for (const HealthAnswer& each : answers)
    if (!each.answered())
      text +=
          "not asked: " +
          base::printable((each.endpoint == "-" ? each.name : each.endpoint) + ": " + each.error) +
          "\n";
  return text;
}

bool is_meant(const HealthAnswer& answer, const std::string& only) {
  return is_meant(answer.answered() ? answer.document.value("member", "") : answer.name, only);
}

std::vector<FoundCondition> conditions_of(const ClusterStatus& cluster, const std::string& only) {
  std::vector<FoundCondition> all = shown_conditions(cluster);
  std::erase_if(all, [&](const FoundCondition& each) {
    return !is_meant(each.condition.member, only) && !is_meant(each.condition.other, only);
  });
  return all;
}

std::vector<Unreached> unreached_of(const std::vector<HealthAnswer>& answers,
                                    const std::string& only) {
  std::vector<Unreached> all;
  for (const HealthAnswer& answer : answers) {
    if (!answer.answered()) continue;
    for (const auto& each : answer.document.value("unreached", ordered_json::array())) {
      const Unreached found{
          each.value("member", ""), each.value("address", ""), each.value("reason", ""), {}};
      if (!is_meant(answer, only) && !is_meant(found.member, only)) continue;
      auto same = std::find_if(all.begin(), all.end(), [&](const Unreached& one) {
        return one.member == found.member && one.address == found.address &&
               one.reason == found.reason;
      });
      if (same == all.end()) same = all.insert(same, found);
      same->found_by.push_back(answer.document.value("member", ""));
    }
  }
  return all;
}

std::string condition_lines(const std::vector<FoundCondition>& conditions) {
  std::vector<std::string> lines[2];  // acute, standing
  for (const FoundCondition& each : conditions) {
    std::vector<std::string> found_by = each.found_by;
    std::sort(found_by.begin(), found_by.end(), base::NaturalOrder());
    std::string line = "  " + describe_condition(each.condition) + " (found by ";
    for (std::size_t i = 0; i < found_by.size(); ++i) {
      line += (i == 0 ? "" : ", ") + found_by[i];
    }
    lines[is_standing(each.condition)].push_back(base::printable(line) + ")\n");
  }
  std::string text;
  for (std::vector<std::string>& part : lines) {
    std::sort(part.begin(), part.end(), base::NaturalOrder());
    for (const std::string& line : part) text += line;
  }
  return text.empty() ? "" : "conditions:\n" + text;
}

std::string simple_health(const std::vector<HealthAnswer>& answers, const ClusterStatus& cluster,
                          const std::string& only) {
  std::string text;
  for (const HealthAnswer& answer : answers) {
    if (!is_meant(answer, only)) continue;
    if (!answer.answered()) {
      text += "unreachable  " +
              base::printable((answer.name.empty() ? "" : answer.name + ", ") + answer.endpoint +
                              ": " + answer.error) +
              "\n";
      continue;
    }
    const ordered_json& document = answer.document;
    text += base::printable(document.value("member", "?")) + "  " + document.value("role", "?") +
            "  " + (document.value("healthy", false) ? "healthy" : "not healthy") + "  disk " +
            document.value("disk", "unknown") + "\n";
  }
  // Lost writes and an election may have no condition.
  if (only.empty() && !cluster.healthy() && (cluster.conditions.empty() || cluster.is_split()) &&
      !nobody_answered(answers) && cluster.size > 0)
    text += verdict_lines(cluster);
  return text + condition_lines(conditions_of(cluster, only)) +
         lines_of(unreached_of(answers, only));
}

}  // namespace client::ctl
