// Carries out `holdfast recover` on a data directory: one member goes on alone after a quorum was
// lost for good (next_generation.h). The member must not run meanwhile. Blocks.
#pragma once

#include <memory>
#include <string>

#include "base/status.h"
#include "kv/state_machine.h"
#include "raft/core.h"
#include "server/offline/next_generation.h"
#include "storage/directory/data_directory.h"
#include "storage/directory/new_directory.h"

namespace server {

/// Invariants:
/// - before run(), the data directory changes only as it does at every start of the member;
/// - run() builds a new directory and exchanges it with the old one in one step, so a crash leaves
///   the one or the other.
class Recovery {
 public:
  /// Takes the directory's lock and opens it as a start would. Errors: as DataDirectory::open;
  /// kInvalidArgument: there is no member, or it is in no configuration; kUnavailable: its log
  /// begins after the end of its state, so that it lacks the entries between them.
  static base::Result<std::unique_ptr<Recovery>> open(const std::string& data_dir);
  const Survivor& survivor() const { return survivor_; }

  struct Result {
    kv::Position position;
    std::string audit;  // the record that was added to the file AUDIT
    std::string kept;   // where the old directory is now
  };
  /// Takes every entry of the log as committed, and makes the member the only voter of the next
  /// generation, with a new incarnation. `reason` goes into the file AUDIT. `generation`: from
  /// choose_generation(). Call it once. Errors: kLocked: somebody has started the member meanwhile;
  /// kIo, kDiskFull. After an error the data directory is as it was.
  base::Result<Result> run(const std::string& reason, std::uint64_t generation);

 private:
  /// The complete new directory, and the lock of the old one.
  struct Built {
    std::unique_ptr<storage::NewDirectory> directory;
    storage::File lock;
  };
  explicit Recovery(std::string data_dir) : data_dir_(std::move(data_dir)) {}
  base::Status find_survivor();
  std::string audit_of(const kv::Position& position, const std::string& reason,
                       const std::string& kept) const;
  base::Result<Built> build(const std::string& reason, std::uint64_t generation, Result& result);
  base::Result<storage::File> close_and_lock();
  std::string member_directory() const { return data_dir_ + "/member"; }

  const std::string data_dir_;
  Survivor survivor_;
  raft::Recovered log_;
  std::unique_ptr<storage::DataDirectory> directory_;
  std::unique_ptr<kv::StateMachine> machine_;
};

}  // namespace server
