#include "server/process/fence_file.h"

#include <sstream>

#include "storage/volume/files.h"

namespace server {

constexpr char kFenceFile[] = "/FENCED";

base::Status store_fence(const std::string& member_directory, const FenceMark& mark) {
  return storage::replace_file(member_directory + kFenceFile,
                               std::to_string(mark.generation) + " " + mark.by + "\n");
}

base::Result<std::optional<FenceMark>> read_fence(const std::string& member_directory) {
  const auto text = storage::read_file(member_directory + kFenceFile);
  if (!text) return text.status();
  const std::optional<std::string>& content = text.value();
  if (!content) return std::optional<FenceMark>();
  FenceMark mark{.by = "another member"};
  std::istringstream line(*content);
  std::getline(line >> mark.generation >> std::ws, mark.by);
  return std::optional(mark);
}

}  // namespace server
