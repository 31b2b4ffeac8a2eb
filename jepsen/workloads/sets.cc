#include "jepsen/workloads/sets.h"

namespace jepsen {
namespace {

// The set is read after about so many adds, or once it has grown by such a part. So all reads
// together have a fixed multiple of its elements.
constexpr std::uint64_t kAddsARead = 40, kPartARead = 32;

}  // namespace

Action GrowingSet::next(base::Random& random, Role role) {
  const bool stale = role == Role::kSticks && random.chance(2);
  if (std::uint64_t& due = stale ? next_stale_read_ : next_read_; added_ >= due) {
    const std::uint64_t adds = std::max(kAddsARead, added_ / kPartARead);
    due = added_ + random.between(adds / 2, adds * 3 / 2);
    return read(stale);
  }
  ++added_;
  Action action;
  action.f = "add";
  const std::int64_t element = values_.next();
  action.value = Value::of(element);
  action.call = [name = keys_.name(element)](Store& store) {
    return store.write({.then = {kv::PutOperation{name, ""}}});
  };
  action.tell = [](const client::Outcome&, Event&) {};
  return action;
}

Action GrowingSet::read(bool stale) const {
  Action action;
  action.f = "members";
  action.stale = stale;
  kv::RangeOperation range{{"set/", "set0"}};
  range.keys_only = true;
  action.call = [range, stale](Store& store) {
    kv::Transaction transaction;
    transaction.then.push_back(range);
    return store.read(std::move(transaction), consistency_of(stale));
  };
  action.tell = [this](const client::Outcome& outcome, Event& end) {
    end.value = Value::list();
    const auto& found = std::get<kv::RangeResult>(outcome.result.results.front());
    for (const auto& item : found.items)
      end.value.items.push_back(Value::of(keys_.number(item.key).value_or(-1)));
    if (!found.more) return;
    end.type = Type::kFail;
    end.error = "the set is too large for one answer";
  };
  return action;
}

std::vector<Action> GrowingSet::last_reads() {
  std::vector<Action> reads;
  reads.push_back(read(false));
  return reads;
}

std::optional<std::pair<Value, std::int64_t>> GrowingSet::change(const kv::Event& event) const {
  const auto element = keys_.number(event.item.key);
  if (!element) return std::nullopt;
  return std::pair{Value::word(""), *element};
}

}  // namespace jepsen
