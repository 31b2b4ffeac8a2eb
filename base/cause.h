// A failure in words for people. Any thread.
#pragma once

#include <string>

#include "base/status.h"

namespace base {

/// Begins with the cause, and names it once. Unlike Status::to_string(), it leaves out the text of
/// the code if that is only a category, or if the detail says the same.
std::string cause_of(const Status& status);

}  // namespace base
