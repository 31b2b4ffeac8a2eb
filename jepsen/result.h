// The result of a run in numbers, which is kept in FOLDER/result.json. Any thread.
#pragma once

#include <string>

#include "base/status.h"
#include "jepsen/check/check.h"
#include "jepsen/report/suite_index.h"

namespace jepsen {

CellResult result_of(const std::string& name, const History& history, const Judgement& judgement);
/// One line. Beside the numbers it has the kinds of anomaly, their counts, and all findings.
std::string json_of(const CellResult& result, const Judgement& judgement);
/// Errors: kIo.
base::Status write_result(const std::string& folder, const CellResult& result,
                          const Judgement& judgement);
/// Errors: kIo, also if the file does not exist or cannot be understood.
base::Result<CellResult> read_result(const std::string& folder);

}  // namespace jepsen
