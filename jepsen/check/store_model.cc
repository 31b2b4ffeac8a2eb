#include "jepsen/check/store_model.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <unordered_map>
#include <utility>

#include "jepsen/check/written.h"

namespace jepsen {

using Kind = Micro::Kind;

namespace {

enum MutexField : std::uint8_t {
  kHeld,
  kToken,       // the last one
  kExpired,     // the time of the last expiry, before which no later call can have returned
  kUnanswered,  // the owner of the last call, if that had no answer; else -1
  kOwner,       // this and the next only while it is held
  kExpires,     // at the earliest
  kMutexFields,
};

bool is_of_mutex(const Micro& micro) {
  return micro.kind == Kind::kAcquire || micro.kind == Kind::kRelease;
}

bool is_of_register(const Micro& micro) {
  return !is_of_mutex(micro) && !micro.adds() && !micro.has_list();
}

/// The hash of a list or a set with one more element. That of an empty one is 0.
std::uint64_t with_element(std::uint64_t hash, std::int64_t element, bool is_set) {
  const auto value = static_cast<std::uint64_t>(element);
  return is_set ? hash + Hash::of(0, value).low : Hash::of(hash, value).low;
}

bool says_something(const History& history, const Operation& operation) {
  if (operation.end == End::kFail || operation.stale) return false;
  for (const Micro& micro : history.micros_of(operation)) {
    if (micro.writes() || micro.kind == Kind::kAcquire || micro.kind == Kind::kRelease) return true;
    if (operation.end == End::kOk && micro.reads() && micro.kind != Kind::kVersions) return true;
  }
  return false;
}

}  // namespace

/// Gives keys and values their cells, and makes the steps.
class StoreModel::Builder {
 public:
  explicit Builder(StoreModel& model) : model_(model) { cells(kCounts); }  // those of kNone

  void add(const Operation& operation, bool is_open) {
    Entry entry{&operation, static_cast<std::uint32_t>(model_.steps_.size()), 0, is_open};
    for (const Micro& micro : model_.history_.micros_of(operation)) {
      // If the end is unknown, so is what the operation has read.
      if (micro.kind == Kind::kUnread || micro.kind == Kind::kVersions ||
          (operation.end != End::kOk && micro.reads()))
        continue;
      model_.steps_.push_back(step_of(micro));
      ++entry.count;
    }
    model_.entries_.push_back(entry);
    count(entry, 1);
  }

  void finish(std::int64_t initial) {
    auto& numbers = model_.numbers_;
    for (Step& step : model_.steps_) step.is_register = keys_.at(step.micro->key).is_register;
    // From the back, since an unseen swap may be all that has looked for an earlier value.
    std::vector<Entry> kept;
    for (auto entry = model_.entries_.rbegin(); entry != model_.entries_.rend(); ++entry)
      entry->is_open && !model_.is_of_use(*entry) ? count(*entry, -1) : kept.push_back(*entry);
    model_.entries_.assign(kept.rbegin(), kept.rend());
    for (const auto& [number, key] : keys_) {
      if (!key.is_register) continue;
      const Cell first = value(number, initial);
      numbers[key.cell] = numbers[first + kWanted] > 0 ? first : kNone;
    }
    for (const auto& [written, cell] : values_) {
      const Key& key = keys_.at(written.key);
      model_.lacks_a_write_ |= key.is_register && numbers[cell + kNeeded] > 0 &&
                               numbers[cell + kWriters] == 0 && written.value != initial;
    }
    find_twins();
  }

 private:
  struct Key {
    Cell cell = kNone;
    bool is_register = true;
  };

  Cell cells(std::size_t count) {
    model_.numbers_.resize(model_.numbers_.size() + count);
    return static_cast<Cell>(model_.numbers_.size() - count);
  }
  Cell value(std::uint32_t key, std::int64_t number) {
    Cell& cell = values_[{key, number}];
    if (cell == kNone) cell = cells(kCounts);
    return cell;
  }
  Step step_of(const Micro& micro) {
    Key& key = keys_[micro.key];
    if (key.cell == kNone) {
      key.cell = cells(kMutexFields);
      model_.numbers_[key.cell + kToken] = INT64_MIN;
      model_.numbers_[key.cell + kUnanswered] = -1;
    }
    key.is_register = key.is_register && is_of_register(micro);
    Step step{.micro = &micro, .key = key.cell, .changes = micro.writes() || is_of_mutex(micro)};
    if (micro.has_list()) {
      for (const std::int64_t element : model_.history_.elements_of(micro))
        step.hash = with_element(step.hash, element, micro.kind == Kind::kMembers);
    } else if (micro.reads()) {
      step.found = value(micro.key, micro.value);
    } else if (micro.writes() && micro.kind != Kind::kAppend) {
      step.written = value(micro.key, micro.value);
      if (micro.kind == Kind::kCas) step.found = value(micro.key, micro.expected);
    }
    return step;
  }
  void count(const Entry& entry, std::int64_t by) {
    auto& numbers = model_.numbers_;
    for (const Step& step : model_.steps_of(entry)) {
      if (step.written != kNone && !step.micro->adds()) numbers[step.written + kWriters] += by;
      if (step.found == kNone) continue;
      numbers[step.found + kWanted] += by;
      if (!entry.is_open) numbers[step.found + kNeeded] += by;
    }
  }
  void find_twins() {
    std::map<std::pair<Cell, Cell>, Cell> last_done;
    for (Entry& entry : model_.entries_) {
      if (!entry.is_open || entry.count != 1) continue;
      const Step& step = model_.steps_[entry.first];
      if (!step.is_register) continue;
      entry.done = cells(1);
      entry.twin_done = std::exchange(last_done[{step.found, step.written}], entry.done);
    }
  }

  StoreModel& model_;
  std::unordered_map<std::uint32_t, Key> keys_;
  std::unordered_map<Written, Cell, HashOfWritten> values_;
};

StoreModel::StoreModel(const History& history, const std::vector<std::uint32_t>& operations,
                       std::int64_t initial, bool owners, std::uint32_t until)
    : history_(history), owners_(owners) {
  Builder builder(*this);
  for (const std::uint32_t i : operations) {
    const Operation& operation = history.operations[i];
    if (operation.invoked <= until)
      builder.add(operation, operation.returned == kOpen || operation.returned > until);
  }
  builder.finish(initial);
}

std::vector<Call> StoreModel::calls() const {
  std::vector<Call> calls;
  calls.reserve(entries_.size());
  for (const Entry& each : entries_)
    calls.push_back({each.operation->invoked, each.is_open ? kOpen : each.operation->returned});
  return calls;
}

void StoreModel::count(Cell cell, std::int64_t by) {
  changes_.emplace_back(cell, numbers_[cell]);
  numbers_[cell] += by;
}

void StoreModel::set(Cell cell, std::int64_t value) {
  if (numbers_[cell] == value) return;
  changes_.emplace_back(cell, numbers_[cell]);
  for (const std::int64_t each : {std::exchange(numbers_[cell], value), value})
    state_.toggle(Hash::of(cell, static_cast<std::uint64_t>(each)));
}

bool StoreModel::take_in_mutex(const Operation& operation, const Step& step) {
  constexpr std::int64_t kNoExpiry = INT64_MAX;
  const auto field = [&](MutexField which) { return numbers_[step.key + which]; };
  const bool is_held = field(kHeld) != 0, acquires = step.micro->kind == Kind::kAcquire;
  const std::int64_t owner = owners_ ? operation.process : 0;
  if (!acquires && (!is_held || field(kOwner) != owner)) return false;
  // A call without an answer may never have happened. So it is tried only where it can explain a
  // reply: otherwise the search would try each subset of them.
  const bool is_ok = operation.end == End::kOk;
  const std::int64_t unanswered = field(kUnanswered);
  if (is_held ? unanswered >= 0 && (acquires || !is_ok) : unanswered == owner && !is_ok)
    return false;
  set(step.key + kUnanswered, is_ok ? -1 : owner);
  if (acquires && is_held) set(step.key + kExpired, std::max(field(kExpired), field(kExpires)));
  const bool is_timed = is_ok && operation.returned_ns != 0;
  if (field(kExpired) == kNoExpiry ||
      (is_timed && std::cmp_less(operation.returned_ns, field(kExpired))))
    return false;
  if (const auto token = history_.tokens.find(operation.first);
      acquires && token != history_.tokens.end()) {
    if (field(kToken) >= token->second) return false;
    set(step.key + kToken, token->second);
  }
  const std::uint64_t expires_ns = acquires ? history_.earliest_expiry_ns(operation) : 0;
  set(step.key + kHeld, acquires ? 1 : 0);
  set(step.key + kOwner, acquires ? owner : 0);
  set(step.key + kExpires,
      static_cast<std::int64_t>(std::min<std::uint64_t>(expires_ns, kNoExpiry)));
  return true;
}

bool StoreModel::take_in_register(const Entry& entry, const Step& step) {
  const Micro& micro = *step.micro;
  if (micro.kind == Kind::kMiss && micro.value == micro.expected) return false;
  if (step.found != kNone && numbers_[step.key] != step.found) return false;
  if (!step.is_register) {
    if (step.written != kNone) set(step.key, step.written);
    return true;
  }
  auto value = static_cast<Cell>(numbers_[step.key]);
  if (step.found != kNone) {
    count(value + kWanted, -1);
    if (!entry.is_open) count(value + kNeeded, -1);
  }
  if (step.written != kNone) {
    if (numbers_[value + kNeeded] > 0 && numbers_[value + kWriters] == 0) return false;
    value = step.written;
    count(value + kWriters, -1);
  }
  set(step.key, numbers_[value + kWanted] > 0 ? value : kNone);
  return true;
}

bool StoreModel::take(const Entry& entry, const Step& step) {
  const Micro& micro = *step.micro;
  if (is_of_mutex(micro)) return take_in_mutex(*entry.operation, step);
  if (is_of_register(micro)) return take_in_register(entry, step);
  const auto hash = static_cast<std::uint64_t>(numbers_[step.key]);
  if (micro.has_list()) return hash == step.hash;
  const bool is_set = micro.kind == Kind::kAdd;
  if (is_set && numbers_[step.written + kIsElement] != 0) return true;
  if (is_set) count(step.written + kIsElement, 1);
  set(step.key, static_cast<std::int64_t>(with_element(hash, micro.value, is_set)));
  return true;
}

/// Whether the call changes something that a later one may see.
bool StoreModel::is_of_use(const Entry& entry) const {
  return std::ranges::any_of(steps_of(entry), [this](const Step& step) {
    return step.changes && (!step.is_register || numbers_[step.written + kWanted] > 0);
  });
}

bool StoreModel::apply(std::size_t call) {
  const Entry& entry = entries_[call];
  if (entry.twin_done != kNone && numbers_[entry.twin_done] == 0) return false;
  if (entry.is_open && !is_of_use(entry)) return false;
  frames_.push_back({changes_.size(), state_});
  if (entry.done != kNone) count(entry.done, 1);
  if (std::ranges::all_of(steps_of(entry), [&](const Step& step) { return take(entry, step); }))
    return true;
  undo();
  return false;
}

void StoreModel::undo() {
  for (; changes_.size() > frames_.back().changes; changes_.pop_back())
    numbers_[changes_.back().first] = changes_.back().second;
  state_ = frames_.back().state;
  frames_.pop_back();
}

bool StoreModel::conflict(std::size_t one, std::size_t other) const {
  for (const Step& a : steps_of(entries_[one])) {
    for (const Step& b : steps_of(entries_[other]))
      if (a.key == b.key && (a.changes || b.changes)) return true;
  }
  return false;
}

bool only_reads(const History& history, const Operation& operation) {
  const auto micros = history.micros_of(operation);
  return std::none_of(micros.begin(), micros.end(), [](const Micro& micro) {
    return micro.writes() || micro.kind == Kind::kAcquire || micro.kind == Kind::kRelease;
  });
}

bool StoreModel::only_reads(std::size_t call) const {
  return std::ranges::none_of(steps_of(entries_[call]), &Step::changes);
}

std::vector<std::vector<std::uint32_t>> independent_parts(const History& history) {
  std::vector<std::uint32_t> root(history.keys.size());
  std::iota(root.begin(), root.end(), 0u);
  const auto find = [&](std::uint32_t key) {
    while (root[key] != key) key = root[key] = root[root[key]];
    return key;
  };
  for (const Operation& operation : history.operations) {
    if (!says_something(history, operation)) continue;
    const auto micros = history.micros_of(operation);
    for (const Micro& micro : micros) root[find(micro.key)] = find(micros.front().key);
  }
  std::vector<std::vector<std::uint32_t>> of_root(root.size());
  for (std::uint32_t i = 0; i < history.size(); ++i) {
    const Operation& operation = history.operations[i];
    if (says_something(history, operation))
      of_root[find(history.micros_of(operation).front().key)].push_back(i);
  }
  std::erase_if(of_root, [](const auto& part) { return part.empty(); });
  return of_root;
}

}  // namespace jepsen
