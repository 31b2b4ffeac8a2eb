// Writes the page of a run: one HTML file that needs no other file. Any thread.
#pragma once

#include <string>

#include "base/status.h"
#include "jepsen/check/check.h"
#include "jepsen/history/history.h"

namespace jepsen {

/// The page of any history. It links to no file.
std::string page_of(const std::string& title, const History& history, const Judgement& judgement);
/// Writes FOLDER/index.html. Errors: kIo.
base::Status write_report(const std::string& folder, const History& history,
                          const Judgement& judgement);

}  // namespace jepsen
