// The files of the folder page/, as texts in this program. So the page is there wherever `holdfast`
// is, also after an installation. CMake makes page_files.cc from them. Any thread.
#pragma once

#include <string_view>
#include <vector>

namespace client::ctl::playground {

struct PageFile {
  std::string_view name;  // such as "page.css"
  std::string_view text;
};

const std::vector<PageFile>& page_files();

}  // namespace client::ctl::playground
