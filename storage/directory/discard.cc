#include "storage/directory/discard.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <utility>

#include "storage/rocks/rocks_status.h"
#include "storage/state/disk_trial.h"
#include "storage/state/rocks_engine.h"
#include "storage/volume/files.h"
#include "storage/volume/pinned_directory.h"
#include "storage/volume/volume.h"

namespace storage {
namespace {

using base::Code;
using base::Result;
using base::Status;

constexpr const char* kStateMark = "/DISCARD-STATE";
constexpr const char* kLogMark = "/DISCARD-LOG";
/// Exists if an I/O error of the state has ended the member. The next start reads the whole state.
constexpr const char* kSuspectMark = "/SUSPECT-STATE";

/// Renames DIR/member/NAME to DIR/member/discarded-NAME, if the file `mark_name` exists.
Status discard_marked(const std::string& member_directory, const std::string& name,
                      const std::string& mark_name) {
  const std::string mark = member_directory + mark_name, folder = member_directory + "/" + name,
                    aside = member_directory + "/discarded-" + name;
  auto reason = read_file(mark);
  if (!reason) return reason.status();
  if (!reason.value()) return Status::ok();
  std::error_code error;
  if (std::filesystem::exists(folder, error)) {
    if (Status status = remove_directory(aside); !status.is_ok()) return status;
    std::string to = aside;
    // Something that is not a directory may have this name, such as a file. It is moved into a
    // folder, so that REASON can lie beside it.
    if (!std::filesystem::is_directory(folder, error)) {
      if (Status status = make_directory(aside); !status.is_ok()) return status;
      to += "/" + name;
    }
    if (std::rename(folder.c_str(), to.c_str()) != 0) {
      return file_error("set aside", folder, errno);
    }
    if (Status status = sync_directory(member_directory); !status.is_ok()) return status;
  } else if (error) {
    return {Code::kIo, "cannot look at " + with_given_paths(folder) + ": " + error.message()};
  }
  if (std::filesystem::exists(aside, error)) {
    Status status = replace_file(aside + "/REASON", *reason.value());
    if (!status.is_ok()) return status;
  }
  if (::remove(mark.c_str()) != 0) return file_error("remove", mark, errno);
  return sync_directory(member_directory);
}

/// Marks the state as damaged, unless its disk is to blame. Returns the verdict as
/// verdict_on_state() does.
Status blame_state_or_disk(const std::string& member_directory, VolumeFaults* faults,
                           const Status& failure) {
  Status disk = try_disk(member_directory, faults);
  if (disk.is_ok()) disk = mark_state_for_discard(member_directory, failure.detail());
  return verdict_on_state(failure, disk);
}

/// `reads_all`: every block of the state must be readable, also those that opening does not need.
Result<std::unique_ptr<kv::StateMachine>> open_machine(const std::string& member_directory,
                                                       VolumeFaults* faults, bool reads_all,
                                                       const MemoryBudget& memory = {}) {
  const std::string path = member_directory + "/state";
  auto engine = RocksEngine::open(path, faults, memory);
  if (!engine) return engine.status();
  if (reads_all) {
    if (Status status = engine.value()->read_all_blocks(); !status.is_ok()) return status;
  }
  // A commit must be small beside the memtables, which are small on a small volume.
  const std::uint64_t write_back_bytes = std::min(
      memory.write_back_bytes(), shares_of(volume_at(path).total_bytes).memtable_bytes / 2);
  auto machine = kv::StateMachine::open(std::move(engine).value(), {}, write_back_bytes,
                                        memory.metadata_cache_bytes());
  if (!machine)
    return Status(machine.status().code(),
                  with_given_paths(path) + ": " + machine.status().detail());
  if (const auto why = why_impossible(machine.value()->position())) {
    return Status(Code::kCorrupt, with_given_paths(path) +
                                      " is damaged, because it claims the impossible: " + *why);
  }
  return machine;
}

/// Opens a state that cannot be read whole, if `member` is the only voter. Null if it is not, or if
/// the state cannot even be opened.
std::unique_ptr<kv::StateMachine> open_only_copy(const std::string& member_directory,
                                                 base::MemberId member, VolumeFaults* faults,
                                                 const MemoryBudget& memory) {
  auto machine = open_machine(member_directory, faults, false, memory);
  if (!machine) return nullptr;
  const auto configuration = raft::decode_configuration(machine.value()->position().configuration);
  if (!configuration || !holds_only_copy(*configuration, member)) return nullptr;
  return std::move(machine).value();
}

}  // namespace

Status mark_state_for_discard(const std::string& member_directory, const std::string& reason) {
  return replace_file(member_directory + kStateMark, reason + "\n");
}
Status mark_log_for_discard(const std::string& member_directory, const std::string& reason) {
  return replace_file(member_directory + kLogMark, reason + "\n");
}

Status discard_marked_state(const std::string& member_directory) {
  return discard_marked(member_directory, "state", kStateMark);
}
Status discard_marked_log(const std::string& member_directory) {
  return discard_marked(member_directory, "log", kLogMark);
}

Status StateGuard::judge(const Status& failure) {
  if (!may_be_the_states_fault(failure)) return failure;
  if (holds_only_copy_()) return verdict_on_only_copy(failure);
  const std::lock_guard lock(mutex_);
  return decide(failure);
}

Status StateGuard::judge_repeatable(const Status& failure) {
  if (!may_be_the_states_fault(failure) || holds_only_copy_()) return Status::ok();
  const std::lock_guard lock(mutex_);
  // An I/O error may pass, unless the read before it has failed at the same place.
  const bool may_pass = failure.code() == Code::kIo &&
                        std::exchange(failed_read_, failure.detail()) != failure.detail();
  if (may_pass || !try_disk(member_directory_, faults_).is_ok()) return Status::ok();
  return decide(failure);
}

Status StateGuard::decide(const Status& failure) const {
  if (failure.code() != Code::kIo) {
    return blame_state_or_disk(member_directory_, faults_, failure);
  }
  Status disk = try_disk(member_directory_, faults_);
  if (disk.is_ok()) disk = replace_file(member_directory_ + kSuspectMark, failure.detail() + "\n");
  if (!disk.is_ok()) return verdict_on_state(failure, disk);
  return {Code::kIo, failure.detail() +
                         "; the next start reads the whole state, and sets it aside if it is "
                         "damaged"};
}

Result<std::unique_ptr<kv::StateMachine>> open_state_as_it_is(const std::string& member_directory,
                                                              VolumeFaults* faults) {
  return open_machine(member_directory, faults, false);
}

Result<OpenedState> open_state(const std::string& member_directory, base::MemberId member,
                               VolumeFaults* faults, const MemoryBudget& memory) {
  if (Status status = discard_marked_state(member_directory); !status.is_ok()) return status;
  const std::string suspect = member_directory + kSuspectMark;
  std::error_code ignored;
  const bool reads_all = std::filesystem::exists(suspect, ignored);
  // The mark goes first. Otherwise a supervisor that ends a slow start would never let the member
  // come back, since each start would read the whole state again.
  if (reads_all) (void)::remove(suspect.c_str());
  auto machine = open_machine(member_directory, faults, reads_all, memory);
  // Any error may pass, so the state gets a second chance. Damage fails again at the same place.
  if (const Status first = machine.status();
      may_be_the_states_fault(first) && !names_obstacle(first.detail())) {
    if (is_disk_error(first.detail())) {
      const Status disk = try_disk(member_directory, faults);
      if (!disk.is_ok()) return verdict_on_state(first, disk);
    }
    machine = open_machine(member_directory, faults, reads_all, memory);
    if (may_be_the_states_fault(machine.status()) && machine.status().detail() != first.detail()) {
      (void)replace_file(suspect, machine.status().detail() + "\n");
      return Status(Code::kIo, first.detail() + "; then " + machine.status().detail() +
                                   ": the disk fails at different places, so the state stays. "
                                   "Check the disk, or give this member another one");
    }
  }
  if (machine) return OpenedState{std::move(machine).value(), "", ""};

  const Status failure = machine.status();
  if (!may_be_the_states_fault(failure)) return failure;
  if (names_obstacle(failure.detail())) {
    if (reads_all) (void)replace_file(suspect, failure.detail() + "\n");
    return failure;
  }
  if (reads_all) {
    if (auto only = open_only_copy(member_directory, member, faults, memory)) {
      return OpenedState{std::move(only), "", failure.detail()};
    }
  }
  const Status verdict = blame_state_or_disk(member_directory, faults, failure);
  // The state was marked only if the verdict is kCorrupt.
  if (verdict.code() != Code::kCorrupt) return verdict;
  if (Status status = discard_marked_state(member_directory); !status.is_ok()) return status;
  machine = open_machine(member_directory, faults, false, memory);
  if (!machine) return machine.status();
  return OpenedState{std::move(machine).value(), failure.detail(), ""};
}

}  // namespace storage
