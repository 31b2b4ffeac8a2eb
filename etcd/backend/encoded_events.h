// The newest events, encoded. So an event is encoded once, however many watches get it. Runs on the
// thread of the port.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <vector>

#include "etcd/method.h"
#include "kv/changes.h"

namespace etcd {

/// Invariant: it keeps no more than kMaxBytes, or else the newest event alone. It also finds older
/// ones for as long as an answer holds them.
class EncodedEvents {
 public:
  static constexpr std::size_t kMaxBytes = 4 << 20;

  /// The change as an item of WatchResponse.events, in the encoding of `reply`. `of_port` outlives
  /// this and the result.
  std::shared_ptr<const SharedText> encode(const Reply& reply, const kv::Change& change,
                                           bool with_previous, Memory& of_port);

 private:
  struct Encoded;

  std::vector<std::weak_ptr<const Encoded>> slots_;
  std::deque<std::shared_ptr<const Encoded>> kept_;
  std::size_t bytes_ = 0;  // of kept_
};

}  // namespace etcd
