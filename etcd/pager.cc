#include "etcd/pager.h"

#include <algorithm>
#include <utility>

namespace etcd {
namespace {

const std::string& above_all_keys() {
  static const std::string kAbove(kv::Limits().key_bytes + 1, '\xff');
  return kAbove;
}

/// With an `end` that compares as a key does.
kv::KeyRange bounded(kv::KeyRange range) {
  if (range.end.empty()) range.end = range.begin + '\0';
  if (range.end == kv::kToTheEnd) range.end = above_all_keys();
  return range;
}

/// The other way round.
kv::KeyRange unbounded(kv::KeyRange range) {
  if (range.end == above_all_keys()) range.end = kv::kToTheEnd;
  return range;
}

}  // namespace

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

std::vector<kv::RangeOperation> parts_between_writes(const kv::RangeOperation& range,
                                                     std::vector<kv::KeyRange> written,
                                                     base::Revision after) {
  const kv::KeyRange all = bounded(range.range);
  std::vector<kv::RangeOperation> parts;
  std::string from = all.begin;
  const auto add = [&](const std::string& until, base::Revision at) {
    const std::string end = std::min(until, all.end);
    if (end <= from) return;
    parts.emplace_back(range).range = unbounded({std::exchange(from, end), end});
    parts.back().revision = at;
  };
  const base::Revision before(after.value - 1);
  std::ranges::sort(written, {}, &kv::KeyRange::begin);
  for (const kv::KeyRange& each : written) {
    add(each.begin, before);
    add(bounded(each).end, after);
  }
  add(all.end, before);
  return parts;
}

}  // namespace etcd
