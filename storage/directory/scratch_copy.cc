#include "storage/directory/scratch_copy.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>

#include "storage/log/identity.h"
#include "storage/volume/volume.h"

namespace storage {
namespace {

namespace fs = std::filesystem;
using base::Code;
using base::Status;

/// Takes a shared lock. That needs no permission to write, and fails while a member runs, because
/// the member holds an exclusive lock.
base::Result<File> lock_for_reading(const std::string& path) {
  auto file = File::open(path, O_RDONLY);
  if (!file) return file;
  struct flock whole_file {};
  whole_file.l_type = F_RDLCK;
  whole_file.l_whence = SEEK_SET;
  if (::fcntl(file->descriptor(), F_OFD_SETLK, &whole_file) == 0) return file;
  if (errno != EAGAIN && errno != EACCES) return file_error("lock", path, errno);
  return Status(Code::kLocked, path + " is held by another process: stop it first");
}

Status copy_all(const fs::path& from, const fs::path& to) {
  std::error_code error;
  const auto failed = [&](const fs::path& path, const std::error_code& why) {
    return file_error("copy to " + to.string(), path.string(), why.value());
  };
  for (fs::recursive_directory_iterator at(from, error), end; !error && at != end;
       at.increment(error)) {
    const fs::path& path = at->path();
    const fs::path target = to / path.lexically_relative(from);
    std::error_code one;
    if (path.filename() == Reserve::kFileName) continue;  // large, and holds nothing
    if (at->is_directory(one)) {
      fs::create_directory(target, one);
    } else if (path.extension() == ".sst") {
      fs::create_symlink(path, target, one);
    } else if (at->is_regular_file(one)) {
      fs::copy_file(path, target, one);
    }
    if (one) return failed(path, one);
  }
  return error ? failed(from, error) : Status::ok();
}

}  // namespace

base::Result<ScratchCopy> ScratchCopy::make(const std::string& data_dir) {
  std::error_code error;
  const fs::path member = fs::absolute(data_dir, error) / "member";
  if (Status status = check_not_newer(data_dir + "/member"); !status.is_ok()) return status;
  if (!fs::exists(member / "IDENTITY", error))
    return Status(Code::kInvalidArgument, data_dir + " is no data directory of a member");
  auto lock = lock_for_reading((member / "LOCK").string());
  if (!lock) return lock.status();
  std::string path = (fs::temp_directory_path(error) / "holdfast-copy-XXXXXX").string();
  if (::mkdtemp(path.data()) == nullptr) return file_error("make a directory", path, errno);
  ScratchCopy made(std::move(lock).value(), path);
  const fs::path to = fs::path(path) / "member";
  fs::create_directory(to, error);
  if (Status status = copy_all(member, to); !status.is_ok()) return status;
  return made;
}

ScratchCopy::~ScratchCopy() {
  if (!path_.empty()) (void)remove_directory(path_);
}

Status inherit_owner(const std::string& directory) {
  if (::geteuid() != 0) return Status::ok();
  struct stat parent {};
  if (::stat((directory + "/..").c_str(), &parent) != 0)
    return file_error("look at the parent of", directory, errno);
  if ((parent.st_mode & S_IWOTH) == 0 &&
      ::lchown(directory.c_str(), parent.st_uid, parent.st_gid) != 0)
    return file_error("change the owner of", directory, errno);
  return Status::ok();
}

Status match_owner(const std::string& directory) {
  if (::geteuid() != 0) return Status::ok();
  struct stat owner {};
  if (::stat(directory.c_str(), &owner) != 0)
    return errno == ENOENT ? Status::ok() : file_error("look at", directory, errno);
  std::error_code error;
  for (fs::recursive_directory_iterator at(directory, error), end; !error && at != end;
       at.increment(error)) {
    const std::string path = at->path().string();
    if (at->path().filename() == "lost+found") {  // it belongs to the file system
      at.disable_recursion_pending();
      continue;
    }
    struct stat now {};
    if (::lstat(path.c_str(), &now) != 0) return file_error("look at", path, errno);
    if (now.st_uid == owner.st_uid && now.st_gid == owner.st_gid) continue;
    if (::lchown(path.c_str(), owner.st_uid, owner.st_gid) != 0)
      return file_error("change the owner of", path, errno);
  }
  return error ? file_error("look into", directory, error.value()) : Status::ok();
}

}  // namespace storage
