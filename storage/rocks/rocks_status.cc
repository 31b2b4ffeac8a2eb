#include "storage/rocks/rocks_status.h"

#include <cerrno>
#include <cstring>
#include <string>

#include "storage/volume/pinned_directory.h"

namespace storage {

namespace {

/// RocksDB gives the number of an error only as the system's text, and under any kind of status.
/// The names of its own kinds, such as "Invalid argument", are followed by a colon.
bool names_error(std::string_view text, int error_number) {
  const std::string cause = std::string(": ") + std::strerror(error_number);
  for (std::size_t at = 0; (at = text.find(cause, at)) != std::string_view::npos;) {
    at += cause.size();
    if (at == text.size() || (text[at] != ':' && text[at] != ' ')) return true;
  }
  return false;
}

}  // namespace

base::Status to_status(const rocksdb::Status& status, std::string_view what) {
  if (status.ok()) return base::Status::ok();
  base::Code code = base::Code::kIo;
  if (status.IsCorruption()) code = base::Code::kCorrupt;
  if (status.IsCorruption() && names_obstacle(status.ToString())) code = base::Code::kIo;
  if (lacks_room(status)) code = base::Code::kDiskFull;
  return {code, with_given_paths("cannot " + std::string(what) + ": " + status.ToString())};
}

bool names_obstacle(std::string_view error) {
  for (int number = 1; number <= EHWPOISON; ++number) {
    if (number != EIO && number != ENOENT && names_error(error, number)) return true;
  }
  return false;
}

/// RocksDB says InvalidArgument if there is no database, and NotSupported if a file seems to have
/// an unknown format.
bool is_damage(const rocksdb::Status& status) {
  if (status.ok() || names_obstacle(status.ToString())) return false;
  if (status.IsIOError()) return status.IsPathNotFound() || is_disk_error(status.ToString());
  return status.IsCorruption() || status.IsNotFound() || status.IsInvalidArgument() ||
         status.IsNotSupported();
}

bool is_disk_error(std::string_view error) {
  return error.find(std::strerror(EIO)) != std::string_view::npos;
}

bool lacks_room(const rocksdb::Status& status) {
  return status.IsNoSpace() || (status.IsIOError() && names_error(status.ToString(), EDQUOT));
}

}  // namespace storage
