#include "server/offline/restore.h"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <optional>
#include <system_error>
#include <utility>

#include "base/clock.h"
#include "base/duration.h"
#include "base/system_random.h"
#include "net/revocations.h"
#include "server/offline/audit.h"
#include "server/offline/next_generation.h"
#include "server/offline/unused_member.h"
#include "server/process/preflight.h"
#include "server/replica/cluster_id.h"
#include "storage/directory/new_directory.h"
#include "storage/directory/scratch_copy.h"
#include "storage/volume/files.h"

namespace server {
namespace {

using base::Code;
using base::Result;
using base::Status;

std::string place_in(const std::string& data_dir) {
  return data_dir + "/" + std::string(storage::kRestoring);
}

/// Besides member/, the directory may hold only what an earlier restore has left, or what mkfs
/// makes on a new volume.
Status check_empty(const std::string& data_dir) {
  std::error_code error;
  if (!std::filesystem::exists(data_dir, error)) return Status::ok();
  for (auto at = std::filesystem::directory_iterator(data_dir, error);
       !error && at != std::filesystem::directory_iterator(); at.increment(error)) {
    const auto name = at->path().filename();
    if (name == storage::kRestoring || name == kWaitingFile || name == "lost+found" ||
        name == "member" || name.string().starts_with(kBeforeRestore))
      continue;
    return {Code::kInvalidArgument, data_dir + " is not empty: it holds " +
                                        at->path().filename().string() +
                                        "; a restore makes a new data directory"};
  }
  if (error) return {Code::kIo, "cannot look into " + data_dir + ": " + error.message()};
  return Status::ok();
}

/// The member/ that has to go. A member that waits for this very restore keeps its directory, since
/// the filled one may have been elected with it.
Result<std::optional<UnusedMember>> find_obstacle(const RestoreOptions& options,
                                                  const Restored& restored) {
  std::error_code ignored;
  if (!std::filesystem::exists(options.data_dir + "/member", ignored))
    return std::optional<UnusedMember>();
  auto found = UnusedMember::find(options.data_dir);
  if (!found) return found.status();
  const storage::Identity& identity = found->identity();
  if (found->is_filled() && identity.cluster == cluster_id_of(options.cluster_token)) {
    return Status(Code::kInvalidArgument,
                  options.data_dir +
                      " is not empty: it was restored with this --cluster-token already. Start "
                      "the member on it. To restore anew, give all members a new token");
  }
  const bool stays = identity.member == restored.member && restored.filled != options.name;
  return stays ? std::optional<UnusedMember>() : std::move(found).value();
}

Status set_aside(const std::optional<UnusedMember>& obstacle, Restored& restored) {
  if (!obstacle) return Status::ok();
  auto folder = obstacle->set_aside();
  if (folder) restored.set_aside = folder.value();
  return folder.status();
}

net::Revocations revocations_in(const storage::SnapshotFileHeader& header) {
  const auto configuration = raft::decode_configuration(header.position.configuration);
  return net::Revocations(configuration ? configuration->revoked : "");
}

Status check_cluster(const storage::SnapshotFileHeader& header, base::ClusterId cluster) {
  const bool earlier = revocations_in(header).descends_from(cluster);
  if (header.cluster != cluster && !earlier) return Status::ok();
  return {Code::kInvalidArgument,
          std::string("--cluster-token is that of the cluster that the snapshot is of") +
              (earlier ? ", before an earlier restore" : "") +
              ": choose another, or members of the old one would take the new ones for theirs. "
              "Certificates stay valid with the new token"};
}

/// The new cluster may go on with the certificates of the old one, and must refuse what that one
/// refused.
Result<raft::Configuration> restored_configuration(const RestoreOptions& options,
                                                   const storage::SnapshotFileHeader& from) {
  net::Revocations revoked = revocations_in(from);
  revoked.add_restore(from.cluster, options.cluster_token);
  for (const MemberConfig& each : options.members) revoked.remove_member(each.id);
  raft::Configuration next = initial_configuration(options.members);
  next.revoked = revoked.text();
  const auto random = base::system_random();
  if (!random) return random.status();
  next = with_new_id(std::move(next), from.position.cluster_version, random.value());
  if (next.revoked.size() <= net::Revocations::kTextBytes) return next;
  return Status(Code::kInvalidArgument,
                "--cluster-token is too long to be stored beside the revoked certificates: choose "
                "a shorter one");
}

std::string audit_of(const RestoreOptions& options, const Restored& restored) {
  return audit_record(
      "restore", {{"file", options.file},
                  {"of", "cluster " + base::to_hex(cluster_of(restored.from).value) + ", member " +
                             base::to_hex(restored.from.member.value) + ", saved " +
                             base::format_moment(restored.from.created_ms)},
                  {"from", describe(restored.from.position)},
                  {"as", "cluster " + base::to_hex(restored.cluster.value) + ", member " +
                             options.name + " (" + base::to_hex(restored.member.value) + ")"},
                  {"to", describe(restored.position)}});
}

Status build(const RestoreOptions& options, storage::SnapshotFile& file,
             const std::optional<UnusedMember>& obstacle, Restored& restored) {
  const base::ClusterId of_token = cluster_id_of(options.cluster_token);
  auto made = storage::NewDirectory::begin(place_in(options.data_dir), of_token, restored.member);
  if (!made) return made.status();
  storage::NewDirectory& directory = *made.value();
  auto rows = directory.begin_rows();
  if (!rows) return rows.status();
  auto loaded = storage::load_snapshot_file(file, std::move(rows).value());
  if (!loaded) return loaded.status();
  if (Status status = directory.install(std::move(loaded).value()); !status.is_ok()) return status;
  const auto generation = choose_generation(options.generation, restored.from.position.generation);
  if (!generation) return generation.status();
  const auto next = restored_configuration(options, restored.from);
  if (!next) return next.status();
  restored.cluster = cluster_id_in(next.value(), of_token);
  restored.position =
      kv::next_generation(restored.from.position, restored.cluster, raft::encode(next.value()),
                          generation.value(), base::wall_ms());
  restored.audit = audit_of(options, restored);
  Status status = directory.finish(restored.position, restored.audit);
  if (status.is_ok()) status = set_aside(obstacle, restored);
  // If root runs this, the files are given to the owner of the data directory, so that the
  // service's user can open them.
  if (status.is_ok()) status = storage::match_owner(options.data_dir);
  return status.is_ok() ? directory.put_at(options.data_dir) : status;
}

/// The file is checked here, too: people expect to hear of a bad copy on any machine.
Status leave_waiting(const RestoreOptions& options, storage::SnapshotFile& file,
                     const std::optional<UnusedMember>& obstacle, Restored& restored) {
  for (;;) {
    const auto chunk = file.next();
    if (!chunk) return chunk.status();
    if (!chunk.value()) break;
  }
  Status status = choose_generation(options.generation, restored.from.position.generation).status();
  if (status.is_ok()) status = storage::remove_directory(place_in(options.data_dir));
  if (status.is_ok()) status = mark_as_waiting(options.data_dir, restored.filled);
  if (status.is_ok()) status = set_aside(obstacle, restored);
  return status.is_ok() ? storage::match_owner(options.data_dir) : status;
}

}  // namespace

base::ClusterId cluster_of(const storage::SnapshotFileHeader& file) {
  const auto configuration = raft::decode_configuration(file.position.configuration);
  return configuration ? cluster_id_in(*configuration, file.cluster) : file.cluster;
}

Result<Restored> restore_snapshot(const RestoreOptions& options) {
  if (Status status = check_empty(options.data_dir); !status.is_ok()) return status;
  auto file = storage::SnapshotFile::open(options.file);
  if (!file) return file.status();
  Restored restored;
  restored.from = file->header();
  restored.filled = std::ranges::min(options.members, {}, &MemberConfig::name).name;
  restored.member = member_id_of(options.cluster_token, options.name);
  if (Status status = check_cluster(restored.from, cluster_id_of(options.cluster_token));
      !status.is_ok())
    return status;
  const auto obstacle = find_obstacle(options, restored);
  if (!obstacle) return obstacle.status();
  std::error_code error;
  const bool made_here = !std::filesystem::exists(options.data_dir, error);
  if (Status made = storage::make_directory(options.data_dir); !made.is_ok()) return made;
  Status status = made_here ? storage::inherit_owner(options.data_dir) : Status::ok();
  if (status.is_ok()) {
    status = restored.filled == options.name
                 ? build(options, file.value(), obstacle.value(), restored)
                 : leave_waiting(options, file.value(), obstacle.value(), restored);
  }
  if (status.is_ok()) return restored;
  // The unfinished directory is of no use. If it cannot be removed now, the next restore removes
  // it.
  (void)storage::remove_directory(place_in(options.data_dir));
  if (made_here) std::filesystem::remove(options.data_dir, error);
  return status;
}

}  // namespace server
