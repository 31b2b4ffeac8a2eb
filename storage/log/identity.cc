#include "storage/log/identity.h"

#include <cerrno>
#include <sstream>
#include <utility>

#include "base/hash.h"
#include "storage/log/append_plan.h"
#include "storage/volume/files.h"
#include "storage/volume/pinned_directory.h"
#include "storage/volume/volume_gate.h"

namespace storage {
namespace {

using base::Code;
using base::Status;

/// Cluster version 1 has format 3, and each later version the next one.
constexpr int format_of(kv::ClusterVersion version) {
  return static_cast<int>(version) + 2;
}
constexpr int kFirstFormat = format_of(kv::kFirstClusterVersion);
constexpr int kMaxFormat = format_of(kv::kMaxClusterVersion);
constexpr std::string_view kFormatName = "holdfast";
constexpr std::string_view kChecksumName = "checksum ";

std::string path_of(const std::string& directory, std::string_view name) {
  return directory + "/" + std::string(name);
}

/// Adds a line with the checksum to lines of the form "NAME HEX".
std::string with_checksum(const std::string& lines) {
  return lines + std::string(kChecksumName) + base::to_hex(base::hash64(lines)) + "\n";
}

std::string line(std::string_view name, std::uint64_t value) {
  return std::string(name) + " " + base::to_hex(value) + "\n";
}

Status damaged(const std::string& path) {
  return {Code::kCorrupt, path + " is damaged: its checksum or form does not hold"};
}

/// Checks the file and returns its lines without the checksum; nullopt if there is no such file.
base::Result<std::optional<std::string>> read_checked(const std::string& path) {
  auto bytes = read_file(path);
  if (!bytes || !bytes.value()) return bytes;
  const std::string& text = *bytes.value();
  const std::size_t at = text.rfind(kChecksumName);
  if (at == std::string::npos || with_checksum(text.substr(0, at)) != text) return damaged(path);
  return std::optional(text.substr(0, at));
}

/// Reads the values of the lines, which must have these names in this order.
template <std::size_t kCount>
bool parse(const std::string& lines, const char* const (&names)[kCount],
           std::uint64_t (&values)[kCount]) {
  std::istringstream in(lines);
  for (std::size_t i = 0; i < kCount; ++i) {
    std::string name, hex;
    if (!(in >> name >> hex) || name != names[i] || !base::from_hex(hex, &values[i])) return false;
  }
  return true;
}

}  // namespace

base::Result<std::optional<Identity>> read_identity(const std::string& member_directory) {
  const std::string path = path_of(member_directory, "IDENTITY");
  auto lines = read_checked(path);
  if (!lines) return lines.status();
  if (!lines.value()) return std::optional<Identity>();
  std::uint64_t values[3];
  if (!parse(*lines.value(), {"cluster", "member", "incarnation"}, values)) return damaged(path);
  return std::optional(Identity{base::ClusterId(values[0]), base::MemberId(values[1]),
                                base::Incarnation(values[2])});
}

Status write_identity(const std::string& member_directory, const Identity& identity) {
  return replace_file(path_of(member_directory, "IDENTITY"),
                      with_checksum(line("cluster", identity.cluster.value) +
                                    line("member", identity.member.value) +
                                    line("incarnation", identity.incarnation.value)));
}

base::Result<std::optional<base::Opening>> read_opening(const std::string& member_directory) {
  const std::string path = path_of(member_directory, "EPOCH");
  auto lines = read_checked(path);
  if (!lines) return lines.status();
  if (!lines.value()) return std::optional<base::Opening>();
  std::uint64_t values[2];
  if (!parse(*lines.value(), {"epoch", "nonce"}, values)) return damaged(path);
  return std::optional(base::Opening{values[0], values[1]});
}

Status write_opening(const std::string& member_directory, const base::Opening& opening) {
  return replace_file(path_of(member_directory, "EPOCH"),
                      with_checksum(line("epoch", opening.epoch) + line("nonce", opening.nonce)));
}

base::Result<std::optional<kv::ClusterVersion>> read_format(const std::string& member_directory) {
  const std::string path = path_of(member_directory, "FORMAT");
  auto bytes = read_file(path);
  if (!bytes) return bytes.status();
  if (!bytes.value()) return std::optional<kv::ClusterVersion>();
  std::istringstream in(*bytes.value());
  std::string name;
  int format = 0;
  if (!(in >> name >> format) || name != kFormatName || format < 1) return damaged(path);
  if (format > kMaxFormat) {
    return Status(Code::kNewerFormat, path + " says format " + std::to_string(format) +
                                          ", this version knows up to " +
                                          std::to_string(kMaxFormat) + ": start the newer version");
  }
  if (format < kFirstFormat) {
    return Status(Code::kUnsupported,
                  path + " says format " + std::to_string(format) +
                      ", and this version reads only " + std::to_string(kFirstFormat) + " to " +
                      std::to_string(kMaxFormat) +
                      ". Format 1 is converted at the start. No release has written format 2: copy "
                      "the keys of such a cluster with a client");
  }
  return std::optional(kv::kFirstClusterVersion + static_cast<unsigned>(format - kFirstFormat));
}

Status check_not_newer(const std::string& member_directory) {
  const Status status = read_format(member_directory).status();
  return status.code() == Code::kNewerFormat ? status : Status::ok();
}

Status write_format(const std::string& member_directory, kv::ClusterVersion version) {
  return replace_file(path_of(member_directory, "FORMAT"),
                      std::string(kFormatName) + " " + std::to_string(format_of(version)) + "\n");
}

EpochFence::EpochFence(std::string member_directory, base::Opening opening)
    : directory_(std::move(member_directory)),
      given_epoch_path_(path_of(with_given_paths(directory_), "EPOCH")),
      opening_(opening) {}

Status EpochFence::check() {
  const std::string& path = given_epoch_path_;
  struct stat now {};
  const int error =
      on_volume(path, Io::kMetadata, [&] { return ::stat(path.c_str(), &now) == 0 ? 0 : errno; });
  const bool same = error == 0 && now.st_dev == seen_.st_dev && now.st_ino == seen_.st_ino &&
                    now.st_size == seen_.st_size && now.st_mtim.tv_sec == seen_.st_mtim.tv_sec &&
                    now.st_mtim.tv_nsec == seen_.st_mtim.tv_nsec;
  if (same) return Status::ok();
  if (is_displaced(directory_)) {
    return {Code::kWrongMember,
            with_given_paths(directory_) +
                " is no longer the directory that this member has opened: a volume was mounted or "
                "unmounted, or the directory was moved or deleted. Start the member again once its "
                "data is at that path"};
  }
  if (error != 0) return file_error("look at", path, error);
  auto opening = read_opening(directory_);
  if (!opening) return with_given_paths(opening.status());
  if (!opening.value() || *opening.value() != opening_) {
    return opened_elsewhere(opening_.epoch, opening.value() ? opening.value()->epoch : 0);
  }
  seen_ = now;
  return Status::ok();
}

}  // namespace storage
