#include "kv/previous_pages.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "kv/size.h"

namespace kv {
namespace {

/// Fewer deletes in a row are read one by one. More than the longest run fit into no reply.
constexpr std::size_t kShortestRun = Limits().operations;
constexpr std::size_t kLongestRun = Limits().range_bytes / kItemBytes;

Revision revision_of(const Change& change) {
  return change.event.item.modify_revision;
}

Revision revision_before(const Change& change) {
  return Revision(revision_of(change).value - 1);
}

}  // namespace

bool lacks_previous(const Change& change) {
  return !change.previous && (change.event.deleted || change.event.item.version > 1);
}

std::size_t PreviousPages::run_of_deletes() const {
  const Revision revision = revision_of(changes_[next_]);
  std::size_t end = next_;
  while (revision != scattered_ && end < std::min(changes_.size(), next_ + kLongestRun) &&
         changes_[end].event.deleted && revision_of(changes_[end]) == revision &&
         (end == next_ || changes_[end - 1].event.item.key < changes_[end].event.item.key))
    ++end;
  return end - next_;
}

std::optional<Transaction> PreviousPages::next() {
  while (next_ < changes_.size() && !lacks_previous(changes_[next_])) ++next_;
  if (next_ == changes_.size()) return std::nullopt;
  asked_.clear();
  Transaction question;
  if (const std::size_t run = run_of_deletes(); run >= kShortestRun) {
    question.then.emplace_back(RangeOperation{
        .range = {changes_[next_].event.item.key, changes_[next_ + run - 1].event.item.key + '\0'},
        .limit = run,
        .revision = revision_before(changes_[next_]),
        .uncounted = true});
    return question;
  }
  for (std::size_t i = next_; i < changes_.size() && asked_.size() < at_once_; ++i) {
    if (!lacks_previous(changes_[i])) continue;
    asked_.push_back(i);
    question.then.emplace_back(RangeOperation{.range = {changes_[i].event.item.key, ""},
                                              .revision = revision_before(changes_[i])});
  }
  return question;
}

base::Status PreviousPages::take(const base::Status& status, TransactionResult& result) {
  if (status.code() == base::Code::kCompacted) {
    skip_revision(revision_of(changes_[next_]));
    return {};
  }
  if (!status.is_ok()) return status;
  const auto is_range = [](const auto& each) { return std::holds_alternative<RangeResult>(each); };
  if (result.results.size() != std::max<std::size_t>(asked_.size(), 1) ||
      !std::ranges::all_of(result.results, is_range))
    return {base::Code::kProtocol, "the answer has another form than the request"};
  if (asked_.empty()) {
    take_run(std::get<RangeResult>(result.results.front()).items);
  } else {
    take_singles(result.results);
  }
  return {};
}

void PreviousPages::take_run(std::vector<KeyValue>& items) {
  const Revision revision = revision_of(changes_[next_]);
  std::size_t taken = 0;
  for (; taken < items.size() && next_ < changes_.size(); ++taken) {
    const Change& change = changes_[next_];
    if (revision_of(change) != revision || change.event.item.key != items[taken].key) break;
    if (!fill_in(std::move(items[taken]))) return;
  }
  if (taken == 0 || (taken < items.size() && taken < kShortestRun)) scattered_ = revision;
}

/// If the reply had no room for all, the next one begins with the first that is missing.
void PreviousPages::take_singles(std::vector<OperationResult>& found) {
  for (std::size_t i = 0; i < asked_.size(); ++i) {
    auto& range = std::get<RangeResult>(found[i]);
    next_ = asked_[i];
    if (range.items.empty() && range.more) {
      at_once_ = std::max<std::size_t>(i, 1);
      return;
    }
    if (range.items.empty()) {
      ++next_;
    } else if (!fill_in(std::move(range.items.front()))) {
      return;
    }
  }
  at_once_ = std::min(at_once_ + at_once_ / 2 + 1, Limits().operations);
}

bool PreviousPages::fill_in(KeyValue&& item) {
  Change& change = changes_[next_++];
  if (std::exchange(revision_, revision_of(change)) != revision_of(change)) revision_bytes_ = 0;
  revision_bytes_ += size_bytes(item);
  change.previous = std::move(item);
  if (revision_bytes_ <= most_bytes_) return true;
  const std::size_t first = next_;
  skip_revision(revision_);
  for (std::size_t i = first; i < next_; ++i) has_given_up_ |= lacks_previous(changes_[i]);
  return false;
}

/// The values of later revisions may still be there.
void PreviousPages::skip_revision(Revision revision) {
  while (next_ < changes_.size() && revision_of(changes_[next_]) == revision) ++next_;
}

}  // namespace kv
