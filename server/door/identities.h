// Who has a token. Door thread.
#pragma once

#include <cstdint>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include <kj/async.h>

#include "server/pipeline/pipeline.h"
#include "server/status/shared.h"

namespace server {

class Identities {
 public:
  Identities(const Shared& shared, const Pipeline& pipeline)
      : shared_(shared), pipeline_(pipeline) {}

  /// The end of a token says which entry has made it. A member that has not applied this entry yet
  /// waits for it. Errors: kUnauthenticated; kUnavailable: this member cannot tell.
  kj::Promise<base::Result<kv::Author>> find(std::string token, std::uint64_t until_ms = 0);
  /// For clients that show their token with each call: it stays valid here while it is in use, as
  /// it does on a connection of the client port. Null: it is not in use.
  const kv::Author* find_in_use(const std::string& token) const;
  void note_use(const Caller& caller);
  void tick(std::uint64_t now_ms);
  bool is_idle() const { return waiting_.empty(); }

 private:
  const Shared& shared_;
  const Pipeline& pipeline_;
  std::vector<kj::Own<kj::PromiseFulfiller<void>>> waiting_;
  std::uint64_t next_look_ms_ = 0;
  /// By token, with the time until which each counts as in use.
  std::unordered_map<std::string, std::pair<kv::Author, std::uint64_t>> in_use_;
  std::uint64_t next_sweep_ms_ = 0;
};

}  // namespace server
