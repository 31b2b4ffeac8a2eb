// The syntax of holdfastd's config file: KEY = VALUE on each line. What the keys mean is in
// option_table.h. Any thread.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace server {

struct ConfigEntry {
  std::string key;  // one of the known keys
  std::string value;
  std::string place;  // FILE:LINE
};

/// The entries of a file, in their order. No key comes twice. Errors: kInvalidArgument, which names
/// the file and the line.
base::Result<std::vector<ConfigEntry>> read_config_file(const std::string& path,
                                                        const std::vector<std::string>& keys);

/// The settings that the file has, by key, as a member takes them. Errors: as above.
base::Result<std::map<std::string, std::string>> settings_of_file(const std::string& path);

/// A value as it must stand in the file: in quotes only if it needs them.
std::string config_value(std::string_view value);

}  // namespace server
