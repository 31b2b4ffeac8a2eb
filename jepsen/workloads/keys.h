// Chooses the keys of a workload. A fixed number is in use at a time. After some operations on a
// key, another one takes its place, so that most histories of single keys are short enough for a
// search. The first keys live longer, and get half of all calls. Loop thread.
#pragma once

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "jepsen/workload.h"

namespace jepsen {

class Keys {
 public:
  static constexpr std::size_t kLongLived = 2;  // how many keys live longer
  static constexpr std::uint32_t kForever = UINT32_MAX;

  /// Keys are numbers from `first` on, so that several workloads have different ones. In the store
  /// they are called "PREFIX/NUMBER". The first keys get `longer` times as many operations as the
  /// others.
  Keys(std::string prefix, std::int64_t first, const WorkloadOptions& options,
       std::uint32_t longer = kForever)
      : prefix_(std::move(prefix)),
        next_(first),
        limit_(options.operations_a_key),
        longer_limit_(longer == kForever ? kForever : longer * options.operations_a_key) {
    for (std::uint32_t i = 0; i < options.keys; ++i) in_use_.push_back({next_++, 0});
    used_ = next_ - first;
    first_ = first;
  }

  std::int64_t pick(base::Random& random) {
    // Half of all calls go to the keys that live long, so these are contended most.
    const std::size_t place =
        random.below(random.chance(2) ? std::min(kLongLived, in_use_.size()) : in_use_.size());
    Use& use = in_use_[place];
    if (++use.operations > (place < kLongLived ? longer_limit_ : limit_)) {
      use = {next_++, 1};
      ++used_;
    }
    return use.key;
  }
  /// Replaces every second key, and the others at the next call.
  void leave_half() {
    for (std::size_t place = turns_++ % 2; place < in_use_.size(); place += 2) {
      in_use_[place] = {next_++, 0};
      ++used_;
    }
  }
  /// All keys that were ever in use.
  std::vector<std::int64_t> all() const {
    std::vector<std::int64_t> keys;
    for (std::int64_t i = 0; i < used_; ++i) keys.push_back(first_ + i);
    return keys;
  }
  std::string name(std::int64_t key) const { return prefix_ + "/" + std::to_string(key); }
  /// The number of a key, from its name in the store. Nothing if it belongs to another workload.
  std::optional<std::int64_t> number(const std::string& name) const {
    if (!name.starts_with(prefix_ + "/")) return std::nullopt;
    std::int64_t key = 0;
    const char* const end = name.data() + name.size();
    const auto [at, error] = std::from_chars(name.data() + prefix_.size() + 1, end, key);
    return error == std::errc() && at == end ? std::optional(key) : std::nullopt;
  }

 private:
  struct Use {
    std::int64_t key = 0;
    std::uint32_t operations = 0;
  };
  const std::string prefix_;
  std::int64_t first_ = 0, next_;
  std::int64_t used_ = 0;
  std::size_t turns_ = 0;
  const std::uint32_t limit_, longer_limit_;
  std::vector<Use> in_use_;
};

/// The number that the store holds as a text; kAbsent if the text is no number.
inline std::int64_t number_of(const std::string& text) {
  std::int64_t number = 0;
  const auto [at, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && at == text.data() + text.size() ? number : -1;
}

/// The key and the new value of a register that an event changed. Nothing if the key belongs to
/// another workload.
inline std::optional<std::pair<Value, std::int64_t>> change_of(const Keys& keys,
                                                               const kv::Event& event) {
  const auto key = keys.number(event.item.key);
  if (!key) return std::nullopt;
  return std::pair{Value::of(*key), event.deleted ? -1 : number_of(event.item.value)};
}

/// The only item of a range result. Null if there is none.
inline const kv::KeyValue* item_of(const client::Outcome& outcome, std::size_t result) {
  const auto* range = result < outcome.result.results.size()
                          ? std::get_if<kv::RangeResult>(&outcome.result.results[result])
                          : nullptr;
  return range == nullptr || range->items.empty() ? nullptr : &range->items.front();
}

inline Value at_of(const std::vector<const kv::KeyValue*>& items) {
  Value at = Value::list();
  for (const auto* item : items)
    at.items.push_back(
        Value::of(item == nullptr ? 0 : static_cast<std::int64_t>(item->modify_revision.value)));
  return at;
}

inline kv::RangeOperation range_of(std::string key) {
  return kv::RangeOperation{{std::move(key), ""}};
}

inline client::Consistency consistency_of(bool stale) {
  return stale ? client::Consistency::kSerializable : client::Consistency::kLinearizable;
}

/// A read of one register.
inline Action read_of(const Keys& keys, std::int64_t key, bool stale) {
  Action action;
  action.f = "read";
  action.stale = stale;
  action.value = Value::list({Value::of(key), Value::nil()});
  action.call = [name = keys.name(key), stale](Store& store) {
    return store.read({.then = {range_of(name)}}, consistency_of(stale));
  };
  action.tell = [key](const client::Outcome& outcome, Event& end) {
    const kv::KeyValue* item = item_of(outcome, 0);
    const std::int64_t value = item == nullptr ? -1 : number_of(item->value);
    end.value = Value::list({Value::of(key), Value::of(value)});
    end.more.set("at", at_of({item}));
  };
  return action;
}
/// A write of one register.
inline Action write_of(const Keys& keys, std::int64_t key, std::int64_t value) {
  Action action;
  action.f = "write";
  action.value = Value::list({Value::of(key), Value::of(value)});
  action.call = [name = keys.name(key), value](Store& store) {
    return store.write({.then = {kv::PutOperation{name, std::to_string(value)}}});
  };
  action.tell = [](const client::Outcome&, Event&) {};
  return action;
}

}  // namespace jepsen
