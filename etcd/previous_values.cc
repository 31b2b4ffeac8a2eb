#include "etcd/previous_values.h"

#include <algorithm>
#include <utility>

#include "etcd/whole_range.h"
#include "kv/size.h"

namespace etcd {
namespace {

/// A put with version 1 has created the key, so there was nothing before it.
bool lacks_its_previous(const kv::Change& each) {
  return !each.previous && (each.event.deleted || each.event.item.version > 1);
}

}  // namespace

bool lacks_previous(const Changed& batch) {
  return std::ranges::any_of(batch.changes, [&](const kv::Change* each) {
    return each->event.item.modify_revision > batch.previous_above && lacks_its_previous(*each);
  });
}

/// Takes the values out of `found`, one for each of the events `asked`. If the reply had no room
/// for all, the next one begins with the first that is missing.
void PreviousValues::fill_in(std::vector<kv::OperationResult>& found,
                             const std::vector<std::size_t>& asked) {
  for (std::size_t i = 0; i < asked.size(); ++i) {
    auto& range = std::get<kv::RangeResult>(found.at(i));
    next_ = asked[i];
    if (range.items.empty() && range.more) {
      at_once_ = std::max<std::size_t>(i, 1);
      return;
    }
    kv::Change& each = events_[next_++];
    if (range.items.empty()) continue;
    if (revision_ != each.event.item.modify_revision) revision_bytes_ = 0;
    revision_ = each.event.item.modify_revision;
    revision_bytes_ += kv::size_bytes(range.items[0]);
    each.previous = std::move(range.items[0]);
    if (revision_bytes_ > WholeRange::kBytes) return skip_revision_of(asked[i]);
  }
  at_once_ = std::min(at_once_ + at_once_ / 2 + 1, kv::Limits().operations);
}

/// Gives up the rest of one revision. The values of later ones may still be there.
void PreviousValues::skip_revision_of(std::size_t event) {
  const base::Revision revision = events_[event].event.item.modify_revision;
  while (event < events_.size() && events_[event].event.item.modify_revision == revision) ++event;
  next_ = event;
}

kj::Promise<GrpcStatus> PreviousValues::read() {
  std::vector<std::size_t> asked;
  kv::Transaction question;
  for (std::size_t i = next_; i < events_.size() && asked.size() < at_once_; ++i) {
    if (!lacks_its_previous(events_[i])) continue;
    const kv::KeyValue& item = events_[i].event.item;
    asked.push_back(i);
    question.then.emplace_back(kv::RangeOperation{
        .range = {item.key, ""}, .revision = base::Revision(item.modify_revision.value - 1)});
  }
  if (asked.empty()) {
    next_ = events_.size();
    return GrpcStatus();
  }
  return backend_.store->read(std::move(question))
      .then([this, asked = std::move(asked)](client::Outcome&& outcome) {
        if (outcome.status.code() == base::Code::kCompacted) {
          skip_revision_of(asked.front());
          return GrpcStatus();
        }
        GrpcStatus status = backend_.judge(outcome);
        if (status.is_ok()) fill_in(outcome.result.results, asked);
        return status;
      });
}

}  // namespace etcd
