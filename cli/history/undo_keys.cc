#include "cli/history/undo_keys.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "cli/command/signals.h"
#include "cli/history/undo_deletes.h"
#include "cli/history/undo_file.h"
#include "cli/history/undo_past.h"

namespace client::ctl {
namespace {

/// Other writes wait while a transaction is applied, and a watch gets its changes in one piece,
/// with the previous values. So a batch is well below the limits, unless it is a single large key.
constexpr std::size_t kUndoBatchKeys = 512;
constexpr std::size_t kUndoBatchBytes = 512 << 10;

base::Status unexpected_answer() {
  return {base::Code::kProtocol, "the answer has another form than the request"};
}

/// A list of a transaction is short, so many operations stand in inner transactions.
kv::Transaction in_groups(std::vector<kv::Operation> operations) {
  kv::Transaction outer;
  for (std::size_t i = 0; i < operations.size(); ++i) {
    if (i % kv::Limits{}.operations == 0) outer.then.emplace_back(kv::Transaction{});
    std::get<kv::Transaction>(outer.then.back()).then.push_back(std::move(operations[i]));
  }
  return outer;
}

/// The results of the first `count` operations that were given to in_groups().
template <class T>
base::Result<std::vector<const T*>> out_of_groups(const Outcome& outcome, std::size_t count) {
  if (!outcome.status.is_ok()) return outcome.status;
  std::vector<const T*> results;
  for (const kv::OperationResult& group : outcome.result.results) {
    const auto* inner = std::get_if<kv::TransactionResult>(&group);
    if (inner == nullptr) return unexpected_answer();
    for (const kv::OperationResult& each : inner->results) {
      if (const auto* result = std::get_if<T>(&each)) results.push_back(result);
    }
  }
  if (results.size() != count) return unexpected_answer();
  return results;
}

/// Runs `operation` only if the key was last written at `modified`. 0: only if it is missing.
kv::Transaction if_unchanged(const std::string& key, base::Revision modified,
                             kv::Operation operation) {
  kv::Transaction guarded;
  guarded.compares.push_back(
      {.key = key, .target = kv::CompareTarget::kModifyRevision, .number = modified.value});
  guarded.then.push_back(std::move(operation));
  return guarded;
}

class KeyUndo {
 public:
  KeyUndo(const UndoCalls& calls, const UndoPlan& plan, UndoStep step, const UndoTally& tally,
          const UndoMemory& memory)
      : calls_(calls), plan_(plan), step_(step), tally_(tally), memory_(memory) {}

  base::Status run() {
    if (memory_.source != nullptr) {
      const base::Status status = memory_.source->read(
          memory_.skipped, [this](UndoChange change) { return add(std::move(change)); });
      return status.is_ok() ? finish_batch() : status;
    }
    base::Status added;
    const base::Status walked = walk_both(calls_.read, {.range = plan_.range, .revision = plan_.to},
                                          {.range = plan_.range, .revision = plan_.from},
                                          [&](kv::KeyValue* old, const kv::KeyValue* planned) {
                                            added = add(old, planned);
                                            return added.is_ok();
                                          });
    if (!walked.is_ok()) return walked;
    return added.is_ok() ? finish_batch() : added;
  }

 private:
  using Change = UndoChange;
  using Changes = std::vector<Change*>;

  static bool is_write(UndoFate fate) { return fate <= UndoFate::kDelete; }

  UndoFate fate_of(const kv::KeyValue* old, const kv::KeyValue* planned) const {
    if (old != nullptr && planned != nullptr && old->value == planned->value &&
        old->lease == planned->lease)
      return UndoFate::kUnchanged;
    if ((old != nullptr && old->lease) || (planned != nullptr && planned->lease))
      return UndoFate::kLeased;
    if (old == nullptr) return plan_.delete_newer ? UndoFate::kDelete : UndoFate::kNewerKey;
    return planned == nullptr ? UndoFate::kRecreate : UndoFate::kRevert;
  }

  base::Status add(kv::KeyValue* old, const kv::KeyValue* planned) {
    if (DeferredSignals::came()) return undo_interrupted();
    const UndoFate fate = fate_of(old, planned);
    const std::string& key = (old != nullptr ? old : planned)->key;
    if (!is_write(fate)) {
      tally_(fate, key);
      return {};
    }
    const std::size_t bytes = 2 * (key.size() + kv::kItemBytes) +
                              (old != nullptr ? old->value.size() : 0) +
                              (planned != nullptr ? planned->value.size() : 0);
    return add({fate, key, old != nullptr ? std::move(old->value) : "",
                planned != nullptr ? planned->modify_revision : base::Revision(), bytes});
  }

  base::Status add(Change change) {
    if (step_ == UndoStep::kCompare) {
      tell(change);
      return {};
    }
    if (batch_.size() == kUndoBatchKeys || batch_bytes_ + change.bytes > kUndoBatchBytes) {
      if (base::Status status = finish_batch(); !status.is_ok()) return status;
    }
    batch_bytes_ += change.bytes;
    batch_.push_back(std::move(change));
    return {};
  }

  void tell(const Change& change) const {
    tally_(change.fate, change.key);
    if (memory_.sink != nullptr && is_write(change.fate)) memory_.sink->add(change);
  }

  /// A signal does not cut a batch short, since its write may need give_way().
  base::Status finish_batch() {
    if (step_ == UndoStep::kWrite && DeferredSignals::came()) return undo_interrupted();
    std::vector<Change> batch = std::exchange(batch_, {});
    batch_bytes_ = 0;
    Changes open;
    for (Change& change : batch) open.push_back(&change);
    const base::Result<base::Revision> looked = look_for_newer(open, base::Revision());
    if (!looked) return looked.status();
    std::erase_if(open, [](const Change* change) { return !is_write(change->fate); });
    base::Status status;
    if (step_ == UndoStep::kWrite && !open.empty()) {
      const base::Result<base::Revision> written = write(open);
      if (!written) return written.status();
      if (written->value != looked->value + 1) status = give_way(open, written.value());
    }
    for (const Change& change : batch) tell(change);
    return status;
  }

  /// Changes the fate of each key that has a version after `from` and before `before` (0: up to
  /// now). No compare could do that: to a compare, a key that was put and deleted again looks
  /// untouched. Returns a revision up to which it has looked.
  base::Result<base::Revision> look_for_newer(const Changes& changes, base::Revision before) {
    if (!is_compacted_) {
      auto looked = read_histories(changes, before);
      is_compacted_ =
          looked.status().code() == base::Code::kCompacted && memory_.deletes != nullptr;
      if (!is_compacted_) return looked;
    }
    // After a write, only a delete before it can be news.
    auto looked = before ? base::Result<base::Revision>(base::Revision(before.value - 1))
                         : read_histories(changes, before);
    if (!looked || std::ranges::count(changes, UndoFate::kRecreate, &Change::fate) == 0)
      return looked;
    const base::Status known = memory_.deletes->await(looked.value());
    if (!known.is_ok() && step_ == UndoStep::kWrite) return known;
    for (Change* each : changes) {
      if (is_write(each->fate) && memory_.deletes->contains(each->key))
        each->fate = UndoFate::kNewerWrite;
    }
    return looked;
  }

  base::Result<base::Revision> read_histories(Changes changes, base::Revision before) {
    base::Revision looked;
    while (!changes.empty()) {
      std::vector<kv::Operation> reads;
      for (const Change* change : changes)
        reads.emplace_back(kv::HistoryOperation{change->key, before, 1});
      // A history silently lacks the deletes that were compacted. This read fails then.
      if (!is_compacted_)
        reads.emplace_back(kv::RangeOperation{
            .range = {changes.front()->key, ""}, .count_only = true, .revision = plan_.from});
      const Outcome outcome = calls_.read(in_groups(std::move(reads)));
      const auto histories = out_of_groups<kv::HistoryResult>(outcome, changes.size());
      if (!histories) return histories.status();
      if (!looked) looked = outcome.result.revision;
      Changes unanswered;  // the reply was full
      for (std::size_t i = 0; i < changes.size(); ++i) {
        const kv::HistoryResult& history = *histories.value()[i];
        if (!history.events.empty()) judge(history.events.front(), *changes[i]);
        if (history.events.empty() && history.more) unanswered.push_back(changes[i]);
        // All versions are gone only if the key was deleted.
        if (history.events.empty() && !history.more && changes[i]->modified)
          judge({0, true, {.modify_revision = plan_.from.next()}}, *changes[i]);
      }
      if (unanswered.size() == changes.size()) return unexpected_answer();
      changes = std::move(unanswered);
    }
    return looked;
  }

  void judge(const kv::Event& newest, Change& change) const {
    if (newest.item.modify_revision <= plan_.from) return;
    const bool undone = change.fate == UndoFate::kDelete ? newest.deleted
                                                         : !newest.deleted && !newest.item.lease &&
                                                               newest.item.value == change.value;
    change.fate = undone ? UndoFate::kAlreadyUndone : UndoFate::kNewerWrite;
  }

  /// Each key has its own compare, so one that is written all the time does not hold up the others.
  base::Result<base::Revision> write(const Changes& changes) {
    std::vector<kv::Operation> writes;
    for (const Change* change : changes) {
      kv::Operation operation = kv::DeleteOperation{{change->key, ""}};
      if (change->fate != UndoFate::kDelete)
        operation = kv::PutOperation{change->key, change->value};
      writes.emplace_back(if_unchanged(change->key, change->modified, std::move(operation)));
    }
    const Outcome outcome = calls_.write(in_groups(std::move(writes)));
    const auto results = out_of_groups<kv::TransactionResult>(outcome, changes.size());
    if (!results) return results.status();
    for (std::size_t i = 0; i < changes.size(); ++i) {
      if (!results.value()[i]->succeeded) changes[i]->fate = UndoFate::kNewerWrite;
    }
    return outcome.result.revision;
  }

  /// Somebody may have put and deleted a key between the look and the write. That delete is newer
  /// than the plan, so the key that was recreated at `written` goes again.
  base::Status give_way(Changes changes, base::Revision written) {
    std::erase_if(changes, [](const Change* each) { return each->fate != UndoFate::kRecreate; });
    base::Status status = look_for_newer(changes, written).status();
    std::vector<kv::Operation> deletes;
    for (const Change* change : changes) {
      if (change->fate == UndoFate::kRecreate) continue;
      deletes.emplace_back(
          if_unchanged(change->key, written, kv::DeleteOperation{{change->key, ""}}));
    }
    if (status.is_ok() && !deletes.empty())
      status = calls_.write(in_groups(std::move(deletes))).status;
    if (status.is_ok()) return status;
    for (Change* change : changes) change->fate = UndoFate::kRecreate;
    return {status.code(), status.detail() + "; revision " + std::to_string(written.value) +
                               " may have recreated keys that others had just deleted"};
  }

  const UndoCalls& calls_;
  const UndoPlan& plan_;
  const UndoStep step_;
  const UndoTally& tally_;
  const UndoMemory& memory_;
  bool is_compacted_ = false;  // `from` can no longer be read
  std::vector<Change> batch_;
  std::size_t batch_bytes_ = 0;
};

}  // namespace

base::Status undo_keys(const UndoCalls& calls, const UndoPlan& plan, UndoStep step,
                       const UndoTally& tally, const UndoMemory& memory) {
  return KeyUndo(calls, plan, step, tally, memory).run();
}

base::Status check_may_write(const UndoCalls& calls, const kv::KeyRange& range) {
  // Without compares `otherwise` never runs, but permissions are checked for both lists.
  return calls.write({.otherwise = {kv::DeleteOperation{range}}}).status;
}

}  // namespace client::ctl
