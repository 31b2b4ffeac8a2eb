#include "jepsen/check/locks.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

namespace jepsen {
namespace {

std::uint64_t number(const Event& note, const char* key) {
  const Value* value = note.value.find(key);
  return value == nullptr ? 0 : static_cast<std::uint64_t>(value->number);
}

std::string name(const Event& note, const char* key) {
  const Value* value = note.value.find(key);
  if (value == nullptr) return "";
  return value->is_int() ? std::to_string(value->number) : value->text;
}

/// Goes through all notes.
class Notes {
 public:
  Notes(const History& history, std::string checker)
      : history_(history), anomalies_(history, std::move(checker)) {}

 protected:
  void fail(const std::string& why, std::initializer_list<std::size_t> places) {
    std::vector<std::string> words;
    for (const std::size_t place : places) {
      const Event& note = history_.notes[place];
      const std::uint64_t token = number(note, "token");
      words.push_back(note.actor + " " + note.f + " at " + moment(history_, note.time_ns) +
                      (token == 0 ? "" : ", token " + std::to_string(token)));
    }
    anomalies_.add_told(why, std::move(words), history_.notes[std::min(places)].time_ns,
                        history_.notes[std::max(places)].time_ns);
  }
  const History& history_;
  Anomalies anomalies_;
};

class Locks final : private Notes {
 public:
  explicit Locks(const History& history) : Notes(history, "lock") {}

  Findings run() {
    for (std::size_t i = 0; i < history_.notes.size(); ++i) take(i);
    // If the run died, nobody may have had the time to take the lock.
    for (const auto& [name, lock] : locks_) {
      if (lock.last_turn && history_.ended)
        fail("deadlock: nobody could take the lock any more, although all faults had ended",
             {*lock.last_turn});
    }
    if (acquired_ == 0) return anomalies_.or_else(Verdict::kEmpty, "nobody acquired a lock");
    return anomalies_.or_else(Verdict::kValid,
                              count_of(acquired_, "acquire") + " with one holder at a time; " +
                                  count_of(fenced_, "fenced write") + "; the resource refused " +
                                  std::to_string(refused_) + " of " +
                                  count_of(resources_, "token") + " as stale",
                              acquired_ + resources_ + fenced_);
  }

 private:
  struct Lock {
    std::optional<std::size_t> holder;            // the note of who holds it now
    std::map<std::uint64_t, std::size_t> tokens;  // the note of the acquisition of each token
    std::optional<std::size_t> visitor;  // the note of the last one that the resource admitted
    std::map<std::uint64_t, std::size_t> written;  // the note of each fenced write, by revision
    std::optional<std::size_t> last_turn;  // since this note, somebody must take the lock once more
    /// For each waiter that revokes its lease: the note of the one who has held the lock meanwhile,
    /// and the waiter's own last note.
    std::map<std::string, std::pair<std::size_t, std::size_t>> shut_out;
  };

  void take(std::size_t i) {
    const Event& note = history_.notes[i];
    if (note.f == "acquired") return acquire(locks_[name(note, "lock")], i);
    if (note.f == "last-turn") locks_[name(note, "lock")].last_turn = i;
    if (note.f == "released" || note.f == "lost") {
      Lock& lock = locks_[name(note, "lock")];
      if (lock.holder && history_.notes[*lock.holder].actor == note.actor) lock.holder.reset();
    } else if (note.f == "revoking" || note.f == "revoked" || note.f == "answered") {
      return lose_lease(locks_[name(note, "lock")], i);
    } else if (note.f == "robbed") {
      const Lock& lock = locks_[name(note, "lock")];
      return fail("lost lock: the key of a holder is gone, although its lease lasts",
                  {lock.holder.value_or(i), i});
    } else if (note.f == "resource") {
      return visit(locks_[name(note, "lock")], i);
    } else if (note.f == "fenced") {
      return write(locks_[name(note, "lock")], i);
    }
  }

  void acquire(Lock& lock, std::size_t i) {
    ++acquired_;
    const std::uint64_t token = number(history_.notes[i], "token");
    lock.last_turn.reset();
    if (const auto before = std::exchange(lock.holder, i))
      return fail("mutual exclusion violated: two processes hold one lock at once", {*before, i});
    if (!lock.tokens.empty() && lock.tokens.rbegin()->first >= token)
      return fail("fencing violated: a later acquisition has no higher token",
                  {lock.tokens.rbegin()->second, i});
    const auto after = lock.written.lower_bound(token);
    if (after != lock.written.end())
      return fail(
          "fencing violated: somebody wrote under an older token after this acquisition, at "
          "revision " +
              std::to_string(after->first),
          {i, after->second});
    lock.tokens[token] = i;
  }

  /// A late answer alone proves nothing, since the waiter may have had the lock before its lease
  /// ended. It cannot have if one other holder had the lock during the whole revoke.
  void lose_lease(Lock& lock, std::size_t i) {
    const Event& note = history_.notes[i];
    const auto before = lock.shut_out.extract(note.actor);
    if (note.f == "answered") {
      if (before)
        fail(
            "lock without a lease: a waiter got the lock, although its lease had "
            "ended while another held it",
            {before.mapped().first, before.mapped().second, i});
      return;
    }
    if (lock.holder && (note.f == "revoking" || (before && before.mapped().first == lock.holder)))
      lock.shut_out[note.actor] = {*lock.holder, i};
  }

  void visit(Lock& lock, std::size_t i) {
    ++resources_;
    const std::uint64_t token = number(history_.notes[i], "token");
    if (number(history_.notes[i], "admitted") == 0) {
      ++refused_;
      return;
    }
    if (lock.visitor && number(history_.notes[*lock.visitor], "token") > token)
      return fail("fencing violated: the resource accepted a stale token", {*lock.visitor, i});
    lock.visitor = i;
  }

  void write(Lock& lock, std::size_t i) {
    const Event& note = history_.notes[i];
    ++fenced_;
    if (number(note, "applied") == 0) return;
    const auto next = lock.tokens.upper_bound(number(note, "token"));
    if (next != lock.tokens.end() && next->first <= note.revision)
      return fail("fencing violated: a write under a token took place at revision " +
                      std::to_string(note.revision) + ", after the lock had gone to another",
                  {next->second, i});
    lock.written[note.revision] = i;
  }

  std::map<std::string, Lock> locks_;
  std::uint64_t acquired_ = 0, resources_ = 0, refused_ = 0, fenced_ = 0;
};

class Leases final : private Notes {
 public:
  explicit Leases(const History& history) : Notes(history, "lease") {}

  Findings run() {
    for (std::size_t i = 0; i < history_.notes.size(); ++i) take(i);
    for (const auto& [id, lease] : leases_) {
      if (!lease.dropped || !lease.there || lease.looked_ns < lease.gone_by_ns) continue;
      fail("missed expiry: the lease " + id + " was no longer renewed, and its key is still there",
           {*lease.dropped});
    }
    if (looks_ == 0) return anomalies_.or_else(Verdict::kEmpty, "no lease was read");
    return anomalies_.or_else(Verdict::kValid,
                              "no early or missed expiry of " + count_of(leases_.size(), "lease") +
                                  "; " + std::to_string(gone_) + " of " + count_of(looks_, "read") +
                                  " found one expired",
                              looks_);
  }

 private:
  struct Lease {
    std::uint64_t until_ns = 0;    // the key must exist until then
    std::uint64_t gone_by_ns = 0;  // the key must be gone from then on
    std::uint64_t looked_ns = 0;
    std::optional<std::size_t> dropped;
    bool there = false, is_blamed = false;
  };

  void take(std::size_t i) {
    const Event& note = history_.notes[i];
    if (note.f == "granted" || note.f == "renewed") {
      Lease& lease = leases_[name(note, "lease")];
      lease.until_ns = number(note, "asked_ns") + number(note, "ttl_ms") * kNsPerMs;
    } else if (note.f == "dropped") {
      Lease& lease = leases_[name(note, "lease")];
      lease.dropped = i;
      lease.gone_by_ns = note.time_ns + number(note, "gone_within_ms") * kNsPerMs;
    } else if (note.f == "looked") {
      return look(leases_[name(note, "lease")], i);
    }
  }

  void look(Lease& lease, std::size_t i) {
    const Event& note = history_.notes[i];
    ++looks_;
    lease.there = number(note, "there") != 0;
    lease.looked_ns = number(note, "begun_ns");
    if (lease.there) return;
    ++gone_;
    if (note.time_ns < lease.until_ns && !std::exchange(lease.is_blamed, true))
      fail("early expiry: the lease " + name(note, "lease") + " ended " +
               seconds(lease.until_ns - note.time_ns) + " too early",
           {i});
  }

  std::map<std::string, Lease> leases_;
  std::uint64_t looks_ = 0, gone_ = 0;
};

}  // namespace

Findings check_locks(const History& history) {
  return Locks(history).run();
}

Findings check_leases(const History& history) {
  return Leases(history).run();
}

}  // namespace jepsen
