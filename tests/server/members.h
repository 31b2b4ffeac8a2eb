// A few replicas on one thread. Their ports only record what the replicas ask for. A test decides
// when each request is completed.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "server/replica/replica.h"

namespace server::testing {

/// One replica, and all of its ports.
class Member : public LogPort,
               public ApplyPort,
               public SnapshotPort,
               public Transport,
               public ClientPort,
               public TraceSink {
 public:
  Member(base::MemberId id, const raft::Configuration& configuration, ReplicaOptions options,
         kv::ClusterVersion max_version = kv::kFirstClusterVersion);

  Replica& replica() { return *replica_; }
  ReplicaStatus status() const { return replica_->status(); }
  bool leads() const { return status().core.role == raft::Role::kLeader; }

  /// Completes all open requests of the port, oldest first. Returns false if there were none.
  bool complete_log();
  bool complete_apply();

  // LogPort
  void append(raft::PersistRequest request) override { persists.push_back(std::move(request)); }
  void load(raft::LoadRequest request) override { loads.push_back(request); }
  void cut(const raft::EntryId& through) override { cuts.push_back(through); }
  void quarantine(std::string reason) override { quarantines.push_back(std::move(reason)); }
  void reopen(raft::Reopening reopening) override { reopenings.push_back(std::move(reopening)); }
  std::uint64_t size_bytes() const override { return log_bytes; }
  // ApplyPort
  void apply(std::vector<raft::EntryPtr> entries, base::Ordinal) override;
  void read(std::uint64_t request, kv::Transaction) override;
  void flush() override { ++flushes; }
  base::Index durable_applied() const override { return durable; }
  bool watched() const override { return is_watched; }
  bool has_clients() const override { return is_connected; }
  // SnapshotPort
  void read(raft::SnapshotReadRequest request) override { snapshot_reads.push_back(request); }
  void drop(base::MemberId peer) override { snapshot_drops.push_back(peer); }
  void store(raft::SnapshotStoreRequest request) override {
    snapshot_stores.push_back(std::move(request));
  }
  void install(raft::SnapshotMeta snapshot) override { installs.push_back(std::move(snapshot)); }
  // Transport, ClientPort, TraceSink
  void send(raft::Message message) override { sent.push_back(std::move(message)); }
  void members_changed(const raft::Configuration& now) override { members = now; }
  void finish(std::uint64_t request, RequestOutcome outcome) override;
  void trace(const raft::TraceEvent&) override {}

  struct Read {
    std::uint64_t request;
    base::Index handed;  // the last entry that apply had received before the read
  };
  std::deque<raft::PersistRequest> persists;
  std::vector<raft::PersistRequest> persisted;  // completed requests
  std::vector<raft::LoadRequest> loads;
  std::vector<raft::EntryId> cuts;  // after which entries the log was to be cut
  std::vector<std::string> quarantines;
  std::vector<raft::Reopening> reopenings;
  std::deque<std::variant<std::vector<raft::EntryPtr>, Read>> applies;
  std::vector<Read> reads;  // all reads that apply has received
  std::vector<raft::SnapshotReadRequest> snapshot_reads;
  std::vector<base::MemberId> snapshot_drops;
  std::vector<raft::SnapshotStoreRequest> snapshot_stores;
  std::vector<raft::SnapshotMeta> installs;
  std::deque<raft::Message> sent;
  raft::Configuration members;  // the newest configuration that the transport was told
  std::map<std::uint64_t, RequestOutcome> finished;
  std::optional<health::ClockVerdict> agreed;  // what each tick tells the replica
  std::uint64_t log_bytes = 0;
  base::Index durable;
  int flushes = 0;
  bool log_hangs = false;
  bool apply_hangs = false;
  bool is_watched = true;     // so that followers apply at once
  bool is_connected = false;  // a client is

 private:
  void follow_command(const raft::Entry& entry);

  base::Index handed_;
  kv::Position position_;
  std::unique_ptr<Replica> replica_;
};

/// A cluster whose messages need no time, and whose members share one clock.
class Members {
 public:
  /// The last `new_programs` members can apply the newest cluster version, and the others
  /// `old_program`. If `options` has a first configuration, they wait for a request to found it.
  explicit Members(std::size_t count, ReplicaOptions options = {}, std::size_t new_programs = 0,
                   kv::ClusterVersion old_program = kv::kFirstClusterVersion);

  Member& at(std::size_t i) { return *members_[i]; }
  std::size_t size() const { return members_.size(); }
  /// Moves time on by one tick of 10 ms and lets everything complete.
  void tick();
  /// Completes everything that can complete without time passing.
  void settle();
  /// Ticks until a member leads and can serve reads. Fails the test after 500 ticks.
  Member& elect();
  /// Cuts a member off, or lets it back in.
  void isolate(Member& member, bool isolated);

  std::uint64_t boot_ms = 1'000;
  std::uint64_t wall_ms = 1'700'000'000'000;

 private:
  bool deliver();

  std::vector<std::unique_ptr<Member>> members_;
  std::map<base::MemberId, Member*> by_id_;
  std::map<const Member*, bool> isolated_;
};

/// Any member that does not lead.
Member& follower_of(Members& members, const Member& leader);
base::MemberId id_of(Member& member);
/// The status code of a request that has ended.
base::Code code_of(const Member& member, std::uint64_t request);
/// Puts the follower into quarantine: the third member tells it that it once had more durable data
/// than it has now.
void put_into_quarantine(Members& members, Member& leader, Member& follower);

}  // namespace server::testing
