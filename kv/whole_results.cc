#include "kv/whole_results.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <variant>

namespace kv {
namespace {

const std::string& above_all_keys() {
  static const std::string kAbove(Limits().key_bytes + 1, '\xff');
  return kAbove;
}

/// With an `end` that compares as a key does.
KeyRange bounded(KeyRange range) {
  if (range.end.empty()) range.end = range.begin + '\0';
  if (range.end == kToTheEnd) range.end = above_all_keys();
  return range;
}

/// The other way round.
KeyRange unbounded(KeyRange range) {
  if (range.end == above_all_keys()) range.end = kToTheEnd;
  return range;
}

bool returns_items(const Operation& operation) {
  if (const auto* put = std::get_if<PutOperation>(&operation)) return put->previous;
  if (const auto* erase = std::get_if<DeleteOperation>(&operation)) return erase->previous;
  return std::holds_alternative<RangeOperation>(operation);
}

/// Empty if the list returns no items.
std::vector<Operation> without_values(const std::vector<Operation>& list) {
  std::vector<Operation> all;
  if (std::ranges::none_of(list, returns_items)) return all;
  for (const Operation& each : list) {
    const auto* put = std::get_if<PutOperation>(&each);
    all.push_back(put == nullptr ? each : PutOperation{.key = put->key});
  }
  return all;
}

bool has_changed_keys(const OperationResult& result) {
  const auto* erased = std::get_if<DeleteResult>(&result);
  return std::holds_alternative<PutResult>(result) || (erased != nullptr && erased->deleted > 0);
}

bool is_of_the_past(const RangeOperation& range) {
  return range.revision || range.time != HybridTime();
}

base::Status another_form() {
  return {base::Code::kProtocol, "the answer has another form than the request"};
}

}  // namespace

std::vector<RangeOperation> parts_between_writes(const RangeOperation& range,
                                                 std::vector<KeyRange> written, Revision after) {
  const KeyRange all = bounded(range.range);
  std::vector<RangeOperation> parts;
  std::string from = all.begin;
  const auto add = [&](const std::string& until, Revision at) {
    const std::string end = std::min(until, all.end);
    if (end <= from) return;
    parts.emplace_back(range).range = unbounded({std::exchange(from, end), end});
    parts.back().revision = at;
  };
  const Revision before(after.value - 1);
  std::ranges::sort(written, {}, &KeyRange::begin);
  for (const KeyRange& each : written) {
    add(each.begin, before);
    add(bounded(each).end, after);
  }
  add(all.end, before);
  return parts;
}

WholeResults::WholeResults(const Transaction& asked)
    : ran_(without_values(asked.then)), otherwise_(without_values(asked.otherwise)) {}

base::Status WholeResults::begin(TransactionResult& result) {
  if (!result.succeeded) ran_ = std::move(otherwise_);
  has_written_ = std::ranges::any_of(result.results, has_changed_keys);
  if (ran_.empty()) return {};
  if (result.results.size() == ran_.size()) {
    plan(result);
    return {};
  }
  result.results.clear();
  for (Operation& each : ran_) {
    auto* range = std::get_if<RangeOperation>(&each);
    has_written_ = has_written_ || range == nullptr;
    if (range != nullptr && !is_of_the_past(*range)) range->revision = result.revision;
  }
  reads_again_ = !has_written_;
  if (reads_again_) return {};
  return {base::Code::kSequenceForgotten,
          "it had to be sent again, and the cluster does not keep results of that size"};
}

Transaction WholeResults::next() const {
  return {.then = reads_again_ ? ran_ : std::vector<Operation>{parts_.back()}};
}

base::Status WholeResults::take(TransactionResult& page, TransactionResult& result) {
  if (std::exchange(reads_again_, false)) {
    if (page.results.size() != ran_.size()) return another_form();
    result.results = std::move(page.results);
    plan(result);
    return {};
  }
  auto* found = page.results.size() == 1 ? std::get_if<RangeResult>(page.results.data()) : nullptr;
  if (found == nullptr || (found->more && found->items.empty())) return another_form();
  const RangeOperation& asked = std::get<RangeOperation>(ran_[at_]);
  auto& all = std::get<RangeResult>(result.results[at_]);
  std::ranges::move(found->items, std::back_inserter(all.items));
  if (found->more) {
    parts_.back().range.begin = all.items.back().key + '\0';
  } else {
    parts_.pop_back();
  }
  if (asked.uncounted) all.count = all.items.size();
  all.more = asked.uncounted ? !parts_.empty() : all.count > all.items.size();
  if (asked.limit != 0 && all.items.size() >= asked.limit) parts_.clear();
  if (parts_.empty()) {
    ++at_;
    plan(result);
  } else if (asked.limit != 0) {
    parts_.back().limit = asked.limit - all.items.size();
  }
  return {};
}

void WholeResults::plan(TransactionResult& result) {
  for (; at_ < ran_.size(); ++at_) {
    const OperationResult& each = result.results[at_];
    if (const auto* put = std::get_if<PutOperation>(&ran_[at_])) written_.push_back({put->key, ""});
    if (const auto* erase = std::get_if<DeleteOperation>(&ran_[at_]))
      written_.push_back(erase->range);
    const auto* asked = std::get_if<RangeOperation>(&ran_[at_]);
    const auto* found = std::get_if<RangeResult>(&each);
    if (asked == nullptr || found == nullptr || !found->more ||
        (asked->limit != 0 && found->items.size() >= asked->limit))
      continue;
    RangeOperation rest = *asked;
    rest.uncounted = true;
    if (rest.limit != 0) rest.limit -= found->items.size();
    if (!found->items.empty()) rest.range.begin = found->items.back().key + '\0';
    if (!is_of_the_past(rest) && !has_written_) rest.revision = result.revision;
    parts_ = is_of_the_past(rest) ? std::vector{rest}
                                  : parts_between_writes(rest, written_, result.revision);
    std::ranges::reverse(parts_);
    if (!parts_.empty()) return;
  }
}

}  // namespace kv
