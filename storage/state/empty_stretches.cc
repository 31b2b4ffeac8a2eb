#include "storage/state/empty_stretches.h"

#include <iterator>
#include <utility>

namespace storage {
namespace {

/// What a stretch takes beside its keys: the node of the map, with two strings.
constexpr std::size_t kNodeBytes = 112;

/// Whether `key` lies before the end of a stretch.
bool is_before(std::string_view key, std::string_view end) {
  return end.empty() || key < end;
}

}  // namespace

const std::string* EmptyStretches::end_of(std::string_view key) const {
  const auto behind = stretches_.upper_bound(key);
  if (behind == stretches_.begin()) return nullptr;
  const std::string& end = std::prev(behind)->second;
  return is_before(key, end) ? &end : nullptr;
}

const std::string* EmptyStretches::next(std::string_view key) const {
  const auto behind = stretches_.upper_bound(key);
  return behind == stretches_.end() ? nullptr : &behind->first;
}

void EmptyStretches::insert(std::string begin, std::string end) {
  size_bytes_ += begin.size() + end.size() + kNodeBytes;
  stretches_.emplace(std::move(begin), std::move(end));
}

EmptyStretches::Stretches::iterator EmptyStretches::erase(Stretches::iterator stretch) {
  size_bytes_ -= stretch->first.size() + stretch->second.size() + kNodeBytes;
  return stretches_.erase(stretch);
}

void EmptyStretches::clear() {
  stretches_.clear();
  size_bytes_ = 0;
}

void EmptyStretches::add(std::string_view begin, std::string_view end) {
  if (!is_before(begin, end)) return;
  // To forget all is rare, and costs one walk over the removed rows.
  if (size_bytes_ >= most_bytes_) clear();
  std::string first(begin), last(end);
  auto at = stretches_.upper_bound(begin);
  if (at != stretches_.begin()) {
    const auto before = std::prev(at);
    if (before->second.empty() || begin <= before->second) {
      first = before->first;
      at = before;
    }
  }
  while (at != stretches_.end() && (last.empty() || at->first <= last)) {
    if (!last.empty() && (at->second.empty() || at->second > last)) last = at->second;
    at = erase(at);
  }
  insert(std::move(first), std::move(last));
}

void EmptyStretches::put(std::string_view key) {
  if (end_of(key) == nullptr) return;
  const auto stretch = std::prev(stretches_.upper_bound(key));
  std::string begin = stretch->first, end = stretch->second;
  erase(stretch);
  std::string behind(key);
  behind.push_back('\0');
  if (begin < key) insert(std::move(begin), std::string(key));
  if (is_before(behind, end) && size_bytes_ < most_bytes_)
    insert(std::move(behind), std::move(end));
}

}  // namespace storage
