// A recorded history in a compact form: each operation of a client from its invocation to its end,
// and the notes of everybody else. Pure; any thread.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/status.h"
#include "jepsen/history/event.h"
#include "jepsen/history/layout.h"

namespace jepsen {

inline constexpr std::int64_t kAbsent = -1;  // the value of a key that does not exist
inline constexpr std::uint32_t kOpen = UINT32_MAX;
/// Processes that have a name, or a number that is too high, are counted from here.
inline constexpr std::uint32_t kFirstNamedProcess = 1U << 31;

/// The checkers compare numbers. An integer stands for itself, and nil for kAbsent. Any other value
/// gets one of the lowest numbers, and so do the integers among those.
class ValueNumbers {
 public:
  std::int64_t number_of(const Value& value);
  /// Within a list or a set, nil is a value like any other.
  std::int64_t number_of_element(const Value& value);
  std::int64_t number_of_list(std::span<const std::int64_t> elements);
  /// For -1 as a value of its own, which is not kAbsent.
  std::int64_t minus_one() { return number_of_spelling("-1"); }
  /// For people, so a long value is shortened. kAbsent is "nothing".
  std::string name(std::int64_t number) const;

 private:
  std::int64_t number_of_spelling(std::string text);
  std::string spelling_of(std::int64_t number) const;

  std::vector<std::string> spellings_;
  std::unordered_map<std::string, std::int64_t> numbers_;
};

/// Whether `f` names a call that the checkers know (event.h).
bool is_operation(const std::string& f);

/// One thing that an operation did to one key.
struct Micro {
  enum class Kind : std::uint8_t {
    kRead,      // value
    kUnread,    // a read that may have returned anything
    kWrite,     // value; kAbsent: a delete
    kCas,       // expected, value
    kMiss,      // a compare with `expected` failed; value: what it found
    kAppend,    // value
    kList,      // elements of a list
    kAdd,       // value, to a set
    kMembers,   // elements of a set
    kVersions,  // elements that a key had, oldest first; value: how many are missing before them
    kAcquire,   // expected: the milliseconds after which the lock may expire; 0: it does not
    kRelease,
  };
  Kind kind = Kind::kRead;
  std::uint32_t key = 0;  // the number of its name
  std::int64_t value = kAbsent;
  union {
    std::int64_t expected;
    struct {
      std::uint32_t first, count;  // a part of History::elements
    } list;
  };
  /// The revision at which the value that was read was written; 0: unknown.
  std::uint64_t modified = 0;

  Micro() : expected(0) {}
  bool reads() const;
  bool writes() const;
  bool adds() const { return kind == Kind::kAppend || kind == Kind::kAdd; }
  bool has_list() const;
};

/// How an operation ended. kUnknown: it may have happened at any time after it began, or never.
enum class End : std::uint8_t { kOk, kFail, kUnknown };

/// Invariants:
/// - `invoked` < `returned`. Both are places in the order of events, and that order is the clock of
///   all checks: if A returned at a lower place than the one at which B was invoked, A had ended
///   before B began.
/// - `returned` is kOpen exactly if the end is unknown.
struct Operation {
  std::uint32_t invoked = 0, returned = kOpen;
  std::uint32_t process = 0;
  std::uint32_t first = 0;  // the first of its `count` entries in History::micros
  std::uint16_t count = 0;
  End end = End::kUnknown;
  std::uint8_t node = 0;  // the number of the member's name; 0: none
  bool stale = false;     // a read that accepts whatever a single member has
  std::uint32_t term = 0;
  std::uint64_t revision = 0;  // from the answer, or found out later; 0: none
  std::uint64_t invoked_ns = 0, returned_ns = 0;
};

/// The outcome of a write that was unknown at first. The store told it afterwards.
struct Resolution {
  std::uint32_t invoked = 0;  // the place of its invocation
  bool applied = false;
  std::uint64_t revision = 0;  // if applied
};

/// How the calls of one `f` have ended in the file.
struct Tally {
  std::uint64_t invoked = 0, ok = 0, fail = 0;
  std::string error;  // the first one
};

class History {
 public:
  std::span<const Micro> micros_of(const Operation& operation) const {
    return std::span(micros).subspan(operation.first, operation.count);
  }
  std::span<const std::int64_t> elements_of(const Micro& micro) const {
    return std::span(elements).subspan(micro.list.first, micro.list.count);
  }
  const std::string& key_name(std::uint32_t key) const { return keys[key]; }
  std::string process_name(std::uint32_t process) const;
  /// Of the lock that this acquire asks for. UINT64_MAX: it has no lease.
  std::uint64_t earliest_expiry_ns(const Operation& acquire) const;
  std::size_t size() const { return operations.size(); }
  /// The time from which proofs and charts count.
  std::uint64_t begin_ns() const {
    return about.empty() && size() > 0 ? operations[0].invoked_ns : 0;
  }
  /// Whether the call was made after the store had had the time to become calm.
  bool is_last_read(const Operation& call) const { return call.invoked > calm_from; }
  /// Whether this is a run whose own clients were the only writers of the store.
  bool has_all_writes() const {
    return !about.empty() && !about.contains("endpoints") && !about.contains("command") &&
           !about.contains("own_store");
  }

  std::vector<Operation> operations;  // in the order of invocation
  std::vector<Micro> micros;
  std::vector<std::int64_t> elements;
  std::vector<std::string> keys;       // their names, by number
  std::vector<std::string> nodes{""};  // likewise
  std::vector<Event> notes;            // the events of others; `index` is their place
  std::vector<Resolution> resolutions;
  std::map<std::string, Tally> tallies;
  std::map<std::string, std::string> about;  // what the run says of itself in its first line
  std::uint64_t end_ns = 0;                  // the time of the last event
  std::uint32_t events = 0;
  std::uint32_t calm_from = kOpen;  // the place of the note `last-reads`
  bool ended = false;  // whether the run came to its end; false: it died, or is not one of ours
  ValueNumbers values;
  std::vector<std::string> processes;  // their names, from kFirstNamedProcess on
  /// The places in `micros` of the reads of registers that returned nil. They are kUnread.
  std::vector<std::uint32_t> nil_reads;
  /// If a history writes -1 and also has nil: the parts in which -1 was taken as kAbsent, by their
  /// places in `micros`, and as they would be otherwise.
  std::vector<std::pair<std::uint32_t, Micro>> with_minus_one;
  /// The fencing tokens of acquires and writes that ended ok, by Operation::first.
  std::unordered_map<std::uint32_t, std::int64_t> tokens;
  bool has_untimed_acquire = false;  // its invocation or its `ok` has no time
  bool times_go_back = false;        // the times of the calls are not in the order of the events
  /// What could not be read or understood. A history with a doubt is never valid.
  std::vector<std::string> doubts;
  /// Keys whose calls may mean something else, as a doubt says. They refute nothing.
  std::set<std::uint32_t> doubted_keys;
  /// What was left out or assumed. It is printed with the verdict.
  std::vector<std::string> remarks;
};

/// Builds a history from events in their order.
class HistoryBuilder {
 public:
  HistoryBuilder() = default;
  explicit HistoryBuilder(Layout layout) : layout_(layout) {}
  /// Errors: kCorrupt if the event ends a call that did not begin, begins a second call of a
  /// process that has one under way, or cannot be understood.
  base::Status add(Event event);
  /// Returns the history. Operations that have not ended get the end kUnknown.
  History take();

 private:
  struct Pending {
    std::uint32_t operation = 0;
    std::string f;
    bool reads_set = false;
    Value key;  // from the field `key`
    std::optional<std::int64_t> token{};
  };
  bool is_call(const Event& event) const;
  void read_loose_time(Event& event);
  void look_at_order(const Event& event);
  base::Status wrong(const Event& event, const std::string& what) const;
  base::Status begin(Event& event);
  base::Status end(Event& event);
  base::Status read_end(const Event& event, Operation& operation);
  base::Status read_collection(const Event& event, const Value& name);
  base::Status refuse_keyed_collection(const Event& event) const;
  void read_lock(const Event& event, const Value& name);
  std::int64_t register_value(const Value& value);
  std::optional<std::int64_t> read_fields(const Event& event, const Operation& operation);
  void doubt_refusal(const Event& event, const Operation& operation);
  void settle_keys();
  void settle_minus_one();
  void sum_up();
  base::Status note(Event event);
  base::Status read_value(const Event& event, Operation& operation);
  base::Status read_transaction(const Event& event, const Value& value);
  base::Status read_one(const Event& event);
  void read_at(const Event& event, Operation& operation);
  std::uint32_t key(const Value& name);
  std::uint8_t node(const std::string& name);
  Micro& micro(Micro::Kind kind, std::uint32_t key, std::int64_t value);
  base::Status list(const Event& event, Micro& micro, const Value& value);

  Layout layout_;
  History history_;
  std::map<std::int64_t, Pending> pending_;  // by process
  std::map<std::string, std::uint32_t> keys_;
  std::vector<std::uint32_t> int_keys_;            // the same for names that are small numbers
  std::map<std::string, std::int64_t> processes_;  // the numbers of those that have names
  std::vector<Micro> asked_;  // what the operation that now ends said when it began
  std::optional<std::uint32_t> set_key_;
  std::set<std::string> firsts_added_, firsts_read_;  // of pairs: they may be keys
  bool adds_single_ = false, reads_set_ = false;
  std::set<std::string> lock_values_, other_fields_, other_notes_;
  std::int64_t index_ = -1;      // of the last event
  std::uint64_t called_ns_ = 0;  // the latest time of a call's event
  std::string time_text_;        // the last time of a call that is no number
  std::string refusal_;          // the first `ok` that seems to say no
  std::string gap_;              // the first place where an index does not follow the one before
};

}  // namespace jepsen
