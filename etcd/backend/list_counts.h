// Each page of a list tells how many keys remain. To count them for each page would make the list
// cost the square of its length. But a range at one revision never changes. So a later page has
// the count of an earlier one, less the keys in between. Runs on the thread of the port.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "etcd/rpc.pb.h"

namespace etcd {

/// The counts of the last lists of one user on one connection. A client may ask each member in
/// turn, so the earlier page need not be the one before.
class ListCounts {
 public:
  struct Known {
    std::string key, range_end;
    std::int64_t revision = 0, count = 0;
  };

  /// Whether it asks for the next keys of a range, without filter or sort.
  static bool is_page(const rpc::RangeRequest& request);
  /// Removes and returns what is known of an earlier page of the same list. Requires: is_page().
  std::optional<Known> take(const rpc::RangeRequest& page);
  void put(Known known);

 private:
  std::deque<Known> lists_;  // the oldest first
};

}  // namespace etcd
