// Turns the transactions of the workloads into messages of etcd's API, and the answers back. Pure.
#pragma once

#include <optional>
#include <string>

#include "etcd/source/grpc_client.h"
#include "jepsen/api.h"

namespace jepsen {

struct EtcdCall {
  std::string path, request;
};

/// The Range, Put, Compact or Txn for a transaction. Each key gets `prefix`, which is empty or ends
/// with a slash. Requires: it has only ranges, puts, deletes, and compares that the workloads use,
/// or is one compaction.
EtcdCall etcd_call_of(const kv::Transaction& transaction, client::Consistency consistency,
                      const std::string& prefix);
/// The outcome of the call to `path`, whose keys lose `prefix`. A refusal is base::Applied::kNo
/// only if etcd's contract says so.
client::Outcome etcd_outcome_of(const std::string& path, const etcd::source::GrpcReply& reply,
                                const std::string& prefix);

EtcdCall etcd_status_call();
bool etcd_member_leads(const etcd::source::GrpcReply& status);

EtcdCall etcd_grant_call(std::uint64_t ttl_s);
std::optional<std::int64_t> etcd_lease_of(const std::string& granted);
EtcdCall etcd_revoke_call(std::int64_t lease);
EtcdCall etcd_renew_call(std::int64_t lease);
std::optional<std::int64_t> etcd_ttl_of(const std::string& renewed);

EtcdCall etcd_lock_call(const std::string& name, std::int64_t lease, const std::string& prefix);
struct EtcdLock {
  std::string key;             // exists for as long as the lock is held
  std::uint64_t revision = 0;  // of the store, when the lock was given
};
std::optional<EtcdLock> etcd_lock_of(const std::string& message, const std::string& prefix);

inline constexpr char kEtcdWatchPath[] = "/etcdserverpb.Watch/Watch";
std::string etcd_watch_request(std::uint64_t from, bool previous, const std::string& prefix);
std::string etcd_progress_request();
struct EtcdWatchReply {
  std::vector<client::WatchEvent> events;
  bool has_ended = false;
  std::uint64_t compacted = 0;  // the revision, if that is why it has ended
  bool is_created = false;
  std::int64_t id = -1;  // of the watch; -1: it is for the whole stream
  base::Revision revision{};
  bool is_progress() const { return events.empty() && !has_ended && compacted == 0 && !is_created; }
};
EtcdWatchReply etcd_watch_reply_of(const std::string& message, const std::string& prefix);

/// All keys, as the workloads see them.
inline kv::KeyRange all_keys() {
  return {std::string(1, '\0'), std::string(kv::kToTheEnd)};
}

}  // namespace jepsen
