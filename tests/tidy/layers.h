// Which folder may include which (the table in docs/architecture.md). The includes and the link
// lists in CMake are compared with it. Any thread.
#pragma once

#include <string>
#include <vector>

#include "tests/tidy/source.h"

namespace tidy {

/// A folder and what it may include. A file belongs to the layer with the longest matching folder.
struct Layer {
  std::string folder;
  std::string library;                   // its target in CMake; "" if it has none
  std::vector<std::string> may_include;  // folders; a name that ends in .h is that header only
  std::vector<std::string> third_party;  // beginnings of paths in <…>; "*": any
  /// Its subfolders or single files, each of which may include only those before it. "." stands for
  /// the other files of the folder itself. Empty: it has no such order.
  std::vector<std::string> parts{};
};

const std::vector<Layer>& layers();
/// The layer that a file belongs to, or null.
const Layer* layer_of(const std::string& path);

/// Checks each #include of our own files and of other projects.
Complaints check_includes(const Source& source);
/// No layer may include one that stands after it in `table`, so includes form no cycle.
Complaints check_order(const std::vector<Layer>& table);

/// Only files whose paths begin with one of `allowed` may include a header whose path begins with
/// `header`, directly or not.
Complaints check_reach(const std::vector<Source>& sources, const std::string& header,
                       const std::vector<std::string>& allowed);

/// Checks the link lists of all CMakeLists.txt: a library must link, directly or not, exactly the
/// libraries that its layer may include.
Complaints check_links(const std::vector<Source>& sources);

}  // namespace tidy
