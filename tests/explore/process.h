// One process of the model: a real raft::Core, with the disk and the owner that it needs. The owner
// does at once what the core asks for, except that a slow log and the installation of a snapshot
// wait for actions of their own.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "raft/core.h"
#include "tests/explore/bounds.h"
#include "tests/explore/logs.h"

namespace explore {

class Archive;

/// What survives a crash. The log is what follows `marker`, up to `last`.
struct Disk {
  raft::HardState hard_state;
  raft::Ordinal ordinal;
  std::vector<raft::EarlierOpening> openings;
  Tip marker = 0, last = 0;
  Tip state = 0;  // the entries that are applied
  bool quarantined = false;
  bool has_lied = false;  // it has lost data, and does not know that
};

/// What the invariants and the search must know of a process, without its core.
struct Facts {
  Tip log = 0, commit = 0;  // in the core
  Tip synced = 0, state = 0;
  std::uint8_t term = 0, epoch = 0;
  raft::Role role = raft::Role::kFollower;
  bool quarantined = false, has_lied = false;
  bool is_slow = false, has_writes = false, has_snapshot = false;
  /// Two hashes by which the search tells states apart. The outline has only what kind of situation
  /// the process is in, and names no member. The sketch has more, but not each detail.
  std::uint64_t outline = 0, sketch = 0;
};

class Process {
 public:
  /// Starts on an empty directory.
  Process(const Bounds& bounds, Logs& logs, std::uint32_t slot);
  /// Goes on from what bytes() has returned.
  Process(const Bounds& bounds, Logs& logs, const std::string& bytes);

  /// Returns false if the action cannot happen, or leads beyond the bounds. `message` is that of a
  /// kDeliver. Throws a Violation (invariants.h).
  bool act(Action action, const raft::Message* message);
  /// The messages that have left during act().
  std::vector<raft::Message>& sent() { return sent_; }

  std::string bytes();
  Facts facts();
  const Disk& disk() const { return disk_; }
  const raft::Core& core() const { return *core_; }
  const raft::Configuration& configuration() const;
  Tip log() const;
  /// The newest configuration in this log, or else the one with which this process was first
  /// started.
  raft::Configuration configuration_in(Tip tip) const;

 private:
  void archive(Archive& archive);
  raft::Opening opening() const { return {epoch_, std::uint64_t{slot_} * 16 + epoch_}; }
  void make_core(raft::Recovered recovered);
  void open();
  bool begin(Action action, const raft::Message* message);
  bool crash(Crash how);
  bool lose(Loss loss, bool notices);
  bool compact();
  std::optional<raft::Configuration> next_configuration(Action action) const;
  bool change_members(Action action);
  void serve(raft::Output output);
  void serve_snapshots(const raft::Output& output);
  void persist();
  void send(raft::Message message);
  // In facts.cc.
  std::uint64_t outline();
  std::uint64_t sketch();

  const Bounds& bounds_;
  Logs& logs_;
  std::uint32_t slot_ = 0;
  Disk disk_;

  // Of the present opening.
  std::uint64_t epoch_ = 0;
  raft::Ordinal recovered_;
  std::vector<raft::EarlierOpening> earlier_openings_;
  bool is_slow_ = false;
  std::vector<raft::PersistRequest> writes_;
  std::vector<raft::DeferredMessage> deferred_;
  std::optional<raft::SnapshotMeta> snapshot_;  // waits to be installed
  std::optional<raft::Core> core_;

  // Of the present action.
  std::deque<raft::Input> inputs_;
  std::vector<raft::Message> sent_;
};

/// Equal messages have equal bytes.
std::string bytes_of(raft::Message& message, Logs& logs);

}  // namespace explore
