#include "server/offline/unused_member.h"

#include <cerrno>
#include <cstdio>
#include <filesystem>

#include "net/revocations.h"
#include "storage/directory/data_directory.h"
#include "storage/directory/discard.h"
#include "storage/directory/new_directory.h"

namespace server {

using base::Code;
using base::Status;

base::Result<UnusedMember> UnusedMember::find(const std::string& data_dir) {
  const auto refusal = [&](const std::string& why) {
    return Status(Code::kInvalidArgument, data_dir + " is not empty: " + why +
                                              ". Keep it, and restore into another --data-dir");
  };
  if (const auto identity = storage::read_identity(data_dir + "/member");
      !identity || !identity.value())
    return refusal("it holds member");
  auto copy = storage::ScratchCopy::make(data_dir);
  if (!copy) return copy.status();
  UnusedMember found(data_dir, std::move(copy).value());
  const Status status = found.look();
  if (status.is_ok()) return found;
  return refusal(status.code() == Code::kInvalidArgument
                     ? status.detail()
                     : "it holds a member whose data cannot be read");
}

/// An empty log is not enough. So is that of a recovered member, or of one that has just installed
/// a snapshot, and their states have acknowledged writes.
Status UnusedMember::look() {
  const std::string member = copy_.path() + "/member";
  const auto identity = storage::read_identity(member);
  if (!identity || !identity.value()) return {Code::kCorrupt, "no identity"};
  identity_ = *identity.value();
  const auto directory =
      storage::DataDirectory::open({copy_.path(), identity_.cluster, identity_.member});
  if (!directory) return {Code::kCorrupt, directory.status().detail()};
  const Status used(Code::kInvalidArgument, "it holds the data of a member that has been in use");
  const storage::LogContents& log = directory.value()->log().contents();
  if (!log.metas.empty() || log.quarantine) return used;
  const auto machine = storage::open_state_as_it_is(directory.value()->member_directory(), nullptr);
  if (!machine) return {Code::kCorrupt, machine.status().detail()};
  const kv::Position& position = machine.value()->position();
  if (position.applied != log.marker.index) return used;
  if (!position.applied) return Status::ok();
  // The first entry of a restored cluster binds its members' directories.
  const auto members = raft::decode_configuration(position.configuration);
  const auto audit = storage::read_audit(member);
  is_filled_ = members && members->unbound() && net::Revocations(members->revoked).is_restored() &&
               audit && !audit->empty();
  return is_filled_ ? Status::ok() : used;
}

base::Result<std::string> UnusedMember::set_aside() const {
  std::string folder;
  std::error_code ignored;
  for (int number = 1; folder.empty() || std::filesystem::exists(folder, ignored); ++number)
    folder = data_dir_ + "/" + kBeforeRestore + std::to_string(number);
  if (Status status = storage::make_directory(folder); !status.is_ok()) return status;
  if (std::rename((data_dir_ + "/member").c_str(), (folder + "/member").c_str()) != 0)
    return storage::file_error("rename", data_dir_ + "/member", errno);
  Status status = storage::sync_directory(folder);
  if (status.is_ok()) status = storage::sync_directory(data_dir_);
  if (!status.is_ok()) return status;
  return folder;
}

}  // namespace server
