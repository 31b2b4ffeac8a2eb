// Reads a JSON file of any size as a sequence of small objects, and knows the line of each. The
// file is UTF-8. Blocks. One thread.
#pragma once

#include <cstdint>
#include <cstdio>
#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <string_view>

#include "base/status.h"

namespace schema {

/// Where an object stands.
enum class JsonPlace : std::uint8_t {
  kTop,
  kArray,  // in an array at the top
  kList,   // in the list of one of those, which comes later, with that list empty
};
using JsonVisit =
    std::function<base::Status(nlohmann::json& object, JsonPlace place, std::uint64_t line)>;

/// Visits each object as soon as it is complete. `list`: the name of the field that may hold a long
/// array of objects. Returns the number of the last line that has text; 0 if none has. Errors:
/// kInvalidArgument, and those of `visit`. Their detail begins with the line.
base::Result<std::uint64_t> read_json_objects(std::FILE* file, std::string_view list,
                                              const JsonVisit& visit);

}  // namespace schema
