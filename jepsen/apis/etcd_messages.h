// Turns the transactions of the workloads into messages of etcd's API, and the answers back. Pure.
#pragma once

#include <string>

#include "etcd/source/grpc_client.h"
#include "jepsen/api.h"

namespace jepsen {

struct EtcdCall {
  std::string path, request;
};

/// The Range, Put or Txn for a transaction. Each key gets `prefix`, which is empty or ends with a
/// slash. Requires: it has only ranges, puts, deletes, and compares that the workloads use.
EtcdCall etcd_call_of(const kv::Transaction& transaction, client::Consistency consistency,
                      const std::string& prefix);
/// The outcome of the call to `path`, whose keys lose `prefix`. A refusal is base::Applied::kNo
/// only if etcd's contract says so.
client::Outcome etcd_outcome_of(const std::string& path, const etcd::source::GrpcReply& reply,
                                const std::string& prefix);

EtcdCall etcd_status_call();
bool etcd_member_leads(const etcd::source::GrpcReply& status);

EtcdCall etcd_watch_call(std::uint64_t from, bool previous, const std::string& prefix);
struct EtcdWatchReply {
  std::vector<client::WatchEvent> events;
  bool has_ended = false;
  std::uint64_t compacted = 0;  // the revision, if that is why it has ended
};
EtcdWatchReply etcd_watch_reply_of(const std::string& message, const std::string& prefix);

/// All keys, as the workloads see them.
inline kv::KeyRange all_keys() {
  return {std::string(1, '\0'), std::string(kv::kToTheEnd)};
}

}  // namespace jepsen
