// The committed log, put together from what all members commit, and what a plain model
// (kv/model.h) makes of it. Part of Checks (checks.h). Runs on the thread of the simulation.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "kv/model.h"
#include "kv/state_machine.h"
#include "kv/types.h"
#include "raft/configuration.h"
#include "raft/entry.h"
#include "sim/world/journal.h"

namespace sim {

/// What the model answered when this write was committed.
struct Judgement {
  kv::Transaction transaction;
  bool seal = false;
  kv::Reply reply;     // without its text for people
  bool wrote = false;  // it changed something, and so has a revision of its own
  base::Index index{};
};

/// Whether a reply with this code means that its client must open a new session: the session was
/// evicted, or somebody else has written in it.
bool ends_session(base::Code code);

/// Each of these is a violation when broken:
/// - All members commit the same entry at an index (log matching, compared by chain hash).
/// - The chain of hashes has no gap, terms never fall, and hybrid times grow.
/// - A value that a client wrote takes effect once.
/// - No command is committed before its cluster version has begun.
/// - Members that have applied the same index have the same digest, revision and hash.
class Ledger {
 public:
  explicit Ledger(Journal& journal, const kv::Limits& limits = {})
      : journal_(journal), model_(limits), model_before_(limits) {}

  /// Call this before anything else if an earlier generation has ended at `position`. `model` is
  /// the state that it left.
  void begin_after(const kv::Position& position, kv::Model model);

  /// A member committed this entry. Returns whether it is the first member to do so.
  bool commit(std::size_t node, const raft::EntryPtr& entry);
  /// A member's state has reached this position.
  void stand(std::size_t node, const kv::Position& position);

  /// The index before the first entry: zero, or the last index of the generation before.
  base::Index before() const { return before_.applied; }
  base::Index last() const { return before() + entries_.size(); }
  /// All committed entries, from before().next() on.
  const std::vector<raft::EntryPtr>& entries() const { return entries_; }
  /// The index of the last committed configuration; zero: there is none.
  base::Index last_configuration() const {
    return configurations_.empty() ? base::Index() : configurations_.rbegin()->first;
  }
  /// The configuration that is in force at `index`; nullopt: there is none yet.
  std::optional<raft::Configuration> configuration_at(base::Index index) const;
  /// Requires: before() <= index <= last().
  base::ChainHash hash_at(base::Index index) const;
  /// The judgements of all writes with this session and sequence number, whoever sent them, in the
  /// order of the log.
  const std::vector<Judgement>& judgements(base::SessionId session, std::uint64_t sequence) const;
  /// The judgement of the one time when this write ran; null: it never did.
  const Judgement* run_of(const kv::Write& write) const;
  /// What a read returns from the state after the entry at `applied`. Requires: the transaction has
  /// only ranges and no compares, and this state has reached the revisions and times that it names.
  kv::TransactionResult read(const kv::Transaction& transaction, base::Index applied) const;
  const kv::Model& model() const { return model_; }
  /// The state after the entry at `through`, with the entries of `more` applied to it. They need
  /// not be committed.
  kv::Model model_after(base::Index through, const std::vector<raft::EntryPtr>& more) const;
  /// `told` is called for each lease that expires, when its end is committed.
  void on_lease_ended(std::function<void(base::LeaseId)> told) { lease_ended_ = std::move(told); }
  /// `told` is called for each write, once judgements() has it.
  void on_write(std::function<void(const kv::Write&)> told) { wrote_ = std::move(told); }

 private:
  struct Digest {
    std::size_t node;
    std::uint64_t digest;
    base::Revision revision;
  };

  void run(const raft::Entry& entry);
  void take_events(std::size_t events_before);
  kv::RangeResult range(const kv::RangeOperation& operation, base::Revision now) const;

  Journal& journal_;
  kv::Position before_;
  std::vector<raft::EntryPtr> entries_;
  std::map<base::Index, raft::Configuration> configurations_;
  std::vector<base::Revision> revisions_;  // after each entry
  std::map<base::Index, Digest> digests_;
  kv::Model model_;
  kv::Model model_before_;  // as it was where the log begins
  std::function<void(base::LeaseId)> lease_ended_;
  std::function<void(const kv::Write&)> wrote_;
  /// For each written value the index at which it took effect.
  std::map<std::string, base::Index> written_;
  /// For each key the places of its events in the model's history.
  std::map<std::string, std::vector<std::size_t>> events_;
  std::map<std::pair<base::SessionId, std::uint64_t>, std::vector<Judgement>> judgements_;
};

}  // namespace sim
