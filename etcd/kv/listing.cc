#include "etcd/kv/listing.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <google/protobuf/io/coded_stream.h>

#include "etcd/backend/translate.h"

namespace etcd {
namespace {

constexpr std::size_t kPageBytes = 1 << 20;

std::size_t number_bytes(std::uint64_t number) {
  return number == 0 ? 0 : 1 + google::protobuf::io::CodedOutputStream::VarintSize64(number);
}
std::size_t text_bytes(std::size_t size) {
  return number_bytes(size) + size;
}
/// As an rpc::KeyValue.
std::size_t message_bytes(const kv::KeyValue& item, std::size_t value_bytes) {
  return text_bytes(item.key.size()) + text_bytes(value_bytes) +
         number_bytes(item.create_revision.value) + number_bytes(item.modify_revision.value) +
         number_bytes(item.version) + number_bytes(item.lease.value);
}

void append_number(int tag, std::uint64_t number, std::string& to) {
  if (number == 0) return;
  to += static_cast<char>(tag);
  for (; number >= 0x80; number >>= 7) to += static_cast<char>(number | 0x80);
  to += static_cast<char>(number);
}

std::size_t memory_bytes(const kv::KeyValue& item) {
  return sizeof item + item.key.size() + item.value.size();
}

}  // namespace

void encode_items(const Pager::Items& items, char tag, std::string& to) {
  using Field = rpc::KeyValue;
  constexpr int kTypeBits = 3, kWithLength = 2;
  std::size_t bytes = to.size();
  for (const kv::KeyValue& item : items)
    bytes += text_bytes(message_bytes(item, item.value.size()));
  to.reserve(bytes);
  for (const kv::KeyValue& item : items) {
    append_number(tag, message_bytes(item, item.value.size()), to);
    append_number(Field::kKeyFieldNumber << kTypeBits | kWithLength, item.key.size(), to);
    to += item.key;
    append_number(Field::kCreateRevisionFieldNumber << kTypeBits, item.create_revision.value, to);
    append_number(Field::kModRevisionFieldNumber << kTypeBits, item.modify_revision.value, to);
    append_number(Field::kVersionFieldNumber << kTypeBits, item.version, to);
    append_number(Field::kValueFieldNumber << kTypeBits | kWithLength, item.value.size(), to);
    to += item.value;
    append_number(Field::kLeaseFieldNumber << kTypeBits, item.lease.value, to);
  }
}

Listing::Listing(Backend& backend, rpc::RangeRequest request, Pager pager)
    : backend_(backend),
      request_(std::move(request)),
      limit_(request_.limit() > 0 ? unsigned_of(request_.limit()) : UINT64_MAX),
      read_limit_(needs_all(request_) || limit_ == UINT64_MAX ? UINT64_MAX : limit_ + 1),
      sorts_(!is_by_key(request_)),
      pager_(std::move(pager)),
      counted_(backend.state.memory) {}

kj::Promise<GrpcStatus> Listing::measure(std::optional<kv::RangeResult> first,
                                         std::size_t others_bytes) {
  others_bytes_ = others_bytes;
  if (first) {
    pager_.skip(*first);
    add(std::move(first->items), nullptr);
  }
  return measure_rest();
}

bool Listing::is_measured() const {
  return pager_.is_done() || visited_ >= read_limit_ || (!sorts_ && passed_ > limit_);
}

kj::Promise<GrpcStatus> Listing::measure_rest() {
  if (others_bytes_ + held_bytes_ > kMaxSortedBytes ||
      (held_bytes_ > kKeptBytes && backend_.state.memory.is_full())) {
    return GrpcStatus{kResourceExhausted,
                      "holdfast: this is too much to sort (256 MiB): set a limit, or do not sort"};
  }
  if (is_measured()) {
    if (sorts_) sort_and_cut(limit_);
    pager_.rewind();
    return GrpcStatus();
  }
  Snapshot::Sizes sizes;
  if (!holds_values_ && pager_.has_snapshot()) sizes = std::make_shared<std::vector<std::size_t>>();
  return pager_.next(read_limit_ == UINT64_MAX ? 0 : read_limit_ - visited_, sizes)
      .then([this, sizes](Pager::Page&& page) -> kj::Promise<GrpcStatus> {
        if (!page) return backend_.say(page.status());
        add(std::move(page).value(), sizes);
        return measure_rest();
      });
}

/// `sizes`: of the values, if the items lack them.
void Listing::add(Pager::Items items, const Snapshot::Sizes& sizes) {
  visited_ += items.size();
  for (std::size_t i = 0; i < items.size(); ++i) {
    kv::KeyValue& item = items[i];
    if (!passes(request_, item) || (++passed_ > limit_ && !sorts_)) continue;
    const std::size_t value_bytes = sizes != nullptr ? sizes->at(i) : item.value.size();
    const std::size_t bytes =
        text_bytes(message_bytes(item, request_.keys_only() ? 0 : value_bytes));
    ++size_;
    encoded_bytes_ += bytes;
    if (!holds_values_ && !sorts_) continue;
    if (!holds_values_) std::string().swap(item.value);
    held_bytes_ += memory_bytes(held_.emplace_back(std::move(item), bytes).item);
  }
  if (sorts_ && held_.size() / 2 > limit_) sort_and_cut(limit_);
  const bool needs_values = sorts_ && request_.sort_target() == rpc::RangeRequest::VALUE;
  const bool has_room =
      others_bytes_ + held_bytes_ <= kKeptBytes && !backend_.state.memory.is_short();
  if (holds_values_ && !has_room && !needs_values) drop_values();
  if (holds_values_ && expects_too_much()) {
    holds_values_ = false;
    pager_.mark();
  }
  counted_.set(held_bytes_);
}

/// Large values are cheap to measure. So only the first ones are kept on the chance that the range
/// ends soon, and the second pass goes on behind them.
bool Listing::expects_too_much() const {
  constexpr std::size_t kFirstBytes = 3 << 20;
  if (sorts_ || held_bytes_ < kFirstBytes || is_measured() || !pager_.has_snapshot()) return false;
  const std::size_t item_bytes = encoded_bytes_ / size_;
  return item_bytes >= kv::kLargeValueBytes && limit_ > kKeptBytes / item_bytes;
}

void Listing::sort_and_cut(std::uint64_t count) {
  std::ranges::stable_sort(
      held_, [this](const Held& a, const Held& b) { return precedes(request_, a.item, b.item); });
  for (; held_.size() > count; held_.pop_back(), --size_) {
    encoded_bytes_ -= held_.back().encoded_bytes;
    held_bytes_ -= memory_bytes(held_.back().item);
  }
}

void Listing::drop_values() {
  holds_values_ = false;
  if (!sorts_) held_ = {};
  held_bytes_ = 0;
  for (Held& each : held_) {
    std::string().swap(each.item.value);
    held_bytes_ += memory_bytes(each.item);
  }
}

kj::Promise<Pager::Page> Listing::next() {
  return next_items().then([this](Pager::Page&& page) { return sending(std::move(page)); });
}

kj::Promise<Pager::Page> Listing::next_items() {
  if (sent_ >= held_.size()) {
    if (pager_.is_done()) return Pager::Page(base::Status(base::Code::kInternal, "keys are gone"));
    return pager_.next(0);
  }
  Pager::Items items;
  std::vector<std::string> keys;
  const bool has_values = holds_values_ || !sorts_;
  if (has_values)
    items.reserve(std::min(held_.size() - sent_, size_ * kPageBytes / encoded_bytes_ + 1));
  for (std::size_t i = sent_, bytes = 0;
       i < held_.size() && bytes < kPageBytes && keys.size() < kv::Limits().operations; ++i) {
    bytes += held_[i].encoded_bytes;
    if (has_values) {
      items.push_back(std::move(held_[i].item));
    } else {
      keys.push_back(held_[i].item.key);
    }
  }
  return has_values ? kj::Promise<Pager::Page>(std::move(items)) : pager_.fetch(keys);
}

Pager::Page Listing::sending(Pager::Page page) {
  if (!page) return page;
  Pager::Items& items = page.value();
  std::erase_if(items, [this](const kv::KeyValue& item) { return !passes(request_, item); });
  items.resize(std::min<std::uint64_t>(items.size(), size_ - sent_));
  sent_ += items.size();
  if (request_.keys_only()) {
    for (kv::KeyValue& item : items) item.value.clear();
  }
  return page;
}

}  // namespace etcd
