// Keys as paths, whose slashes make folders. `ls`, `du` and `export` are made of this.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "cli/command/listing.h"

namespace client::ctl {

/// The key up to the `depth`th slash after its first `prefix_bytes`, or up to the last one if it
/// has fewer. Without any, that is the prefix.
std::string_view folder_of(std::string_view key, std::size_t prefix_bytes, std::size_t depth = 1);

struct PrefixWalk {
  std::string prefix;
  bool keys_only = false;
  /// Only the first key of each folder is visited, and few others are read.
  bool skips_folders = false;
  base::Revision revision{};  // 0: the newest
};
/// Visits the keys of one revision in order, with one reply in memory. Returns that revision.
/// Errors: those of `read` and `visit`; kProtocol.
base::Result<base::Revision> walk_prefix(
    const Reader& read, const PrefixWalk& walk,
    const std::function<base::Status(const kv::KeyValue&)>& visit);

}  // namespace client::ctl
