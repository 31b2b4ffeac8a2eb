// Where a run leaves its files. Any thread.
#pragma once

#include <string>

#include "base/status.h"

namespace jepsen {

/// A link beside numbered folders, to the newest of them.
inline constexpr char kLatestRun[] = "latest";

/// Makes the folder, and an empty history.jsonl in it, so that no other run takes it. Errors:
/// kInvalidArgument if it has a history; kIo.
base::Status claim_folder(const std::string& folder);
/// Claims the first of PARENT/NAME, PARENT/NAME.2 and so on that is free, and returns it.
base::Result<std::string> claim_numbered_folder(const std::string& parent, const std::string& name);

}  // namespace jepsen
