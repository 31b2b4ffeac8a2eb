#include "storage/directory/data_directory.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <utility>

#include "base/check.h"
#include "base/system_random.h"
#include "storage/directory/discard.h"
#include "storage/directory/new_directory.h"
#include "storage/log/identity.h"
#include "storage/log/rocks_log.h"
#include "storage/volume/files.h"
#include "storage/volume/pinned_directory.h"
#include "storage/volume/volume.h"

namespace storage {
namespace {

using base::Code;
using base::Status;

Status check_owner(const std::string& directory, const Identity& found,
                   const DataDirectoryOptions& options) {
  if (found.cluster != options.cluster) {
    return {Code::kWrongCluster, directory + " belongs to cluster " +
                                     base::to_hex(found.cluster.value) + ", not to " +
                                     base::to_hex(options.cluster.value) +
                                     ": give another --data-dir or the right --cluster-token"};
  }
  if (found.member != options.member) {
    return {Code::kWrongMember, directory + " belongs to member " +
                                    base::to_hex(found.member.value) + ", not to " +
                                    base::to_hex(options.member.value) +
                                    ": give another --data-dir or the right --name"};
  }
  return Status::ok();
}

/// Begins a new opening: counts the epoch up, draws a nonce, and writes both to EPOCH, durably.
base::Result<base::Opening> raise_epoch(const std::string& directory, bool initialised) {
  auto before = read_opening(directory);
  if (!before) return before.status();
  if (initialised && !before.value()) {
    return Status(Code::kCorrupt,
                  directory +
                      "/EPOCH is missing: without it this member cannot tell its openings "
                      "apart; give it an empty directory");
  }
  auto nonce = base::system_random();
  if (!nonce) return nonce.status();
  const base::Opening opening{before.value().value_or(base::Opening()).epoch + 1, nonce.value()};
  if (Status status = write_opening(directory, opening); !status.is_ok()) return status;
  return opening;
}

class OpenDirectory final : public DataDirectory {
 public:
  OpenDirectory(std::unique_ptr<PinnedDirectory> pinned, File lock, std::unique_ptr<RocksLog> log,
                std::string warning)
      : pinned_(std::move(pinned)),
        lock_(std::move(lock)),
        log_(std::move(log)),
        warning_(std::move(warning)) {}

  LogStore& log() override { return *log_; }
  std::string member_directory() const override { return pinned_->path(); }
  const std::string& warning() const override { return warning_; }
  base::Result<bool> probe() override { return log_->probe(); }

 private:
  const std::unique_ptr<PinnedDirectory> pinned_;
  const File lock_;  // released after the log is closed
  const std::unique_ptr<RocksLog> log_;
  const std::string warning_;
};

/// Reads the directory's identity and checks it against the options. A new directory gets a new
/// identity, which open() writes down at its end.
base::Result<Identity> identify(const std::string& directory, const DataDirectoryOptions& options,
                                bool* initialised) {
  auto found = read_identity(directory);
  if (!found) return found.status();
  *initialised = found.value().has_value();
  if (*initialised) {
    if (Status status = check_owner(directory, *found.value(), options); !status.is_ok()) {
      return status;
    }
    return *found.value();
  }
  auto incarnation = base::system_random();
  if (!incarnation) return incarnation.status();
  return Identity{options.cluster, options.member, base::Incarnation(incarnation.value())};
}

/// Writes FORMAT into a new directory. In a used one it must be there.
base::Result<kv::ClusterVersion> settle_format(const std::string& directory, bool initialised) {
  const auto found = read_format(directory);
  if (!found) return found.status();
  if (found.value()) return *found.value();
  if (initialised)
    return Status(Code::kCorrupt, directory + "/FORMAT is missing, though the directory is in use");
  if (Status status = write_format(directory, kv::kFirstClusterVersion); !status.is_ok())
    return status;
  return kv::kFirstClusterVersion;
}

/// After an interrupted restore there is no member/ yet. A start would then make an empty member in
/// place of the restored one, so it is refused. If DIR cannot be looked at, open() reports that
/// next, when it makes the directories.
Status check_not_being_restored(const std::string& path) {
  std::error_code error;
  const bool begun = std::filesystem::exists(path + "/" + std::string(kRestoring), error);
  if (error || !begun || std::filesystem::exists(path + "/member", error)) return Status::ok();
  return {Code::kCorrupt, path + " is being restored, or a restore was cut short: run it again"};
}

/// etcd has a --data-dir, too, and also keeps its data below member/. A new member beside them
/// would serve an empty store, without authentication.
Status check_not_of_etcd(const std::string& path) {
  if (const auto identity = read_identity(path + "/member"); !identity || identity.value())
    return Status::ok();
  for (const char* below : {"/member/snap/db", "/member/wal", "/snap/db"}) {
    if (::access((path + below).c_str(), F_OK) != 0) continue;
    return {Code::kInvalidArgument,
            path + " holds the data of etcd (" + path + below +
                "), which a member cannot open. Convert a snapshot of etcd with `holdfast snapshot "
                "from-etcd`, and give the result to `holdfast snapshot restore` with a new "
                "--data-dir"};
  }
  return Status::ok();
}

/// Takes `pinned` only if it succeeds.
base::Result<std::unique_ptr<DataDirectory>> open_pinned(std::unique_ptr<PinnedDirectory>& pinned,
                                                         const DataDirectoryOptions& options) {
  const std::string directory = pinned->path();
  auto lock = lock_member_directory(directory);
  if (!lock) return lock.status();
  // A killed process leaves this file. On a full volume, the databases need its room to open.
  Reserve(directory).give_back();
  // Otherwise this would only show when a snapshot is to be installed, perhaps months later.
  const auto warning = check_exchange(directory);
  if (!warning) return warning.status();
  const std::string said = with_given_paths(warning.value());

  bool initialised = false;
  auto identity = identify(directory, options, &initialised);
  if (!identity) return identity.status();
  const auto version = settle_format(directory, initialised);
  if (!version) return version.status();
  if (version.value() > options.max_cluster_version)
    return above_max_cluster_version(version.value(), options.max_cluster_version);
  auto opening = raise_epoch(directory, initialised);
  if (!opening) return opening.status();

  if (Status status = discard_marked_log(directory); !status.is_ok()) return status;
  auto log =
      RocksLog::open({directory, identity.value(), opening.value(), initialised,
                      options.faults == nullptr ? nullptr : &options.faults->log, version.value()});
  if (!log) return log.status();
  // IDENTITY is written last. So a directory that has one also had a log and a watermark, and if
  // either is missing now, it was lost.
  if (!initialised) {
    if (Status status = write_identity(directory, identity.value()); !status.is_ok()) return status;
  }
  return std::unique_ptr<DataDirectory>(std::make_unique<OpenDirectory>(
      std::move(pinned), std::move(lock).value(), std::move(log).value(), said));
}

}  // namespace

Status above_max_cluster_version(kv::ClusterVersion version, kv::ClusterVersion max) {
  return {Code::kNewerFormat,
          "the cluster has version " + std::to_string(version) + ", and --max-cluster-version is " +
              std::to_string(max) +
              ", which refuses a newer version: start this member without that flag"};
}

Status check_directory_owner(const DataDirectoryOptions& options) {
  if (Status status = check_not_of_etcd(options.path); !status.is_ok()) return status;
  bool initialised = false;
  return identify(options.path + "/member", options, &initialised).status();
}

base::Result<File> lock_member_directory(const std::string& member_directory) {
  const std::string path = member_directory + "/LOCK";
  auto file = File::open(path, O_RDWR | O_CREAT);
  if (!file) return file;
  struct flock whole_file {};
  whole_file.l_type = F_WRLCK;
  whole_file.l_whence = SEEK_SET;
  if (::fcntl(file->descriptor(), F_OFD_SETLK, &whole_file) == 0) return file;
  if (errno != EAGAIN && errno != EACCES) return file_error("lock", path, errno);
  return Status(Code::kLocked, path + " is held by another process: stop it first");
}

base::Result<std::unique_ptr<DataDirectory>> DataDirectory::open(
    const DataDirectoryOptions& options) {
  CHECK(options.cluster && options.member, "ids are not zero");
  const std::string directory = options.path + "/member";
  if (Status status = check_not_newer(directory); !status.is_ok()) return status;
  if (Status status = check_not_being_restored(options.path); !status.is_ok()) return status;
  if (Status status = check_not_of_etcd(options.path); !status.is_ok()) return status;
  if (Status status = make_directory(options.path); !status.is_ok()) return status;
  if (Status status = make_directory(directory); !status.is_ok()) return status;
  auto pinned = PinnedDirectory::open(directory);
  if (!pinned) return pinned.status();
  auto opened = open_pinned(pinned.value(), options);
  if (!opened) return with_given_paths(opened.status());
  return opened;
}

}  // namespace storage
