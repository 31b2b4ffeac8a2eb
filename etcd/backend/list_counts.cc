#include "etcd/backend/list_counts.h"

#include <algorithm>
#include <utility>

#include "etcd/backend/translate.h"

namespace etcd {

bool ListCounts::is_page(const rpc::RangeRequest& request) {
  return request.limit() > 0 && !request.range_end().empty() && !request.count_only() &&
         is_by_key(request) && !needs_all(request);
}

std::optional<ListCounts::Known> ListCounts::take(const rpc::RangeRequest& page) {
  if (page.range_end() != kv::kToTheEnd && page.key() >= page.range_end()) return std::nullopt;
  const auto found = std::ranges::find_if(lists_, [&](const Known& each) {
    return each.revision == page.revision() && each.range_end == page.range_end() &&
           each.key < page.key();
  });
  if (found == lists_.end()) return std::nullopt;
  Known known = std::move(*found);
  lists_.erase(found);
  return known;
}

void ListCounts::put(Known known) {
  constexpr std::size_t kMaxLists = 8;
  if (lists_.size() == kMaxLists) lists_.pop_front();
  lists_.push_back(std::move(known));
}

}  // namespace etcd
