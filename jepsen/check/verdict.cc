#include "jepsen/check/verdict.h"

#include <algorithm>
#include <array>

#include "jepsen/check/coverage.h"
#include "jepsen/check/kinds.h"

namespace jepsen {
namespace {

bool is_about_safety(const Finding& finding) {
  return finding.checker != "availability" && finding.checker != kCoverageChecker;
}

/// Anomalies come first. Of one kind, the simplest proof does: by values and not by revisions, on
/// few keys, in few operations.
std::array<std::size_t, 6> place_of(const History& history, const Finding& finding) {
  if (finding.verdict != Verdict::kInvalid) return {2};
  std::set<std::uint32_t> keys;
  for (const std::uint32_t number : finding.witness)
    for (const Micro& micro : history.micros_of(history.operations[number])) keys.insert(micro.key);
  return {finding.is_allowed,
          rank_of(anomaly_of(finding)),
          finding.witness.empty(),
          finding.checker == "revisions",
          keys.size(),
          finding.witness.size()};
}

/// Two checkers that name the same kind have seen the same anomalies, or one a part of them.
void merge_kinds(Findings& findings) {
  Findings merged;
  for (Finding& each : findings) {
    Finding* const before = merged.empty() ? nullptr : &merged.back();
    if (each.verdict != Verdict::kInvalid || before == nullptr ||
        anomaly_of(*before) != anomaly_of(each)) {
      merged.push_back(std::move(each));
      continue;
    }
    before->count = std::max(before->count, each.count);
    before->is_whole = before->is_whole && each.is_whole;
  }
  findings = std::move(merged);
}

/// The call at or after which the damage was done. A stale read does its own. Where a later read
/// only shows what became of a write, it is the call before that read.
std::optional<std::uint32_t> cause_of(const Finding& finding) {
  const std::string kind = anomaly_of(finding);
  const std::vector<std::uint32_t>& calls = finding.witness;
  if (finding.cause || calls.empty()) return finding.cause;
  if (kind == kStaleRead) return calls.back();
  const bool shows_later =
      kind == "lost write" || kind == "duplicate" || kind == "aborted read" || kind == "G1a";
  if (shows_later && calls.size() > 1) return calls[calls.size() - 2];
  return std::nullopt;
}

/// Names the faults that were in force at the cause, or else those between it and the end of the
/// proof, or else the one before. Without a cause, the whole proof takes its place.
void name_faults(const History& history, const std::vector<Episode>& faults, Finding& finding) {
  constexpr std::size_t kNamed = 3;
  if (finding.until_ns == 0) return;
  std::uint64_t from_ns = finding.from_ns, until_ns = finding.until_ns;
  finding.cause = cause_of(finding);
  if (const auto cause = finding.cause) {
    from_ns = history.operations[*cause].invoked_ns;
    until_ns = std::max(from_ns, history.operations[*cause].returned_ns);
  }
  std::vector<std::string> during, after, before;
  for (const Episode& fault : faults) {
    if (fault.skipped || fault.begin_ns > finding.until_ns) continue;
    const std::string what = fault.fault + " of " + fault.targets + ", from " +
                             moment(history, fault.begin_ns) +
                             (fault.ended ? " to " + moment(history, fault.end_ns) : " on");
    if (fault.begin_ns > until_ns) {
      if (after.size() < kNamed) after.push_back("a fault before the last of these calls: " + what);
    } else if (fault.end_ns >= from_ns) {
      if (during.size() == kNamed) during.erase(during.begin());
      during.push_back("the fault in force: " + what);
    } else {
      before = {"no fault was in force; the last one was " + what};
    }
  }
  const std::vector<std::string>& lines = !during.empty()  ? during
                                          : !after.empty() ? after
                                                           : before;
  finding.words.insert(finding.words.end(), lines.begin(), lines.end());
}

/// Whoever allows a key not to be linearizable does not ask what else is wrong with it.
Findings doubts_about_allowed(const Findings& findings, const ConsistencyModel& model) {
  Findings doubts;
  for (const Finding& each : findings) {
    if (!each.is_allowed || each.is_whole || anomaly_of(each) == kNotLinearizable ||
        model.permits(anomaly_of(each)))
      continue;
    doubts.push_back({each.checker, Verdict::kUnknown,
                      "it cannot judge what follows an anomaly of the kind " + anomaly_of(each) +
                          ", so --allow cannot pass that"});
  }
  return doubts;
}

/// Among equal verdicts safety is named first. Coverage is named last, because a suite repeats a
/// run that lacks it.
const Finding* find_worst(const Findings& findings) {
  const Finding* worst = nullptr;
  for (const Finding& finding : findings) {
    if (finding.is_allowed) continue;
    const bool is_worse =
        worst == nullptr || (finding.verdict == worst->verdict
                                 ? worst->checker == kCoverageChecker ||
                                       (!is_about_safety(*worst) && is_about_safety(finding))
                                 : worse(finding.verdict, worst->verdict) == finding.verdict);
    if (is_worse) worst = &finding;
  }
  return worst;
}

}  // namespace

std::string headline_of(const Judgement& judgement) {
  const bool is_breached =
      judgement.verdict == Verdict::kInvalid && is_about_safety(judgement.findings.front());
  return is_breached ? judgement.anomalies : judgement.why;
}

void conclude(const History& history, const StorePromise& promise, Judgement& judgement) {
  Findings& findings = judgement.findings;
  judgement.model = promise.model->name;
  for (Finding& each : findings)
    each.is_allowed = each.verdict == Verdict::kInvalid && promise.passes(each);
  std::ranges::stable_sort(findings, {},
                           [&](const Finding& each) { return place_of(history, each); });
  merge_kinds(findings);
  std::ranges::move(doubts_about_allowed(findings, *promise.model), std::back_inserter(findings));
  const std::vector<Episode> faults =
      judgement.episodes.empty() ? foreign_episodes_of(history) : judgement.episodes;
  for (Finding& each : findings) {
    if (each.verdict != Verdict::kInvalid) continue;
    name_faults(history, faults, each);
    const std::string counted = count_of_kind(each.count, anomaly_of(each));
    std::string& list = each.is_allowed ? judgement.allowed : judgement.anomalies;
    list += list.empty() ? "" : ", ";
    list += counted.empty() ? each.why : (each.is_whole ? "" : "at least ") + counted;
  }
  const Finding* const worst = find_worst(findings);
  judgement.verdict = worst != nullptr            ? worst->verdict
                      : judgement.allowed.empty() ? Verdict::kEmpty
                                                  : Verdict::kValid;
  if (worst != nullptr) judgement.why = worst->checker + ": " + worst->why;
  const bool is_safe = std::ranges::all_of(findings, [](const Finding& finding) {
    return !is_about_safety(finding) || finding.verdict == Verdict::kValid;
  });
  if (judgement.verdict == Verdict::kInvalid && is_safe)
    judgement.why += ". No breach of safety was found";
  if (judgement.verdict == Verdict::kValid)
    judgement.why = judgement.allowed.empty()
                        ? "no anomalies found by " + count_of(findings.size(), "checker")
                        : "only anomalies that are allowed: " + judgement.allowed;
}

}  // namespace jepsen
