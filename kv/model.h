// Model: what the state machine should do, written in the simplest way, with one map and one list
// of events. Tests compare the state machine with it. To keep it independent, it shares only plain
// types and limits with kv/.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <variant>
#include <vector>

#include "kv/row.h"
#include "kv/state_machine.h"
#include "kv/types.h"

namespace kv {

/// A lease with its session, and the index of the entry that granted it.
struct ModelLease : Lease {
  SessionId session{};
  Index granted{};
  std::uint64_t extra_weight = 0;
};

class Model {
 public:
  explicit Model(const Limits& limits) : limits_(limits) {}

  /// Applies the entry to the model, and returns the expected reply without its `detail`.
  Reply apply(const AppliedEntry& entry);
  /// The expected reply to a read.
  Reply read(const Transaction& transaction);
  /// The events that a compaction must keep: all above `compacted`, and for each key that existed
  /// then, its last put up to there.
  std::vector<Event> kept() const;

  Revision revision = kFirstRevision;
  std::map<std::string, KeyValue> items;
  std::vector<Event> history;  // every event since the beginning
  Revision compacted = kFirstRevision;
  HybridTime compacted_time;
  Retention retention;
  ClusterVersion cluster_version = kFirstClusterVersion;
  std::map<std::uint64_t, ModelLease> leases;

  struct Outcome {
    Transaction transaction;
    Reply reply;
  };
  struct Session {
    std::uint64_t acknowledged_below = 0;
    std::uint64_t last_used = 0;
    std::map<std::uint64_t, Outcome> outcomes;
  };
  std::map<std::uint64_t, Session> sessions;

 private:
  /// What an operation gives, or why it refuses the whole transaction.
  using Answer = std::variant<OperationResult, base::Code>;

  Reply apply_command(const AppliedEntry& entry);
  Reply write(const Write& write, const AppliedEntry& entry);
  Reply transact(const Transaction& transaction);
  Reply expire(const Expire& expire, const AppliedEntry& entry);
  bool fenced(const Transaction& transaction) const;
  bool holds(const Compare& compare) const;
  bool holds(const Compare& compare, const KeyValue* found) const;
  static std::vector<std::string> keys_in(const KeyRange& range,
                                          const std::map<std::string, KeyValue>& among);
  std::map<std::string, KeyValue> items_at(Revision at) const;
  std::variant<Revision, base::Code> revision_to_read(const RangeOperation& operation) const;
  void compact(Revision at);
  void retain();
  void distrust(const Distrust& told);
  bool room_for(const KeyValue& item);
  Answer run(const RangeOperation& operation);
  Answer run(const PutOperation& operation);
  Answer run(const DeleteOperation& operation);
  Answer run(const HistoryOperation& operation);
  Answer run(const CompactOperation& operation);
  Answer run(const RetainOperation& operation);
  Answer run(const GrantOperation& operation);
  Answer run(const RevokeOperation& operation);
  Answer run(const LeasesOperation& operation);
  /// The generator makes neither: tests/kv/rights_test.cc is about them.
  Answer run(const RightsOperation&) { return base::Code::kInvalidArgument; }
  Answer run(const UsersOperation&) { return base::Code::kInvalidArgument; }
  Answer run(const Transaction& transaction);
  static void stamp(TransactionResult& result, Revision revision);
  std::uint64_t extra_weight(const std::string& key) const;
  bool count_deleted(std::uint64_t weight);
  void detach(LeaseId id, const std::string& key);
  void erase(const std::string& key, Cause cause, LeaseId ended = {});
  void log(bool deleted, const KeyValue& item);

  Limits limits_;
  std::map<std::string, KeyValue> judged_;  // the items as they were before the transaction
  WrongTimes wrong_times_;
  Leap leap_;
  HybridTime time_;
  Revision writing_;
  std::uint32_t sub_index_ = 0;
  std::uint64_t deleted_ = 0;
  bool may_read_history_ = false;
  Index index_;
  SessionId session_;
  std::uint64_t granted_ = 0;
  std::size_t reply_bytes_ = 0;
};

}  // namespace kv
