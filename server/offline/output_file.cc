#include "server/offline/output_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>

namespace server {
namespace {

base::Status check_absent(const std::string& path) {
  if (::access(path.c_str(), F_OK) != 0) return base::Status::ok();
  return {base::Code::kInvalidArgument, path + " exists: name a new file"};
}

}  // namespace

base::Result<std::unique_ptr<OutputFile>> OutputFile::create(const std::string& path) {
  if (path.empty() || path == "-")
    return base::Status(base::Code::kInvalidArgument, "name a file for the output");
  if (auto status = check_absent(path); !status.is_ok()) return status;
  const std::string partial = path + ".partial";
  auto file = storage::File::open(partial, O_WRONLY | O_CREAT | O_NOFOLLOW);
  if (!file) return file.status();
  if (::flock(file->descriptor(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
    return base::Status(base::Code::kLocked, "another command writes " + path);
  std::unique_ptr<OutputFile> made(new OutputFile(path, std::move(file).value()));
  // A command that was killed may have left both.
  if (::ftruncate(made->file_.descriptor(), 0) != 0)
    return storage::file_error("truncate", partial, errno);
  if (::fchmod(made->file_.descriptor(), 0600) != 0 && errno != EPERM)  // EPERM: there are no modes
    return storage::file_error("protect", partial, errno);
  if (auto status = storage::remove_directory(made->scratch_path()); !status.is_ok()) return status;
  return made;
}

OutputFile::~OutputFile() {
  (void)storage::remove_directory(scratch_path());
  if (!is_committed_) ::unlink(partial_.c_str());
}

base::Status OutputFile::append(std::string_view bytes) {
  size_ += bytes.size();
  return overwrite(size_ - bytes.size(), bytes);
}

base::Status OutputFile::overwrite(std::uint64_t at, std::string_view bytes) {
  return storage::write_at(file_, partial_, bytes, at);
}

base::Status OutputFile::commit() {
  if (::fsync(file_.descriptor()) != 0) return storage::file_error("sync", partial_, errno);
  // A conversion takes long enough for somebody to make a file of that name.
  if (auto status = check_absent(path_); !status.is_ok()) return status;
  if (std::rename(partial_.c_str(), path_.c_str()) != 0)
    return storage::file_error("rename", partial_, errno);
  is_committed_ = true;
  const std::string folder = std::filesystem::path(path_).parent_path().string();
  return storage::sync_directory(folder.empty() ? "." : folder);
}

}  // namespace server
