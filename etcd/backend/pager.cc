#include "etcd/backend/pager.h"

#include <algorithm>
#include <utility>

namespace etcd {

kj::Promise<Snapshot::Results> Pager::read(std::vector<kv::RangeOperation> ranges,
                                           Snapshot::Sizes sizes) {
  if (has_snapshot()) return snapshot_->read(std::move(ranges), std::move(sizes));
  return backend_.store->read({.then = {ranges.begin(), ranges.end()}}, Source::kSerializable)
      .then([this](Read&& read) -> Snapshot::Results {
        if (!read.status.is_ok()) return read.status;
        snapshot_ = std::move(read.snapshot);
        return std::move(read.result);
      });
}

kj::Promise<Pager::Page> Pager::next(std::uint64_t limit, Snapshot::Sizes sizes) {
  kv::RangeOperation range = parts_.at(part_);
  if (!next_.empty()) range.range.begin = next_;
  range.limit = limit;
  range.uncounted = true;
  return read({std::move(range)}, std::move(sizes))
      .then([this](Snapshot::Results&& results) -> Page {
        if (!results) return results.status();
        auto& page = std::get<kv::RangeResult>(results->results.at(0));
        skip(page);
        return std::move(page.items);
      });
}

void Pager::skip(const kv::RangeResult& page) {
  if (!page.more) {
    ++part_;
    next_.clear();
  } else if (!page.items.empty()) {
    next_ = page.items.back().key + '\0';
  }
}

kj::Promise<Pager::Page> Pager::fetch(const std::vector<std::string>& keys) {
  std::vector<kv::RangeOperation> ranges;
  for (const std::string& key : keys) {
    const auto holds = [&](const auto& part) { return kv::contains(part.range, key); };
    ranges.emplace_back(*std::ranges::find_if(parts_, holds)).range = {key, ""};
  }
  return read(std::move(ranges)).then([](Snapshot::Results&& results) -> Page {
    if (!results) return results.status();
    Items items;
    for (kv::OperationResult& each : results->results) {
      auto& found = std::get<kv::RangeResult>(each).items;
      if (found.empty()) break;  // the reply is full
      items.push_back(std::move(found.front()));
    }
    return items;
  });
}

}  // namespace etcd
