// Who has a token. Door thread.
#pragma once

#include <cstdint>
#include <string>
#include <unordered_map>
#include <utility>

#include <kj/async.h>
#include <kj/timer.h>

#include "server/pipeline/pipeline.h"

namespace server {

/// Pipeline::with_fresh_rights(), as a promise.
kj::Promise<base::Status> fresh_rights(Pipeline& pipeline);

class Identities {
 public:
  Identities(kj::Timer& timer, Pipeline& pipeline) : timer_(timer), pipeline_(pipeline) {}

  /// The end of a token says which entry has made it. A member that has not applied this entry yet
  /// first catches up. Errors: kUnauthenticated; kUnavailable: this member cannot tell.
  kj::Promise<base::Result<kv::Author>> find(const std::string& token);
  /// For clients that show their token with each call: it stays valid here while it is in use, as
  /// it does on a connection of the client port. Null: it is not in use.
  const kv::Author* find_in_use(const std::string& token) const;
  void note_use(const Caller& caller);
  void tick(std::uint64_t now_ms);

 private:
  kj::Timer& timer_;
  Pipeline& pipeline_;
  /// By token, with the time until which each counts as in use.
  std::unordered_map<std::string, std::pair<kv::Author, std::uint64_t>> in_use_;
  std::uint64_t next_sweep_ms_ = 0;
};

}  // namespace server
