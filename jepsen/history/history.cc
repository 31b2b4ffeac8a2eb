#include "jepsen/history/history.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <utility>

#include "base/excerpt.h"
#include "base/text.h"
#include "jepsen/history/notes.h"

namespace jepsen {
namespace {

using base::Code;
using base::Status;
using Kind = Micro::Kind;

constexpr std::int64_t kFirstPlainInteger = INT64_MIN + (std::int64_t{1} << 40);

bool is_one_of(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::find(words, word) != words.end();
}

/// Whether the end of a call tells of what its beginning asked for. The store may choose the value
/// of a write that began without one.
bool answers(const Micro& asked, const Micro& told) {
  if (asked.key != told.key || asked.writes() != told.writes()) return false;
  if (!asked.writes()) return true;
  if (asked.kind != told.kind || asked.expected != told.expected) return false;
  return asked.value == told.value || (asked.kind == Kind::kWrite && asked.value == kAbsent);
}

/// What a key is used as. One bit for each.
enum Use : std::uint8_t { kAsRegister = 1, kAsList = 2, kAsSet = 4, kAsLock = 8 };

/// 0: this does not tell. A list that was read may be the value of a register.
std::uint8_t use_of(const Operation& operation, const Micro& micro) {
  switch (micro.kind) {
    case Kind::kRead:
      return operation.end == End::kOk ? kAsRegister : 0;
    case Kind::kWrite:
    case Kind::kCas:
    case Kind::kMiss:
      return kAsRegister;
    case Kind::kAppend:
      return kAsList;
    case Kind::kAdd:
    case Kind::kMembers:
      return kAsSet;
    case Kind::kAcquire:
    case Kind::kRelease:
      return kAsLock;
    case Kind::kUnread:
    case Kind::kList:
    case Kind::kVersions:
      break;
  }
  return 0;
}

/// etcd's JSON gateway gives revisions as strings, and some languages have only doubles.
Value as_integer(const Value& value) {
  if (value.kind == Value::Kind::kText) return Value::of_digits(value.text);
  const bool is_whole = value.kind == Value::Kind::kReal && std::abs(value.real) < 0x1p53 &&
                        std::trunc(value.real) == value.real;
  return is_whole ? Value::of(static_cast<std::int64_t>(value.real)) : value;
}

/// Keeps a few names as examples.
void remember(std::set<std::string>& names, const std::string& name) {
  constexpr std::size_t kExamples = 8;
  if (names.size() < kExamples) names.insert(name);
}

std::string excerpts_of(const std::set<std::string>& names) {
  return base::with_commas(names, [](const std::string& name) { return base::excerpt(name); });
}

}  // namespace

bool is_operation(const std::string& f) {
  return is_one_of(
      f, {"read", "write", "cas", "txn", "add", "members", "versions", "acquire", "release"});
}

std::int64_t ValueNumbers::number_of(const Value& value) {
  return value.is_nil() ? kAbsent : number_of_element(value);
}

std::int64_t ValueNumbers::number_of_element(const Value& value) {
  if (value.is_int() && value.number >= kFirstPlainInteger) return value.number;
  return number_of_spelling(spelling(value));
}

std::int64_t ValueNumbers::number_of_list(std::span<const std::int64_t> elements) {
  std::string text;
  for (const std::int64_t element : elements)
    text += (text.empty() ? "" : " ") + spelling_of(element);
  return number_of_spelling("[" + text + "]");
}

std::int64_t ValueNumbers::number_of_spelling(std::string text) {
  const auto [found, added] = numbers_.try_emplace(text, INT64_MIN + std::ssize(spellings_));
  if (added) spellings_.push_back(std::move(text));
  return found->second;
}

std::string ValueNumbers::spelling_of(std::int64_t number) const {
  if (number >= INT64_MIN + std::ssize(spellings_)) return std::to_string(number);
  return spellings_[static_cast<std::size_t>(number - INT64_MIN)];
}

std::string ValueNumbers::name(std::int64_t number) const {
  return number == kAbsent ? "nothing" : base::excerpt(spelling_of(number));
}

std::string History::process_name(std::uint32_t process) const {
  return process < kFirstNamedProcess ? std::to_string(process)
                                      : processes[process - kFirstNamedProcess];
}

std::uint64_t History::earliest_expiry_ns(const Operation& acquire) const {
  const auto ttl_ms = static_cast<std::uint64_t>(micros[acquire.first].expected);
  return ttl_ms == 0 ? UINT64_MAX : acquire.invoked_ns + ttl_ms * kNsPerMs;
}

bool Micro::reads() const {
  return kind == Kind::kRead || kind == Kind::kMiss || kind == Kind::kList ||
         kind == Kind::kMembers || kind == Kind::kVersions;
}
bool Micro::writes() const {
  return kind == Kind::kWrite || kind == Kind::kCas || kind == Kind::kAppend || kind == Kind::kAdd;
}
bool Micro::has_list() const {
  return kind == Kind::kList || kind == Kind::kMembers || kind == Kind::kVersions;
}

std::uint32_t HistoryBuilder::key(const Value& name) {
  constexpr std::int64_t kSmall = 1 << 20;
  const bool small = name.is_int() && name.number >= 0 && name.number < kSmall;
  const auto place = static_cast<std::size_t>(small ? name.number : 0);
  if (small && place < int_keys_.size() && int_keys_[place] != kOpen) return int_keys_[place];
  const auto [found, added] =
      keys_.emplace(spelling(name), static_cast<std::uint32_t>(keys_.size()));
  if (added) history_.keys.push_back(name.is_name() ? name.text : found->first);
  if (small) {
    if (int_keys_.size() <= place) int_keys_.resize(place + 1, kOpen);
    int_keys_[place] = found->second;
  }
  return found->second;
}

std::uint8_t HistoryBuilder::node(const std::string& name) {
  auto& nodes = history_.nodes;
  const auto found = std::find(nodes.begin(), nodes.end(), name);
  if (found != nodes.end()) return static_cast<std::uint8_t>(found - nodes.begin());
  if (nodes.size() > 250) return 0;
  nodes.push_back(name);
  return static_cast<std::uint8_t>(nodes.size() - 1);
}

Micro& HistoryBuilder::micro(Kind kind, std::uint32_t key, std::int64_t value) {
  Micro& micro = history_.micros.emplace_back();
  micro.kind = kind, micro.key = key, micro.value = value;
  if (micro.has_list()) micro.list = {0, 0};
  return micro;
}

Status HistoryBuilder::wrong(const Event& event, const std::string& what) const {
  const std::string who =
      event.actor.empty() ? std::to_string(event.process) : base::excerpt(event.actor);
  return {Code::kCorrupt, "process " + who + ", " + name_of(event.type) + " " +
                              base::excerpt(event.f) + ": " + what};
}

Status HistoryBuilder::list(const Event& event, Micro& micro, const Value& value) {
  const bool tagged = !value.text.empty() && value.text != "#";
  if (event.type == Type::kOk && !value.is_nil() && (!value.is_list() || tagged))
    return wrong(event, base::excerpt(spelling(value)) + " is no list of elements");
  micro.list = {static_cast<std::uint32_t>(history_.elements.size()),
                static_cast<std::uint32_t>(value.items.size())};
  for (const Value& item : value.items)
    history_.elements.push_back(history_.values.number_of_element(item));
  return Status::ok();
}

/// A process that has a name may be a client, too. What it does tells.
bool HistoryBuilder::is_call(const Event& event) const {
  if (event.of_client() || processes_.contains(event.actor)) return true;
  if (event.actor == "nemesis") return event.type != Type::kInfo && is_operation(event.f);
  return event.type != Type::kInfo || is_operation(event.f);
}

void HistoryBuilder::look_at_order(const Event& event) {
  if (event.index >= 0) {
    // A file that is not ours may count from 1.
    const bool follows = event.index - 1 == index_ || (history_.events == 0 && event.index == 1);
    if (!follows && gap_.empty())
      gap_ = "the index " + std::to_string(event.index) +
             (index_ < 0 ? " is the first" : " follows " + std::to_string(index_));
    index_ = event.index;
  }
  if (!event.of_client() || event.time_ns == 0) return;
  history_.times_go_back = history_.times_go_back || event.time_ns < called_ns_;
  called_ns_ = std::max(called_ns_, event.time_ns);
}

/// Times with a point or in quotes say in which order the calls were made, as integers do. Their
/// unit is not known, so no lease is measured by them.
void HistoryBuilder::read_loose_time(Event& event) {
  if (event.has_time && layout_.time_factor == 1) return;
  const Value* const time = event.more.find("time");
  const auto number =
      event.has_time ? std::optional<long double>(event.time_ns) : loose_time_of(event);
  if (number) {
    event.time_ns = static_cast<std::uint64_t>(std::min(*number * layout_.time_factor, 0x1p63L));
    event.has_time = false;
    Value rest = Value::map();
    for (std::size_t i = 0; i + 1 < event.more.items.size(); i += 2)
      if (event.more.items[i].text != "time")
        rest.set(event.more.items[i].text, event.more.items[i + 1]);
    event.more = std::move(rest);
  } else if (time != nullptr && time->is_name() && is_call(event)) {
    // Dates in the form of ISO 8601 are in order as texts, but a Z would come after a fraction.
    const std::string text = time->text.substr(0, time->text.find('Z'));
    if (text < std::exchange(time_text_, text) && history_.doubts.empty())
      history_.doubts.push_back(
          "the time of event " + std::to_string(history_.events) +
          " seems to go back. Sort the file by time, or give times as numbers");
  }
}

Status HistoryBuilder::add(Event event) {
  read_loose_time(event);
  history_.end_ns = std::max(history_.end_ns, event.time_ns);
  if (history_.events == kOpen - 1) return {Code::kTooLarge, "too many events"};
  if (event.process >= kFirstNamedProcess)
    event.actor = std::to_string(std::exchange(event.process, -1));
  if (!event.of_client() && is_call(event)) {
    const auto [found, added] =
        processes_.emplace(event.actor, kFirstNamedProcess + std::ssize(processes_));
    if (added) history_.processes.push_back(event.actor);
    event.process = found->second;
  }
  look_at_order(event);
  Status status;
  if (!event.of_client())
    status = note(std::move(event));
  else if (event.type == Type::kInvoke)
    status = begin(event);
  else
    status = end(event);
  ++history_.events;
  return status;
}

Status HistoryBuilder::note(Event event) {
  if (!is_known_note(event)) remember(other_notes_, event.actor + " " + event.f);
  if (const std::string flaw = flaw_of_note(event); !flaw.empty() && history_.doubts.empty())
    history_.doubts.push_back("event " + std::to_string(history_.events) +
                              " is not understood: " + wrong(event, flaw).detail());
  if (event.f == "run" && event.value.is_map()) {
    for (std::size_t i = 0; i + 1 < event.value.items.size(); i += 2) {
      const Value& of = event.value.items[i + 1];
      history_.about[event.value.items[i].text] = of.is_int() ? std::to_string(of.number) : of.text;
    }
  }
  if (event.f == "resolve") {
    const Value* of = event.value.find("invoke");
    const Value* applied = event.value.find("applied");
    if (of == nullptr || applied == nullptr) return wrong(event, "names no write");
    history_.resolutions.push_back(
        {static_cast<std::uint32_t>(of->number), applied->number != 0, event.revision});
  }
  history_.ended = history_.ended || (event.actor == "harness" && event.f == "end");
  if (event.actor == "harness" && event.f == "last-reads") history_.calm_from = history_.events;
  event.index = history_.events;
  history_.notes.push_back(std::move(event));
  return Status::ok();
}

Status HistoryBuilder::begin(Event& event) {
  if (pending_.contains(event.process)) return wrong(event, "its last operation has not ended");
  Operation operation;
  operation.invoked = history_.events;
  operation.process = static_cast<std::uint32_t>(event.process);
  operation.invoked_ns = event.time_ns;
  const Value* const name = event.more.find("key");
  Pending pending{static_cast<std::uint32_t>(history_.operations.size()), event.f,
                  layout_.set && event.f == "read" && !event.value.is_pair(),
                  name == nullptr ? Value::nil() : *name};
  ++history_.tallies[event.f].invoked;
  if (pending.reads_set) event.f = "members";
  if (!event.has_value && event.f == "add") return wrong(event, "it has no field `value`");
  const Status status = read_value(event, operation);
  if (!status.is_ok()) return status;
  pending.token = read_fields(event, operation);
  pending_[event.process] = std::move(pending);
  history_.operations.push_back(operation);
  return Status::ok();
}

Status HistoryBuilder::end(Event& event) {
  const auto found = pending_.find(event.process);
  if (found == pending_.end()) return wrong(event, "it did not begin");
  if (found->second.f != event.f) return wrong(event, "it began as " + found->second.f);
  Operation& operation = history_.operations[found->second.operation];
  Tally& tally = history_.tallies[event.f];
  tally.ok += event.type == Type::kOk ? 1 : 0;
  tally.fail += event.type == Type::kFail ? 1 : 0;
  if (tally.error.empty()) tally.error = event.error;
  if (found->second.reads_set) event.f = "members";
  if (!found->second.key.is_nil() && event.more.find("key") == nullptr) {
    if (!event.more.is_map()) event.more = Value::map();
    event.more.set("key", std::move(found->second.key));
  }
  std::optional<std::int64_t> token = found->second.token;
  pending_.erase(found);
  operation.revision = event.revision;
  operation.term = static_cast<std::uint32_t>(event.term);
  operation.node = node(event.node);
  operation.returned_ns = event.time_ns;
  if (event.type == Type::kInfo) return Status::ok();
  operation.returned = history_.events;
  operation.end = event.type == Type::kOk ? End::kOk : End::kFail;
  const Value* observed = event.more.find("observed");
  if (event.type == Type::kFail && observed == nullptr) return Status::ok();
  Status status = read_end(event, operation);
  if (!status.is_ok()) return status;
  if (const auto told = read_fields(event, operation)) token = told;
  if (event.type == Type::kOk) {
    doubt_refusal(event, operation);
    if (token && operation.count > 0) history_.tokens[operation.first] = *token;
    return status;
  }
  // A compare that failed still shows which value the key had.
  if (event.f != "cas") return wrong(event, "only a cas can have observed something");
  Micro& micro = history_.micros[operation.first];
  micro.kind = Kind::kMiss;
  micro.value = register_value(*observed);
  operation.end = End::kOk;
  return Status::ok();
}

/// Such a call may have failed, so its keys can prove nothing.
void HistoryBuilder::doubt_refusal(const Event& event, const Operation& operation) {
  const std::string field = field_that_says_no(event);
  if (field.empty()) return;
  for (const Micro& micro : history_.micros_of(operation)) history_.doubted_keys.insert(micro.key);
  if (refusal_.empty())
    refusal_ = "event " + std::to_string(history_.events) + " ends a call of " + event.f +
               " with `ok`, but its `" + base::excerpt(field) +
               "` is false. Record a call that did nothing as `fail`, or leave that field out";
}

Status HistoryBuilder::read_end(const Event& event, Operation& operation) {
  const auto asked = history_.micros_of(operation);
  const bool repeats = event.f == "write" || event.f == "cas" || event.f == "add";
  const bool lock = event.f == "acquire" || event.f == "release";
  const bool deletes = event.f == "write" && asked.front().value == kAbsent;
  if (!event.has_value && !lock && (!repeats || deletes))
    return wrong(event, "it has no field `value`");
  if (lock || (repeats && event.value.is_nil())) return Status::ok();
  asked_.assign(asked.begin(), asked.end());
  // The end says more than the beginning did, so it replaces what was stored. Mostly nothing was
  // added in the meantime, and the same place can be used again.
  if (operation.first + operation.count == history_.micros.size() &&
      (operation.count == 0 || !history_.micros.back().has_list()))
    history_.micros.resize(operation.first);
  const Status status = read_value(event, operation);
  if (!status.is_ok()) return status;
  if (!std::ranges::equal(asked_, history_.micros_of(operation), answers))
    return wrong(event, "it began with other keys, or with other values to write");
  return Status::ok();
}

Status HistoryBuilder::read_value(const Event& event, Operation& operation) {
  operation.first = static_cast<std::uint32_t>(history_.micros.size());
  operation.count = 0;
  const Status status = event.f == "txn" ? read_transaction(event, event.value) : read_one(event);
  if (!status.is_ok()) return status;
  const std::size_t count = history_.micros.size() - operation.first;
  if (count > UINT16_MAX) return wrong(event, "it has too many parts");
  operation.count = static_cast<std::uint16_t>(count);
  read_at(event, operation);
  if (operation.stale && !std::ranges::all_of(history_.micros_of(operation), [](const Micro& part) {
        return part.reads() || part.kind == Kind::kUnread;
      }))
    return wrong(event, "only a read can be stale");
  return Status::ok();
}

/// Reads `ttl_ms`, notes the fields that nobody reads, and returns the fencing token.
std::optional<std::int64_t> HistoryBuilder::read_fields(const Event& event,
                                                        const Operation& operation) {
  if (event.f == "acquire" && !event.has_time) history_.has_untimed_acquire = true;
  std::optional<std::int64_t> token;
  for (std::size_t i = 0; i + 1 < event.more.items.size(); i += 2) {
    const std::string& field = event.more.items[i].text;
    if (is_one_of(field, {"at", "stale", "observed", "first", "version", "repeated", "key"}))
      continue;
    const Value value = as_integer(event.more.items[i + 1]);
    if (field == "token" && (value.is_int() || value.is_nil())) {
      if (value.is_int()) token = value.number;
    } else if (field == "ttl_ms" && event.f == "acquire" && value.is_int() && value.number > 0) {
      history_.micros[operation.first].expected = std::min<std::int64_t>(value.number, UINT32_MAX);
    } else {
      remember(other_fields_, field);
    }
  }
  return token;
}

/// Reads the field `at`. For each read of the operation, it has the revision at which the value was
/// written.
void HistoryBuilder::read_at(const Event& event, Operation& operation) {
  const Value* const stale = event.more.find("stale");
  operation.stale =
      operation.stale || (stale != nullptr && !stale->is_name() && stale->number != 0);
  const Value* at = event.more.find("at");
  if (at == nullptr) return;
  std::size_t i = 0;
  for (std::uint32_t m = operation.first; m < operation.first + operation.count; ++m) {
    const bool read = history_.micros[m].reads() || history_.micros[m].kind == Kind::kCas;
    if (read && i < at->items.size())
      history_.micros[m].modified = static_cast<std::uint64_t>(at->items[i++].number);
  }
}

Status HistoryBuilder::read_transaction(const Event& event, const Value& value) {
  if (!value.is_list()) return wrong(event, "a transaction is a list");
  if (event.more.find("key") != nullptr)
    return wrong(event, "a transaction names its keys in its parts, and not in a field `key`");
  for (const Value& each : value.items) {
    if (!each.is_list() || each.items.size() != 3)
      return wrong(event, "a part of a transaction is [op key value]");
    const std::string& op = each.items[0].text;
    const Value& of = each.items[2];
    const std::uint32_t k = key(each.items[1]);
    if (op == "r" || op == "read") {
      if (of.is_sequence()) {
        const Status status = list(event, micro(Kind::kList, k, kAbsent), of);
        if (!status.is_ok()) return status;
      } else if (of.is_nil() && event.type == Type::kOk) {
        micro(Kind::kUnread, k, kAbsent);
      } else {
        micro(Kind::kRead, k, register_value(of));
      }
    } else if (op == "w" || op == "write") {
      micro(Kind::kWrite, k, register_value(of));
    } else if (op == "append") {
      micro(Kind::kAppend, k, history_.values.number_of_element(of));
    } else {
      return wrong(event, "\"" + op + "\" is none of r, w and append");
    }
  }
  return Status::ok();
}

void HistoryBuilder::read_lock(const Event& event, const Value& name) {
  // Programs put the name of the lock there, or its owner, or a token.
  if (!layout_.said && !event.value.is_nil()) remember(lock_values_, spelling(event.value));
  const bool named = layout_.said && layout_.keyed == true && !event.value.is_nil();
  const Value& lock = !named ? name : event.value.is_pair() ? event.value.items[0] : event.value;
  micro(event.f == "acquire" ? Kind::kAcquire : Kind::kRelease, key(lock), 0);
}

Status HistoryBuilder::refuse_keyed_collection(const Event& event) const {
  return wrong(event,
               "the values of add seem to be [key value], and counters or sets with keys cannot be "
               "checked. A history can have only one set; make a file for each key");
}

/// `add [7 1]` adds a pair to the one set, or 1 to a counter or set with the key 7. Only other
/// calls tell: they name that key.
Status HistoryBuilder::read_collection(const Event& event, const Value& name) {
  const std::uint32_t k = key(name);
  const bool adds = event.f == "add", paired = event.value.is_pair();
  if (set_key_.value_or(k) != k || (layout_.said && layout_.keyed == true && adds && paired))
    return wrong(event, "a history can have only one set; make a file for each key");
  set_key_ = k;
  adds_single_ = adds_single_ || (adds && !paired);
  reads_set_ = reads_set_ || !adds;
  if (paired) {
    const std::string first = spelling(event.value.items[0]);
    const auto known = keys_.find(first);
    (adds ? firsts_added_ : firsts_read_).insert(first);
    const bool is_read =
        !adds_single_ && firsts_added_.contains(first) && firsts_read_.contains(first);
    if (is_read || (adds && known != keys_.end() && known->second != k))
      return refuse_keyed_collection(event);
  }
  if (event.f == "members") return list(event, micro(Kind::kMembers, k, kAbsent), event.value);
  micro(Kind::kAdd, k, history_.values.number_of_element(event.value));
  return Status::ok();
}

Status HistoryBuilder::read_one(const Event& event) {
  static const Value kNoKey = Value::word("");
  const std::string& f = event.f;
  const Value* const field = event.more.find("key");
  const Value& name = field == nullptr ? kNoKey : *field;
  if (f == "acquire" || f == "release") {
    read_lock(event, name);
    return Status::ok();
  }
  if (f == "add" || f == "members") return read_collection(event, name);
  if (!is_operation(f))
    return wrong(event,
                 "it is not known what it does; f is one of read, write, cas, get, put, delete, "
                 "txn, add, members, versions, acquire and release");
  if (f == "cas" && event.value.is_list() && event.value.items.size() == 3)
    return wrong(event, "the value of a cas is [old new], or with a key [key [old new]]");
  const bool paired = has_key(f, event.value);
  const bool keyed = f == "versions" ? paired : layout_.keyed.value_or(paired);
  if (keyed && !paired)
    return wrong(event,
                 "its value is not [key value], as in other calls. If pairs are the values "
                 "of one register, give --keys no");
  if (keyed && !firsts_added_.empty() && firsts_added_.contains(spelling(event.value.items[0])))
    return refuse_keyed_collection(event);
  const std::uint32_t k = key(keyed ? event.value.items[0] : name);
  const Value& of = keyed ? event.value.items[1] : event.value;
  if (f == "versions") {
    const Value* const first = event.more.find("first");
    const std::int64_t missing =
        first == nullptr ? 0 : std::max<std::int64_t>(first->number, 1) - 1;
    return list(event, micro(Kind::kVersions, k, missing), of);
  }
  if (f == "read") {
    const bool anything = of.is_nil() && event.type == Type::kOk;
    micro(anything ? Kind::kUnread : Kind::kRead, k, register_value(of));
  } else if (f == "write") {
    micro(Kind::kWrite, k, register_value(of));
  } else if (of.is_pair()) {
    micro(Kind::kCas, k, register_value(of.items[1])).expected = register_value(of.items[0]);
  } else {
    return wrong(event, "the value of a cas is [old new]");
  }
  return Status::ok();
}

/// What a read returned depends on what others do to its key. Of a list, nil is the empty list. Of
/// a register, a list is a value like any other.
void HistoryBuilder::settle_keys() {
  std::vector<std::uint8_t> uses(history_.keys.size());
  for (const Operation& operation : history_.operations)
    for (const Micro& micro : history_.micros_of(operation))
      uses[micro.key] |= use_of(operation, micro);
  for (std::uint32_t k = 0; k < uses.size(); ++k)
    if (std::popcount(uses[k]) > 1 || (uses[k] == kAsLock && lock_values_.size() > 1))
      history_.doubted_keys.insert(k);
  if (!firsts_added_.empty() && !reads_set_ && uses.size() > 1) {
    for (std::uint32_t k = 0; k < uses.size(); ++k) history_.doubted_keys.insert(k);
    history_.doubts.emplace_back(
        "pairs are added, and only keys are read: counters or sets with keys cannot be checked");
  }
  const auto mixed =
      std::ranges::find_if(uses, [](std::uint8_t use) { return std::popcount(use) > 1; });
  if (mixed != uses.end()) {
    const std::string& name = history_.keys[static_cast<std::size_t>(mixed - uses.begin())];
    history_.doubts.push_back((name.empty() ? "the one object" : "the key " + name) +
                              " is used as more than one of register, list, set and lock");
  }
  for (const Operation& operation : history_.operations)
    for (const Micro& micro : history_.micros_of(operation))
      if (micro.kind == Kind::kList && uses[micro.key] == 0) uses[micro.key] = kAsList;
  // Among lists alone, a key that was only read as nil is an empty one.
  if (std::ranges::count(uses, kAsList) > 0 && std::ranges::count(uses, kAsRegister) == 0)
    std::ranges::replace(uses, 0, kAsList);
  for (const Operation& operation : history_.operations) {
    if (operation.end != End::kOk) continue;
    for (std::uint32_t m = operation.first; m < operation.first + operation.count; ++m) {
      Micro& micro = history_.micros[m];
      if (micro.kind == Kind::kList && uses[micro.key] == kAsRegister) {
        micro.value = history_.values.number_of_list(history_.elements_of(micro));
        micro.kind = Kind::kRead;
      } else if (micro.kind == Kind::kUnread && uses[micro.key] == kAsList) {
        micro.kind = Kind::kList, micro.list = {0, 0};
      } else if (micro.kind == Kind::kUnread) {
        history_.nil_reads.push_back(m);
      }
    }
  }
}

std::int64_t HistoryBuilder::register_value(const Value& value) {
  const bool is_foreign = history_.about.empty() || history_.about.contains("command");
  return is_foreign && value.is_int() && value.number == kAbsent ? history_.values.minus_one()
                                                                 : history_.values.number_of(value);
}

/// The exports of a run have -1 for no value. Other programs may mean the number.
void HistoryBuilder::settle_minus_one() {
  const std::int64_t minus_one = history_.values.minus_one();
  bool has_nil = !history_.nil_reads.empty(), is_written = false;
  for (const Operation& operation : history_.operations) {
    for (std::uint32_t m = operation.first; m < operation.first + operation.count; ++m) {
      Micro& micro = history_.micros[m];
      if (use_of(operation, micro) != kAsRegister) continue;
      const bool compares = micro.kind == Kind::kCas || micro.kind == Kind::kMiss;
      const auto has = [&](std::int64_t value) {
        return micro.value == value || (compares && micro.expected == value);
      };
      has_nil = has_nil || has(kAbsent);
      if (!has(minus_one)) continue;
      is_written = is_written || (micro.writes() && micro.value == minus_one);
      history_.with_minus_one.emplace_back(m, micro);
      if (micro.value == minus_one) micro.value = kAbsent;
      if (has(minus_one)) micro.expected = kAbsent;
    }
  }
  if (!history_.with_minus_one.empty())
    history_.remarks.emplace_back("the value -1 is taken as no value, like nil");
  if (!has_nil || !is_written) history_.with_minus_one.clear();
}

/// Says what no checker will look at.
void HistoryBuilder::sum_up() {
  auto& doubts = history_.doubts;
  auto& remarks = history_.remarks;
  const bool ours = !history_.about.empty();
  if (!gap_.empty()) (ours ? doubts : remarks).push_back("events are missing or moved: " + gap_);
  if (!refusal_.empty()) doubts.push_back(refusal_);
  if (history_.ended && !ours)
    doubts.emplace_back("it has the end of a run, but not its first line");
  if (lock_values_.size() > 1)
    doubts.push_back("acquire and release have the values " + excerpts_of(lock_values_) +
                     ". Give --keys yes if these name locks, and --keys no if there is one lock");
  std::size_t stale = 0, versions = 0;
  for (const Operation& operation : history_.operations) {
    if (operation.end != End::kOk || operation.revision != 0 || operation.count == 0) continue;
    stale += operation.stale ? 1 : 0;
    versions += history_.micros[operation.first].kind == Kind::kVersions ? 1 : 0;
  }
  if (versions > 0) doubts.emplace_back("a read of versions cannot be judged without its revision");
  if (stale > 0)
    remarks.push_back("not checked: " + std::to_string(stale) + " stale reads without a revision");
  if (!pending_.empty())
    remarks.push_back(std::to_string(pending_.size()) +
                      " calls have no end in the file, and may have had any; is it cut off?");
  if (history_.times_go_back)
    remarks.emplace_back("the times are not in the order of the events, which is what counts");
  if (layout_.guessed)
    remarks.emplace_back("pairs are taken as [key value]; --keys no takes them as values");
  if (!other_fields_.empty())
    remarks.push_back("fields not looked at: " + excerpts_of(other_fields_));
  if (!other_notes_.empty())
    remarks.push_back("events not looked at: " + excerpts_of(other_notes_));
}

History HistoryBuilder::take() {
  settle_keys();
  settle_minus_one();
  sum_up();
  for (Operation& operation : history_.operations) {
    if (operation.end != End::kUnknown) continue;
    operation.returned = kOpen;
    for (std::uint32_t m = operation.first; m < operation.first + operation.count; ++m)
      if (history_.micros[m].reads()) history_.micros[m].kind = Kind::kUnread;
  }
  return std::move(history_);
}

}  // namespace jepsen
