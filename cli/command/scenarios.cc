#include "cli/command/scenarios.h"

#include <filesystem>

#include "lab/process.h"

namespace client::ctl {

std::map<std::string, std::string> shipped_scenarios() {
  std::map<std::string, std::string> all;
  const auto programs = std::filesystem::path(lab::self_path()).parent_path();
  for (const char* folder : {"../share/holdfast/scenarios", "../../../tests/scenarios"}) {
    std::error_code error;
    for (const auto& entry : std::filesystem::directory_iterator(programs / folder, error))
      if (entry.path().extension() == ".scenario") all.emplace(entry.path().stem(), entry.path());
  }
  return all;
}

}  // namespace client::ctl
