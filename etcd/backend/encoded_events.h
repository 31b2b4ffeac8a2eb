// The newest events, encoded. So an event is encoded once, however many watches get it. Runs on the
// thread of the port.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "etcd/method.h"
#include "kv/changes.h"

namespace etcd {

/// Invariant: it holds no more than kMaxBytes, and the event that was asked for last.
class EncodedEvents {
 public:
  static constexpr std::size_t kMaxBytes = 4 << 20;
  using Text = std::shared_ptr<const std::string>;

  /// The change as an item of WatchResponse.events, in the encoding of `reply`.
  Text encode(const Reply& reply, const kv::Change& change, bool with_previous);

 private:
  /// A revision changes a key only once, so these two name an event.
  struct Slot {
    base::Revision revision;
    std::string key;
    Text text;
  };

  std::vector<Slot> slots_;
  std::size_t bytes_ = 0;
};

}  // namespace etcd
