#include "cli/history/undo_past.h"

#include <string>
#include <utility>

#include "cli/command/print.h"

namespace client::ctl {
namespace {

/// Goes through the keys of one read.
class PastCursor {
 public:
  PastCursor(const Reader& read, kv::RangeOperation operation)
      : read_(read), operation_(std::move(operation)) {
    operation_.uncounted = true;
  }

  /// Null after the last key.
  base::Result<kv::KeyValue*> peek() {
    if (next_ == page_.items.size() && page_.more) {
      Outcome outcome = read_({.then = {operation_}});
      if (!outcome.status.is_ok()) return outcome.status;
      const auto* page = only<kv::RangeResult>(outcome);
      if (page == nullptr || (page->more && page->items.empty()))
        return base::Status(base::Code::kProtocol, "the answer has another form than the request");
      page_ = std::get<kv::RangeResult>(std::move(outcome.result.results.front()));
      next_ = 0;
      if (page_.more) operation_.range.begin = page_.items.back().key + '\0';
    }
    return next_ < page_.items.size() ? &page_.items[next_] : nullptr;
  }
  void advance() { ++next_; }

 private:
  const Reader& read_;
  kv::RangeOperation operation_;  // reads the next page
  kv::RangeResult page_{.more = true};
  std::size_t next_ = 0;
};

/// Members read at a time, but do not tell its revision. So this bisects the revisions. A revision
/// is "late" if one of its keys proves it: the key was written after the time, or it is gone
/// although it was there at the time. Invariants: `late_` is late, and `low_` is not.
///
/// A revision that is not late, right before one that is, cannot lie before the time. So it has all
/// keys of that time, and no others.
class TimeSearch {
 public:
  TimeSearch(const Reader& read, const kv::KeyRange& range, base::HybridTime time)
      : read_(read), range_(range), time_(time) {}

  base::Result<base::Revision> run(base::Revision newest) {
    std::uint64_t candidate = newest.value;
    while (is_late(range_, candidate)) {
      // To clear a revision takes a scan of the whole range. But the key that gave the proof mostly
      // leads to the answer, and takes only small reads.
      const kv::KeyRange witness{witness_, ""};
      for (std::uint64_t low = low_; late_ - low > 1;) halve(witness, low);
      if (!is_late(range_, late_ - 1)) {
        candidate = late_ - 1;
        break;
      }
      halve(range_, low_);
      candidate = late_;
    }
    if (!status_.is_ok()) return status_;
    // is_late() has passed over compacted revisions, which is right only while the time is kept.
    const auto kept = try_to_read(read_, {.range = range_, .time = time_});
    if (!kept) return kept.status();
    return base::Revision(candidate);
  }

 private:
  void halve(const kv::KeyRange& range, std::uint64_t& low) {
    const std::uint64_t middle = low + (late_ - low) / 2;
    if (middle != low && !is_late(range, middle)) low = middle;
  }

  /// Lowers `late_` if so. After an error nothing is late.
  bool is_late(const kv::KeyRange& range, std::uint64_t revision) {
    if (!status_.is_ok()) return false;
    if (revision == late_) return true;
    bool late = false;
    const base::Status status = walk_both(
        read_, {.range = range, .keys_only = true, .time = time_},
        {.range = range, .keys_only = true, .revision = base::Revision(revision)},
        [&](const kv::KeyValue* then, const kv::KeyValue* tried) {
          late = tried != nullptr ? tried->time > time_ : then->modify_revision.value <= revision;
          if (late) witness_ = (tried != nullptr ? tried : then)->key;
          return !late;
        });
    if (status.code() != base::Code::kCompacted) status_ = status;
    if (late) late_ = revision;
    return late;
  }

  const Reader& read_;
  const kv::KeyRange& range_;
  const base::HybridTime time_;
  std::uint64_t low_ = kv::kFirstRevision.value;  // it has no keys
  std::uint64_t late_ = 0;                        // 0: none is known yet
  std::string witness_;                           // the key that proves it
  base::Status status_;
};

}  // namespace

base::Status walk_both(const Reader& read, kv::RangeOperation first, kv::RangeOperation second,
                       const VisitPair& visit) {
  PastCursor firsts(read, std::move(first)), seconds(read, std::move(second));
  for (;;) {
    const base::Result<kv::KeyValue*> next_first = firsts.peek();
    if (!next_first) return next_first.status();
    const base::Result<kv::KeyValue*> next_second = seconds.peek();
    if (!next_second) return next_second.status();
    kv::KeyValue *one = next_first.value(), *other = next_second.value();
    if (one == nullptr && other == nullptr) return {};
    if (one != nullptr && other != nullptr && one->key != other->key)
      (one->key < other->key ? other : one) = nullptr;
    if (one != nullptr) firsts.advance();
    if (other != nullptr) seconds.advance();
    if (!visit(one, other)) return {};
  }
}

base::Result<base::Revision> try_to_read(const Reader& read, kv::RangeOperation past) {
  past.limit = 1;
  past.keys_only = past.uncounted = true;
  const Outcome outcome = read({.then = {std::move(past)}});
  if (!outcome.status.is_ok()) return outcome.status;
  return outcome.result.revision;
}

base::Result<base::Revision> revision_of_time(const Reader& read, const kv::KeyRange& range,
                                              base::HybridTime time, base::Revision newest) {
  return TimeSearch(read, range, time).run(newest);
}

}  // namespace client::ctl
