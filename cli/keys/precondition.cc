#include "cli/keys/precondition.h"

#include "cli/command/print.h"
#include "cli/command/report.h"

namespace client::ctl {

void require_revision(kv::Transaction& transaction, const std::string& key,
                      std::optional<std::uint64_t> revision) {
  if (!revision) return;
  transaction.compares = {
      {key, kv::CompareTarget::kModifyRevision, kv::CompareResult::kEqual, *revision}};
  transaction.otherwise = {kv::RangeOperation{{key, ""}}};
}

int report_unmet(const std::string& what, const Outcome& outcome, Format format) {
  if (format == Format::kJson) return print(stdout, json_of_txn(outcome), kExitNotFound);
  std::string found = "the condition does not hold";  // a repeated write may lack its results
  if (const auto* range = only<kv::RangeResult>(outcome)) {
    if (range->count == 0) found = "the key does not exist";
    if (!range->items.empty())
      found =
          "the key exists, at revision " + std::to_string(range->items[0].modify_revision.value);
  }
  note(what + ": " + found + "; nothing was changed");
  return kExitNotFound;
}

}  // namespace client::ctl
