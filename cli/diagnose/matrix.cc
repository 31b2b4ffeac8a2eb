#include "cli/diagnose/matrix.h"

#include <algorithm>
#include <cstdio>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "base/duration.h"
#include "base/natural_order.h"
#include "base/wire_names.h"
#include "cli/command/ask_members.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/verb.h"
#include "health/phi.h"

namespace client::ctl {
namespace {

using nlohmann::ordered_json;

constexpr std::uint64_t kSilentMs = 600;  // the limit of members that tell none

using Rows = std::map<std::string, ordered_json, base::NaturalOrder>;  // by observer

/// The newest row of each observer. It comes from the observer itself, or from a member that the
/// observer told.
Rows newest_rows(const std::vector<HealthAnswer>& answers) {
  Rows rows;
  for (const HealthAnswer& answer : answers) {
    if (!answer.answered() || !answer.belongs) continue;
    for (const auto& row : answer.document["rows"]) {
      ordered_json& known = rows[row.value("observer", "")];
      if (known.is_null() || row.value("age_ms", 0u) < known.value("age_ms", 0u)) {
        known = row;
      }
    }
  }
  return rows;
}

std::string cell(const ordered_json& row, const std::string& member) {
  if (row.value("observer", "") == member) return ".";
  for (const auto& link : row["links"]) {
    if (link.value("member", "") != member) continue;
    const auto silent_ms = link.value("silent_ms", std::uint64_t{0});
    const auto limit_ms = link.value("silence_limit_ms", kSilentMs);
    const std::string phi = " (" + health::describe_phi(link.value("phi", 0.0), limit_ms) + ")";
    if (silent_ms > limit_ms) return "silent " + base::format_duration(silent_ms) + phi;
    if (link.value("irregular", false)) return "irregular" + phi;
    if (silent_ms > kSilentMs) return "late " + base::format_duration(silent_ms) + phi;
    if (!link["round_trip_ms"].is_number()) return "heard";
    char text[32];
    std::snprintf(text, sizeof text, "%.1f ms", link["round_trip_ms"].get<double>());
    return text;
  }
  return "-";
}

constexpr const char* kOwnColumns[] = {"DISK", "SYNC", "CLOCK", "SEEN"};
/// Learners apart do not compare their clocks.
constexpr std::size_t kClockColumn = 2;

/// What the observer says of itself, in the order of kOwnColumns.
std::vector<std::string> own_cells(const ordered_json& row) {
  constexpr std::uint64_t kOutdatedMs = 3000;
  const auto age_ms = row.value("age_ms", std::uint64_t{0});
  const std::string seen = base::format_duration(age_ms) + " ago";
  if (age_ms > kOutdatedMs) return {"?", "?", "?", seen};
  const std::string disk = row.value("disk", "-");
  char sync[32] = "-";
  if (row["sync_ms"].is_number()) {
    std::snprintf(sync, sizeof sync, "%.1f ms", row["sync_ms"].get<double>());
  }
  const std::string clock = row.value("clock", "-");
  char off[32] = "";
  if (clock == "far") {
    const auto off_ms = row.value("clock_off_ms", std::int64_t{0});
    std::snprintf(off, sizeof off, " %+.1f s", static_cast<double>(off_ms) / 1000);
  }
  return {disk, sync, clock + off, seen};
}

/// In a cluster of more than nine members only the voters tell each other whom they hear. A row
/// without links is that of a learner then.
bool is_apart(const Rows& rows, const ordered_json& row) {
  return rows.size() > 1 && row["links"].empty();
}

/// What the members that ping this learner have found. Some know of a death before the others.
std::string life_of(const std::vector<FoundCondition>& conditions, const std::string& name,
                    bool answers) {
  std::string life = answers ? "alive" : "no answer";
  for (const FoundCondition& each : conditions) {
    if (each.condition.member != name) continue;
    if (each.condition.kind == base::kind::kDead || each.condition.kind == base::kind::kUnheard)
      return each.condition.kind;
    if (each.condition.kind == base::kind::kSuspected) life = "suspected";
  }
  return life;
}

/// The learners that have no place in the matrix, also those that do not answer. Empty if there are
/// none.
std::string learners_apart(const std::vector<HealthAnswer>& answers, const Rows& rows,
                           const std::set<std::string, base::NaturalOrder>& shown,
                           const std::vector<FoundCondition>& conditions) {
  std::vector<std::vector<std::string>> cells = {{"LEARNER", "FOUND", "DISK", "SYNC", "SEEN"}};
  for (const HealthAnswer& answer : answers) {
    const std::string name = answer.answered() ? answer.document.value("member", "") : answer.name;
    if (name.empty() || shown.contains(name) || !answer.belongs) continue;
    std::vector<std::string> line = {name, life_of(conditions, name, answer.answered())};
    const auto row = rows.find(name);
    std::vector<std::string> own = row == rows.end()
                                       ? std::vector<std::string>(std::size(kOwnColumns), "-")
                                       : own_cells(row->second);
    own.erase(own.begin() + kClockColumn);
    line.insert(line.end(), own.begin(), own.end());
    cells.push_back(std::move(line));
  }
  if (cells.size() == 1) return "";
  return "\nWith more than nine members, only the voters hear each other all the time. All members "
         "ping\nthe learners in turns, and this is what they found:\n" +
         table(cells);
}

class MatrixVerb final : public Verb {
 public:
  explicit MatrixVerb(CLI::App& /*app*/) {}
  bool needs_user() const override { return false; }

  int run(const Global& global) override {
    net::Loop loop;
    const Answers told = ask_members(loop, global.client);
    const ClusterStatus cluster = combine(told);
    const auto answers = ask_health(loop, global, told);
    const int exit_code = nobody_answered(answers) ? kExitUnavailable : kExitOk;
    if (global.format == Format::kJson) {
      ordered_json rows = ordered_json::array();
      for (auto& [observer, row] : newest_rows(answers)) rows.push_back(std::move(row));
      return print(stdout, json_line(rows), exit_code);
    }
    return print(stdout,
                 exit_code == kExitOk ? simple_matrix(answers, cluster)
                                      : simple_health(answers, cluster, ""),
                 exit_code);
  }
};

}  // namespace

std::string simple_matrix(const std::vector<HealthAnswer>& answers, const ClusterStatus& cluster) {
  const Rows rows = newest_rows(answers);
  std::set<std::string, base::NaturalOrder> members;
  for (const auto& [observer, row] : rows) {
    if (is_apart(rows, row)) continue;
    members.insert(observer);
    for (const auto& link : row["links"]) members.insert(link.value("member", ""));
  }
  std::vector<std::vector<std::string>> cells = {{"HEARS"}};
  for (const std::string& member : members) cells[0].push_back(member);
  for (const char* column : kOwnColumns) cells[0].emplace_back(column);
  for (const auto& [observer, row] : rows) {
    if (is_apart(rows, row)) continue;
    std::vector<std::string> line = {observer};
    for (const std::string& member : members) line.push_back(cell(row, member));
    const std::vector<std::string> own = own_cells(row);
    line.insert(line.end(), own.begin(), own.end());
    cells.push_back(std::move(line));
  }
  const std::vector<FoundCondition> conditions = shown_conditions(cluster);
  return table(cells) + learners_apart(answers, rows, members, conditions) +
         condition_lines(conditions);
}

void add_matrix(Verbs& to) {
  to.add<MatrixVerb>("matrix", "show the links between members, with round-trip times");
}

}  // namespace client::ctl
