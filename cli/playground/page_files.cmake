# Writes the C++ file OUTPUT, which holds the files of the folder PAGE as texts (page_files.h).
# CMakeLists.txt runs this script whenever one of FILES has changed.
set(code "// Made by page_files.cmake.\n#include \"cli/playground/page_files.h\"\n\n")
string(APPEND code "namespace client::ctl::playground {\n\nconst std::vector<PageFile>& page_files() {\n"
       "  static const std::vector<PageFile> kFiles = {\n")
foreach(file ${FILES})
  file(READ ${PAGE}/${file} text)
  string(APPEND code "      {\"${file}\", R\"--page--(${text})--page--\"},\n")
endforeach()
string(APPEND code "  };\n  return kFiles;\n}\n\n}  // namespace client::ctl::playground\n")
file(WRITE ${OUTPUT} "${code}")
