// The new file of a conversion, with a scratch folder beside it. Blocks.
#pragma once

#include <memory>
#include <string>

#include "base/partial_file.h"

namespace server {

class OutputFile final : public base::PartialFile {
 public:
  /// It is open. Errors: as PartialFile::open().
  static base::Result<std::unique_ptr<OutputFile>> create(const std::string& path);
  ~OutputFile();

  /// A place for a folder that goes with this object. It is beside the file, where there is room.
  const std::string& scratch_path() const { return scratch_; }

 private:
  explicit OutputFile(const std::string& path) : PartialFile(path, Kind::kNew) {}

  std::string scratch_;  // empty while the folder may be that of another command
};

}  // namespace server
