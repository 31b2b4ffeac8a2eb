// Converts values to JSON and back. A run writes its history in this form while it goes on, one
// event on each line. Pure; any thread.
#pragma once

#include <string>
#include <string_view>

#include "base/status.h"
#include "jepsen/history/value.h"

namespace jepsen {

/// Errors: kCorrupt, with the cause. JSON does not distinguish words and texts.
base::Result<Value> from_json(std::string_view text);
/// The value as JSON in one line.
std::string to_json(const Value& value);

}  // namespace jepsen
