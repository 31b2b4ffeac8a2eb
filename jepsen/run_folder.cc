#include "jepsen/run_folder.h"

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>

namespace jepsen {

base::Status claim_folder(const std::string& folder) {
  std::error_code error;
  std::filesystem::create_directories(folder, error);
  if (error) return {base::Code::kIo, folder + ": " + error.message()};
  const std::string path = folder + "/history.jsonl";
  if (std::FILE* history = std::fopen(path.c_str(), "wx")) {
    std::fclose(history);
    return {};
  }
  if (errno != EEXIST) return {base::Code::kIo, path + ": " + std::strerror(errno)};
  return {
      base::Code::kInvalidArgument,
      folder + " holds a run already: name another folder, or leave out --out for a numbered one"};
}

base::Result<std::string> claim_numbered_folder(const std::string& parent,
                                                const std::string& name) {
  namespace fs = std::filesystem;
  for (int number = 1;; ++number) {
    const fs::path folder =
        fs::path(parent) / (number == 1 ? name : name + "." + std::to_string(number));
    const base::Status claimed = claim_folder(folder);
    if (claimed.code() == base::Code::kInvalidArgument) continue;
    if (!claimed.is_ok()) return claimed;
    // The user's own folder of that name stays, and some file systems have no links.
    const fs::path link = fs::path(parent) / kLatestRun;
    std::error_code error;
    if (fs::is_symlink(link, error)) fs::remove(link, error);
    fs::create_directory_symlink(folder.filename(), link, error);
    return folder.string();
  }
}

}  // namespace jepsen
