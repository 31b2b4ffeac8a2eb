#include "jepsen/result.h"

#include <algorithm>
#include <fstream>
#include <sstream>

#include "jepsen/check/coverage.h"
#include "jepsen/history/json_lines.h"

namespace jepsen {

using base::Code;
using base::Result;
using base::Status;

namespace {

constexpr char kResultFile[] = "/result.json";

Value list_of(const std::vector<std::string>& texts) {
  Value list = Value::list();
  for (const std::string& each : texts) list.items.push_back(Value::text_of(each));
  return list;
}

void add_findings(const Judgement& judgement, Value& result) {
  Value kinds = Value::list(), counts = Value::map(), allowed = Value::map(), all = Value::list();
  for (const Finding& finding : judgement.findings) {
    all.items.emplace_back(Value::map())
        .set("checker", Value::text_of(finding.checker))
        .set("verdict", Value::text_of(verdict_of(finding)))
        .set("why", Value::text_of(finding.why))
        .set("proof", list_of(finding.words));
    if (finding.verdict != Verdict::kInvalid) continue;
    if (!finding.is_allowed) kinds.items.push_back(Value::text_of(anomaly_of(finding)));
    (finding.is_allowed ? allowed : counts)
        .set(anomaly_of(finding), Value::of_count(finding.count));
  }
  result.set("anomalies", std::move(kinds))
      .set("counts", std::move(counts))
      .set("allowed", std::move(allowed))
      .set("findings", std::move(all))
      .set("notes", list_of(judgement.remarks));
}

bool only_coverage_is_unknown(const Value& result) {
  const auto has = [](const Value& map, const char* key, const char* text) {
    const Value* found = map.find(key);
    return found != nullptr && found->text == text;
  };
  const char* const unknown = name_of(Verdict::kUnknown);
  const Value* findings = result.find("findings");
  return has(result, "verdict", unknown) && findings != nullptr &&
         std::ranges::all_of(findings->items, [&](const Value& each) {
           return !has(each, "verdict", unknown) || has(each, "checker", kCoverageChecker);
         });
}

}  // namespace

std::string json_of(const CellResult& result, const Judgement& judgement) {
  Value value = Value::map();
  value.set("name", Value::text_of(result.name))
      .set("verdict", Value::text_of(result.verdict))
      .set("why", Value::text_of(result.why))
      .set("model", Value::text_of(judgement.model));
  add_findings(judgement, value);
  const auto number = [&](const char* key, std::uint64_t n) {
    value.set(key, Value::of(static_cast<std::int64_t>(n)));
  };
  number("operations", result.operations);
  number("ok", result.ok);
  number("unknown", result.unknown);
  number("faults", result.faults);
  number("bounded", result.bounded);
  number("longest_ms", result.longest_ms);
  number("took_ms", result.took_ms);
  return to_json(value);
}

Status write_result(const std::string& folder, const CellResult& result,
                    const Judgement& judgement) {
  std::ofstream file(folder + kResultFile);
  file << json_of(result, judgement) << "\n";
  return file.flush() ? Status::ok() : Status(Code::kIo, folder + kResultFile);
}

Result<CellResult> read_result(const std::string& folder) {
  std::ifstream file(folder + kResultFile);
  std::stringstream text;
  text << file.rdbuf();
  const auto value = from_json(text.str());
  if (!value.is_ok()) return Status(Code::kIo, folder + " has no result");
  CellResult result;
  const auto string = [&](const char* key) {
    const Value* found = value->find(key);
    return found == nullptr ? std::string() : found->text;
  };
  const auto number = [&](const char* key) {
    const Value* found = value->find(key);
    return found == nullptr ? 0 : static_cast<std::uint64_t>(found->number);
  };
  result.name = string("name"), result.verdict = string("verdict"), result.why = string("why");
  result.only_lacks_coverage = only_coverage_is_unknown(value.value());
  result.operations = number("operations"), result.ok = number("ok");
  result.unknown = number("unknown"), result.faults = number("faults");
  result.bounded = number("bounded"), result.longest_ms = number("longest_ms");
  result.took_ms = number("took_ms");
  return result;
}

CellResult result_of(const std::string& name, const History& history, const Judgement& judgement) {
  CellResult result;
  result.name = name;
  result.verdict = name_of(judgement.verdict);
  result.why = judgement.why;
  result.operations = history.size();
  for (const Operation& operation : history.operations)
    result.ok += operation.end == End::kOk ? 1 : 0;
  const Outcomes& outcomes = judgement.outcomes;
  result.unknown = outcomes.open + outcomes.resolved + outcomes.seen;
  result.faults = judgement.episodes.size();
  for (const Episode& episode : judgement.episodes) {
    if (episode.bound_ms == 0) continue;
    ++result.bounded;
    result.longest_ms = std::max(result.longest_ms, episode.longest_ms);
  }
  return result;
}

}  // namespace jepsen
