// The operations of one client, one at a time: chooses each, and records it in the history with
// what its answer shows. Client (workload.h) and ManagedClients bring them to the cluster. Runs on
// the thread of the simulation.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "kv/types.h"
#include "schema/members.h"
#include "sim/world/history.h"

namespace sim {

struct Workload;

class Operations {
 public:
  Operations(Workload& workload, std::uint64_t client, base::Random& random)
      : workload_(workload), client_(client), random_(random) {}

  // Each of these begins an operation, which stays open until complete().
  void choose();
  /// Requires: kPut or kStaleGet.
  void choose(Verb verb);
  /// Reads these keys, which must be sorted, and all between them.
  void read_everything(const std::vector<std::string>& keys);

  Operation& current();
  /// Its number in the history.
  std::size_t number() const { return current_; }
  const kv::Transaction& transaction() const { return transaction_; }

  /// Whether the answer says that the revision was compacted. It is a violation if no client has
  /// asked for that compaction.
  bool is_compacted(base::Code code);
  void complete(const schema::Header& header, const kv::TransactionResult& result, bool repeated);

 private:
  Operation on_a_key();
  void begin(Operation operation);
  void choose_write(Operation& operation, std::uint64_t die);
  void complete_write(Operation& operation, const kv::TransactionResult& result);
  void note_seen(Operation& operation, const kv::TransactionResult& result);

  Workload& workload_;
  const std::uint64_t client_;
  base::Random& random_;
  std::size_t current_ = 0;
  kv::Transaction transaction_;
  std::vector<std::string> keys_;                            // that the current operation reads
  std::deque<base::Revision> seen_revisions_;                // the newest last
  std::map<std::string, std::optional<std::string>> known_;  // the last seen value of each key
};

}  // namespace sim
