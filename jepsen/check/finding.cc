#include "jepsen/check/finding.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <utility>

#include "jepsen/check/kinds.h"

namespace jepsen {
namespace {

using Kind = Micro::Kind;

std::string elements(const History& history, const Micro& micro,
                     std::optional<std::int64_t> focus) {
  constexpr std::size_t kLast = 6, kMostShown = 18;
  const auto all = history.elements_of(micro);
  const auto is_focus = [&](std::size_t i) { return i < all.size() && all[i] == focus; };
  std::string text;
  std::size_t skipped = 0, shown = 0;
  for (std::size_t i = 0; i < all.size(); ++i) {
    const bool is_near = is_focus(i - 1) || is_focus(i) || is_focus(i + 1);
    if (i + kLast < all.size() && (!is_near || shown >= kMostShown)) {
      ++skipped;
      continue;
    }
    if (skipped > 0) text += " …" + std::to_string(std::exchange(skipped, 0)) + " more…";
    text += " " + history.values.name(all[i]);
    ++shown;
  }
  const bool hides_lack = focus && shown < all.size() && std::ranges::count(all, *focus) == 0;
  return "[" + text.erase(0, 1) + "]" +
         (hides_lack ? " without " + history.values.name(*focus) : "");
}

std::string describe(const History& history, const Micro& micro, bool ended,
                     std::optional<std::int64_t> focus) {
  const std::string& name = history.key_name(micro.key);
  const std::string key = name.empty() ? "" : " key " + name;
  const std::string from = name.empty() ? "" : " from" + key, to = name.empty() ? "" : " to" + key;
  const std::string lock = name.empty() ? " the lock" : " the lock " + name;
  const auto number = [&](std::int64_t value) { return history.values.name(value); };
  switch (micro.kind) {
    case Kind::kRead:
      return ended ? "read " + number(micro.value) + from : "read" + key;
    case Kind::kUnread:
      return "read" + key;
    case Kind::kWrite:
      return micro.value == kAbsent ? "deleted" + key : "wrote " + number(micro.value) + to;
    case Kind::kCas:
      return "swapped" + key + " from " + number(micro.expected) + " to " + number(micro.value);
    case Kind::kMiss:
      return "wanted to swap" + key + " from " + number(micro.expected) + " and found " +
             number(micro.value);
    case Kind::kAppend:
      return "appended " + number(micro.value) + to;
    case Kind::kList:
      return "read " + elements(history, micro, focus) + from;
    case Kind::kAdd:
      return "added " + number(micro.value);
    case Kind::kMembers:
      return "read the set " + elements(history, micro, focus);
    case Kind::kVersions:
      return "read all versions of" + key +
             (micro.value > 0 ? " after the first " + std::to_string(micro.value) : "") + " = " +
             elements(history, micro, focus);
    case Kind::kAcquire:
      return "acquired" + lock;
    case Kind::kRelease:
      return "released" + lock;
  }
  return "";
}

}  // namespace

const char* name_of(Verdict verdict) {
  constexpr std::array<const char*, 4> kNames = {"valid", "invalid", "unknown", "empty"};
  return kNames[static_cast<std::size_t>(verdict)];
}

Verdict worse(Verdict a, Verdict b) {
  const auto rank = [](Verdict verdict) {
    constexpr std::array<int, 4> kRanks = {0, 3, 2, 1};
    return kRanks[static_cast<std::size_t>(verdict)];
  };
  return rank(a) >= rank(b) ? a : b;
}

std::string count_of(std::uint64_t count, const std::string& noun) {
  return std::to_string(count) + " " + noun + (count == 1 ? "" : "s");
}

std::string span_text(std::uint64_t ms) {
  if (ms < 1000) return std::to_string(ms) + " ms";
  char text[32];
  std::snprintf(text, sizeof text, "%g s", static_cast<double>(ms) / 1000);
  return text;
}

std::string seconds(std::uint64_t ns) {
  char text[32];
  std::snprintf(text, sizeof text, "%.4f s", static_cast<double>(ns) / 1e9);
  return text;
}

std::string moment(const History& history, std::uint64_t ns) {
  return seconds(ns - std::min(ns, history.begin_ns()));
}

std::string describe_call(const History& history, const Operation& operation,
                          std::optional<std::int64_t> focus) {
  std::string text;
  const bool ended = operation.end == End::kOk;
  std::string between;
  for (const Micro& micro : history.micros_of(operation)) {
    text += between + describe(history, micro, ended, focus);
    between = ", ";
  }
  if (const auto token = history.tokens.find(operation.first); token != history.tokens.end())
    text += " with token " + std::to_string(token->second);
  std::string where;
  if (operation.node != 0) where = history.nodes[operation.node];
  if (operation.revision != 0)
    where += (where.empty() ? "revision " : ", revision ") + std::to_string(operation.revision);
  return where.empty() ? text : text + " (" + where + ")";
}

End told_end(const History& history, const Operation& operation) {
  const bool has_missed =
      operation.count == 1 && history.micros[operation.first].kind == Kind::kMiss;
  return has_missed ? End::kFail : operation.end;
}

std::string describe(const History& history, const Operation& operation,
                     std::optional<std::int64_t> focus) {
  std::string text = "process " + history.process_name(operation.process) + " " +
                     describe_call(history, operation, focus);
  if (operation.end == End::kFail) text += ", which failed";
  if (operation.invoked_ns == 0 && operation.returned_ns == 0)
    return text + ", events " + std::to_string(operation.invoked) + " to " +
           (operation.returned == kOpen ? "…" : std::to_string(operation.returned));
  text += ", from " + moment(history, operation.invoked_ns);
  if (operation.end == End::kUnknown || operation.returned == kOpen)
    return text + " on, indeterminate";
  return text + " to " + moment(history, operation.returned_ns);
}

Finding* Anomalies::find(std::string_view kind) {
  const auto found = std::ranges::find_if(findings_, [kind](const Finding& each) {
    return std::string_view(each.why).substr(0, each.why.find(':')) == kind;
  });
  return found == findings_.end() ? nullptr : &*found;
}

bool Anomalies::recurs(std::string_view kind) {
  Finding* const known = find(kind);
  if (known != nullptr) ++known->count;
  return known != nullptr;
}

Finding& Anomalies::add(std::string why, std::vector<std::uint32_t> witness,
                        std::vector<std::string> words, std::optional<std::int64_t> focus) {
  if (const std::string kind = why.substr(0, why.find(':')); recurs(kind)) return *find(kind);
  Finding finding{checker_, Verdict::kInvalid, std::move(why), std::move(words),
                  std::move(witness)};
  if (!finding.witness.empty())
    finding.from_ns = UINT64_MAX, finding.culprits = {finding.witness.back()};
  for (const std::uint32_t number : finding.witness) {
    const Operation& operation = history_.operations[number];
    finding.words.push_back(describe(history_, operation, focus));
    finding.from_ns = std::min(finding.from_ns, operation.invoked_ns);
    finding.until_ns = std::max({finding.until_ns, operation.invoked_ns, operation.returned_ns});
  }
  return findings_.emplace_back(std::move(finding));
}

Finding& Anomalies::add_told(std::string why, std::vector<std::string> words, std::uint64_t from_ns,
                             std::uint64_t until_ns) {
  Finding& finding = add(std::move(why), {}, std::move(words));
  if (finding.count == 1) finding.from_ns = from_ns, finding.until_ns = until_ns;
  return finding;
}

Findings Anomalies::or_else(Verdict verdict, std::string why, std::uint64_t checked) {
  std::ranges::stable_sort(findings_, {},
                           [](const Finding& each) { return rank_of(anomaly_of(each)); });
  if (findings_.empty() || verdict == Verdict::kUnknown)
    findings_.push_back({checker_, verdict, std::move(why)});
  for (Finding& each : findings_) each.checked = checked;
  return std::move(findings_);
}

}  // namespace jepsen
