// Generator: random commands and reads for the state machine. There are few keys, sessions and
// leases, so that commands often concern the same ones. Used by the tests that compare the state
// machine with the model (model.h).
#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <string>
#include <vector>

#include "base/random.h"
#include "kv/model.h"
#include "kv/state_machine.h"
#include "kv/types.h"

namespace kv {

using base::Random;

/// Limits that are so low that random commands exceed them now and then.
inline Limits small_limits(std::size_t value_scale = 1) {
  Limits limits;
  limits.range_bytes = 700 * value_scale;
  limits.v2_deleted_keys = 6;
  limits.deleted_keys = 7;
  limits.key_unit_bytes = 1;
  limits.value_bytes = 300 * value_scale;
  limits.sessions = 5;
  limits.session_window = 8;
  limits.leases = 6;
  limits.v2_lease_keys = 3;
  limits.lease_keys = 4;
  limits.lease_ttl_min_ms = 10;
  return limits;
}

/// Sequence numbers are also repeated, skipped, and sent in another order.
class Generator {
 public:
  explicit Generator(std::uint64_t seed) : random_(seed) {}

  AppliedEntry entry(Index index) {
    AppliedEntry entry;
    entry.index = index;
    term_ += random_.chance(50) ? 1 : 0;
    entry.term = Term(term_);
    time_ += random_.below(3);  // two entries may have the same time
    if (random_.chance(10)) time_ += random_.below(400) << 16;
    if (jumps && random_.chance(100)) time_ += random_.below(3 * Leap::kMinMs / 2) << 16;
    index_ = index.value;
    entry.time = HybridTime(time_);
    entry.hash = base::ChainHash{random_.next()};
    if (random_.chance(30)) return configuration(entry);
    entry.command = command();
    return entry;
  }
  bool jumps = false;  // the clocks do, and the leader says so
  std::size_t value_scale = 1;
  std::uint64_t newest = 0;  // the newest revision, if the owner sets it
  // Set by the owner to the leases and items of the model, so that most commands name existing
  // ones.
  const std::map<std::uint64_t, ModelLease>* known_leases = nullptr;
  const std::map<std::string, KeyValue>* known_items = nullptr;
  Transaction transaction(bool may_write = true) {
    Transaction made = lists(may_write, 2);
    if (random_.chance(8)) made.fences.push_back({key(), Revision(token())});
    return made;
  }

 private:
  /// `depth`: how many transactions may lie within this one.
  Transaction lists(bool may_write, int depth) {
    Transaction made;
    for (auto n = random_.below(3); n > 0; --n) made.compares.push_back(compare());
    const auto fill = [&](std::vector<Operation>& list, std::uint64_t below) {
      for (auto n = random_.below(below); n > 0; --n) {
        list.push_back(depth > 0 && random_.chance(8) ? Operation(lists(may_write, depth - 1))
                                                      : operation(may_write));
      }
    };
    fill(made.then, 5);
    fill(made.otherwise, 3);
    if (depth < 2 && random_.chance(60)) made.fences.push_back({key(), Revision(1)});
    return made;
  }
  AppliedEntry configuration(AppliedEntry entry) {
    if (random_.chance(2)) entry.configuration = "configuration " + std::to_string(time_);
    return entry;
  }
  Command command() {
    if (sessions_.empty() || random_.chance(60)) {
      // Real members draw session numbers at random and never repeat one. The state machine must
      // handle a repeated number all the same.
      const SessionId drawn(random_.chance(20) ? random_.below(3) : random_.next());
      sessions_.push_back({drawn, 1, {}});
      return OpenSession{drawn};
    }
    Open& open =
        sessions_[sessions_.size() - 1 - random_.below(std::min<std::size_t>(7, sessions_.size()))];
    if (random_.chance(100)) return CloseSession{open.session};
    if (random_.chance(50)) return Tick{};
    if (random_.chance(200)) return Scrub{};
    if (jumps && random_.chance(40)) {
      const auto past = [&] {
        return HybridTime(time_ - random_.below(std::min<std::uint64_t>(time_, 3000 << 16) + 1));
      };
      return Distrust{Distrust::Kind(random_.below(3)), {past(), past()}};
    }
    if (random_.chance(30)) {
      Expire expire{Term(term_ - (random_.chance(5) ? 1 : 0)), {}};
      for (auto n = random_.below(3); n > 0; --n) expire.leases.push_back(grant());
      return expire;
    }
    Write write{open.session, open.next, 0, transaction()};
    const std::uint64_t oldest = open.next > 6 ? open.next - 6 : 1;
    switch (random_.below(6)) {
      case 0:  // repeated, or late
        write.sequence = random_.between(oldest, open.next);
        break;
      case 1:  // skips some numbers
        write.sequence = open.next + random_.below(10);
        break;
      case 2:
        write.sequence = random_.below(3) * open.next;
        break;
      default:
        break;
    }
    if (random_.chance(12)) {
      write.seal = true;
      write.transaction = {};
    }
    // A retry usually has the same transaction. Sometimes another write comes under the same
    // number.
    const auto sent = open.sent.find(write.sequence);
    if (sent != open.sent.end() && !write.seal && !random_.chance(4)) {
      write.transaction = sent->second;
    } else if (!write.seal) {
      open.sent[write.sequence] = write.transaction;
    }
    open.next = std::max(open.next, std::min(write.sequence, open.next + 3) + 1);
    if (random_.chance(3))
      write.acknowledged_below = random_.between(0, write.sequence + 1);
    else
      write.acknowledged_below = std::min(write.sequence, oldest);
    return write;
  }
  std::string key() {
    static const char* const kKeys[] = {"a", "ab", "b", "b\x01", "c", "d", "e", "f", "\xff", "g"};
    return random_.chance(200) ? "" : kKeys[random_.below(10)];
  }
  std::string value() {
    // One draw a statement: compilers evaluate operands in different orders.
    const std::string end = tag();
    const std::uint64_t bytes = random_.below(40);
    return std::string(bytes * random_.below(9) * value_scale, 'v') + end;
  }
  std::string tag() { return std::to_string(random_.below(3)); }
  KeyRange range() {
    switch (random_.below(4)) {
      case 0:
        return {key(), std::string(1, '\0')};
      case 1:
        return {key(), key()};
      default:
        return {key(), ""};
    }
  }
  Compare compare() {
    Compare made{key(), static_cast<CompareTarget>(random_.below(7)),
                 static_cast<CompareResult>(random_.below(4)), random_.below(5), value()};
    if (random_.chance(4)) made.end = range().end;
    if (made.target == CompareTarget::kExistence) made.number = random_.below(2);
    if (made.target == CompareTarget::kLockToken && random_.chance(2)) made.number = token();
    if (made.target == CompareTarget::kLease && random_.chance(2)) made.number = lease().value;
    return made;
  }
  /// In most cases a lease that exists.
  LeaseId lease() {
    if (known_leases != nullptr && !known_leases->empty() && !random_.chance(10))
      return std::next(known_leases->begin(), random_.below(known_leases->size()))->second.id;
    return LeaseId(random_.below(4) + 1);
  }
  /// In most cases with the right index of the grant.
  LeaseGrant grant() {
    const LeaseId id = lease();
    if (known_leases == nullptr || !known_leases->contains(id.value)) return {id, Index(index_)};
    const Index granted = known_leases->at(id.value).granted;
    return {id, random_.chance(4) ? granted.previous() : granted};
  }
  std::uint64_t token() {
    if (known_items != nullptr)
      for (const auto& [key, item] : *known_items)
        if (item.lease && random_.chance(2)) return item.create_revision.value;
    return random_.below(3);
  }
  Operation operation(bool may_write) {
    if (!may_write && random_.chance(5))
      return LeasesOperation{random_.chance(2) ? lease() : LeaseId(),
                             random_.chance(3) ? lease() : LeaseId(), random_.below(4),
                             random_.chance(2)};
    if (may_write && random_.chance(12)) return lease_operation();
    if (!may_write && random_.chance(4))
      return HistoryOperation{key(), random_.chance(3) ? revision() : Revision(), random_.below(4)};
    if (may_write && random_.chance(40)) return compaction();
    const auto kind = may_write ? random_.below(5) : 4;
    if (kind < 3) {
      PutOperation put{key(), value(), random_.chance(3), random_.chance(4) ? lease() : LeaseId()};
      put.keep_value = random_.chance(12);
      put.keep_lease = random_.chance(12);
      if (put.keep_value && !random_.chance(10)) put.value.clear();
      if (put.keep_lease && !random_.chance(10)) put.lease = LeaseId();
      return put;
    }
    if (kind == 3) return DeleteOperation{range(), random_.chance(3)};
    RangeOperation read{range(), random_.below(4), random_.chance(4), random_.chance(6)};
    read.uncounted = !read.count_only && random_.chance(5);
    if (random_.chance(may_write ? 12 : 3)) read.revision = revision();
    if (random_.chance(may_write ? 20 : 6))
      read.time = HybridTime(time_ - random_.below(900 << 16));
    return read;
  }
  Operation lease_operation() {
    if (random_.chance(20)) return LeasesOperation{};
    if (random_.chance(4)) return RevokeOperation{random_.chance(30) ? LeaseId() : lease()};
    const LeaseId id = random_.chance(3) ? LeaseId(random_.below(4) + 1) : LeaseId();
    return GrantOperation{id, 10 * random_.below(9), random_.chance(2)};
  }
  /// A revision that may have been compacted, or may not exist yet.
  Revision revision() {
    const std::uint64_t about = newest > 0 ? newest : index_ / 10;
    const std::uint64_t back = std::min(about, random_.below(60));
    return Revision(about - back + (random_.chance(2) ? 9 : 1));
  }
  Operation compaction() {
    switch (random_.below(8)) {
      case 0:
        return RetainOperation{{random_.below(3) * 20, 0}};
      case 1:
        return RetainOperation{{0, random_.below(3) * 900}};
      case 2:
        return HistoryOperation{key()};
      default:
        return CompactOperation{revision()};
    }
  }

  struct Open {
    SessionId session;
    std::uint64_t next;
    std::map<std::uint64_t, Transaction> sent;
  };
  Random random_;
  std::uint64_t term_ = 1;
  std::uint64_t time_ = 1 << 30;
  std::uint64_t index_ = 0;
  std::vector<Open> sessions_;
};

}  // namespace kv
