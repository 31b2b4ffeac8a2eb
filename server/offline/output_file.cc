#include "server/offline/output_file.h"

#include "storage/volume/files.h"

namespace server {

base::Result<std::unique_ptr<OutputFile>> OutputFile::create(const std::string& path) {
  if (path.empty() || path == "-")
    return base::Status(base::Code::kInvalidArgument, "name a file for the output");
  std::unique_ptr<OutputFile> made(new OutputFile(path));
  if (auto status = made->open(); !status.is_ok()) return status;
  made->scratch_ = made->partial_path() + "-rows";
  // A command that was killed may have left it.
  if (auto status = storage::remove_directory(made->scratch_); !status.is_ok()) return status;
  return made;
}

OutputFile::~OutputFile() {
  if (!scratch_.empty()) (void)storage::remove_directory(scratch_);
}

}  // namespace server
