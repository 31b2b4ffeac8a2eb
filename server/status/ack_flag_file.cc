#include "server/status/ack_flag_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>

#include "storage/volume/files.h"

namespace server {
namespace {

constexpr const char* kAckFlagFile = "/ACKS-AHEAD";

}  // namespace

bool has_ack_flag(const std::string& member_directory) {
  const std::string path = member_directory + kAckFlagFile;
  if (::access(path.c_str(), F_OK) != 0) return errno != ENOENT;
  // The process that has made it may have ended before its sync.
  (void)storage::sync_directory(member_directory);
  return true;
}

base::Status store_ack_flag(const std::string& member_directory, bool raised) {
  const std::string path = member_directory + kAckFlagFile;
  if (!raised) return storage::remove_file(path);
  const auto file = storage::File::open(path, O_WRONLY | O_CREAT);
  return file ? storage::sync_directory(member_directory) : file.status();
}

}  // namespace server
