#include "jepsen/workloads/transactions.h"

#include <algorithm>
#include <utility>

#include "jepsen/history/history.h"

namespace jepsen {
namespace {

constexpr char kLongCompare[] = "a write that compares a long range";
constexpr char kReadsCompacted[] = "a write that reads a compacted revision";
constexpr char kReadsFuture[] = "a write that reads a future revision";

}  // namespace

Transactions::Transactions(Values& values, const WorkloadOptions& options)
    : values_(values),
      keys_("txn", 100'000, options),
      cases_(options.cases),
      may_damage_(options.may_damage) {
  if (cases_ == nullptr) return;
  cases_->expect(kLongCompare);
  if (!may_damage_) return;
  cases_->expect(kReadsCompacted);
  cases_->expect(kReadsFuture);
}

std::vector<kv::Transaction> Transactions::preparations() const {
  constexpr std::size_t kKeys = 3000, kKeysATransaction = 100;
  std::vector<kv::Transaction> all(cases_ == nullptr ? 0 : kKeys / kKeysATransaction);
  for (std::size_t i = 0; i < all.size() * kKeysATransaction; ++i)
    all[i / kKeysATransaction].then.push_back(kv::PutOperation{"range/" + std::to_string(i), ""});
  return all;
}

kv::Transaction Transactions::draw_awkwardness(base::Random& random) const {
  constexpr std::uint64_t kNeverReached = std::uint64_t{1} << 62;
  kv::Transaction transaction;
  // It holds for each key, so it takes a member long and changes nothing.
  if (random.chance(5)) {
    transaction.compares.push_back({"range/", kv::CompareTarget::kModifyRevision,
                                    kv::CompareResult::kLess, kNeverReached, "", "range0"});
  } else if (may_damage_ && random.chance(20)) {
    kv::RangeOperation read = range_of("range/0");
    read.revision = base::Revision(random.chance(2) ? 1 : kNeverReached);
    transaction.then.push_back(read);
  }
  return transaction;
}

Action Transactions::next(base::Random& random, Role role) {
  const bool stale = role == Role::kSticks && random.chance(2);
  const bool writes = !stale && role != Role::kReads && random.below(10) < 7;
  std::vector<Part> parts;
  const std::uint64_t count = random.between(2, 4);
  while (parts.size() < count) {
    const std::int64_t key = keys_.pick(random);
    // A transaction may write each key only once, so no key is used twice.
    if (std::any_of(parts.begin(), parts.end(), [&](const Part& part) { return part.key == key; }))
      break;
    const bool write = writes && (parts.empty() || random.chance(2));
    parts.push_back({write, key, write ? values_.next() : 0});
  }
  const bool is_awkward = writes && cases_ != nullptr;
  return action_of(std::move(parts), stale,
                   is_awkward ? draw_awkwardness(random) : kv::Transaction());
}

Action Transactions::action_of(std::vector<Part> parts, bool stale,
                               kv::Transaction transaction) const {
  Action action;
  action.f = "txn";
  action.stale = stale;
  action.value = Value::list();
  const std::vector<kv::Operation> behind = std::exchange(transaction.then, {});
  for (const Part& part : parts) {
    action.value.items.push_back(
        Value::list({Value::word(part.writes ? "w" : "r"), Value::of(part.key),
                     part.writes ? Value::of(part.value) : Value::nil()}));
    if (part.writes)
      transaction.then.push_back(
          kv::PutOperation{keys_.name(part.key), std::to_string(part.value), false});
    else
      transaction.then.push_back(range_of(keys_.name(part.key)));
  }
  transaction.then.insert(transaction.then.end(), behind.begin(), behind.end());
  action.call = [transaction, stale, cases = cases_](Store& store) {
    if (!kv::writes(transaction)) return store.read(transaction, consistency_of(stale));
    return store.write(transaction)
        .then([cases, compares = !transaction.compares.empty()](client::Outcome outcome) {
          if (cases == nullptr) return outcome;
          const base::Code code = outcome.status.code();
          if (code == base::Code::kOk && compares) cases->meet(kLongCompare);
          if (code == base::Code::kCompacted) cases->meet(kReadsCompacted);
          if (code == base::Code::kFutureRevision) cases->meet(kReadsFuture);
          return outcome;
        });
  };
  action.tell = [parts](const client::Outcome& outcome, Event& end) {
    std::vector<const kv::KeyValue*> found;
    for (std::size_t i = 0; i < parts.size(); ++i) {
      if (parts[i].writes) continue;
      const kv::KeyValue* item = item_of(outcome, i);
      end.value.items[i].items[2] = Value::of(item == nullptr ? kAbsent : number_of(item->value));
      found.push_back(item);
    }
    if (!found.empty()) end.more.set("at", at_of(found));
  };
  return action;
}

std::vector<Action> Transactions::last_reads() {
  std::vector<Action> reads;
  for (const std::int64_t key : keys_.all()) reads.push_back(action_of({{false, key, 0}}, false));
  return reads;
}

std::optional<std::pair<Value, std::int64_t>> Transactions::change(const kv::Event& event) const {
  return change_of(keys_, event);
}

}  // namespace jepsen
