#include "cli/history/undo_report.h"

#include <nlohmann/json.hpp>
#include <vector>

#include "base/excerpt.h"
#include "base/text.h"
#include "cli/command/escape.h"
#include "cli/command/print.h"

namespace client::ctl {
namespace {

struct FateWords {
  const char* name;
  const char* meaning;
};
/// In the order of UndoFate.
constexpr FateWords kFateWords[] = {
    {"recreate", "deleted keys come back"},
    {"revert", "changed keys get their old value"},
    {"delete", "newer keys are deleted"},
    {"already_undone", "skipped: undone already"},
    {"newer_write", "skipped: written or deleted after the plan"},
    {"newer_key", "skipped: newer keys; see --delete-newer"},
    {"leased", "skipped: keys with a lease"},
    {"unchanged", "the same at both revisions"},
};
static_assert(std::size(kFateWords) == static_cast<std::size_t>(UndoFate::kUnchanged) + 1);

}  // namespace

void UndoReport::add(UndoFate fate, const std::string& key) {
  constexpr std::uint64_t kExamples = 3;
  Row& row = rows_.at(static_cast<std::size_t>(fate));
  if (++row.keys <= kExamples) row.examples.push_back(key);
}

std::uint64_t UndoReport::writes() const {
  return count(UndoFate::kRecreate) + count(UndoFate::kRevert) + count(UndoFate::kDelete);
}

UndoReport UndoReport::without_writes() const {
  UndoReport rest = *this;
  for (const UndoFate fate : {UndoFate::kRecreate, UndoFate::kRevert, UndoFate::kDelete})
    rest.rows_.at(static_cast<std::size_t>(fate)) = {};
  return rest;
}

std::string UndoReport::table(bool hex) const {
  std::vector<std::vector<std::string>> cells = {{"KEYS", "WHAT", "SUCH AS"}};
  for (std::size_t i = 0; i < rows_.size(); ++i) {
    if (rows_[i].keys == 0) continue;
    std::string examples;
    for (const std::string& key : rows_[i].examples)
      examples += (examples.empty() ? "" : ", ") + base::excerpt(escape_for_output(key, hex), 60);
    if (rows_[i].keys > rows_[i].examples.size()) examples += ", …";
    cells.push_back({std::to_string(rows_[i].keys), kFateWords[i].meaning, examples});
  }
  return cells.size() == 1 ? "" : ctl::table(std::move(cells));
}

nlohmann::ordered_json UndoReport::json() const {
  nlohmann::ordered_json counts;
  for (std::size_t i = 0; i < rows_.size(); ++i) counts[kFateWords[i].name] = rows_[i].keys;
  return counts;
}

std::string undo_line(UndoFate fate, const std::string& key, bool json, bool hex) {
  const std::string name = kFateWords[static_cast<std::size_t>(fate)].name;
  return json ? json_line({{"fate", name}, {"key", base64(key)}})
              : name + " " + escape_for_output(key, hex) + "\n";
}

std::string undo_command(const std::string& prefix, base::Revision to, base::Revision from) {
  const bool plain = base::printable(prefix) == prefix;
  const std::string keys = prefix.empty() ? "--all"
                           : plain        ? "--prefix " + base::shell_word(prefix)
                                          : "--hex --prefix " + base::shell_word(escape(prefix));
  return "holdfast undo " + keys + " --to " + std::to_string(to.value) + " --from " +
         std::to_string(from.value);
}

}  // namespace client::ctl
