// --if-rev and --if-absent of `put` and `del`.
#pragma once

#include <optional>
#include <string>

#include "cli/command/global.h"
#include "client/outcome.h"

namespace client::ctl {

/// Lets the transaction write only if `key` was last changed at `revision`. 0: if it is absent.
/// Nothing: in any case.
void require_revision(kv::Transaction& transaction, const std::string& key,
                      std::optional<std::uint64_t> revision);
/// Says what the command `what` has found instead. Returns the exit code of a failed compare.
int report_unmet(const std::string& what, const Outcome& outcome, Format format);

}  // namespace client::ctl
