#include "etcd/previous_values.h"

#include <algorithm>
#include <utility>

#include "etcd/whole_range.h"
#include "kv/size.h"

namespace etcd {
namespace {

/// A put with version 1 has created the key, so there was nothing before it.
bool lacks_its_previous(const client::WatchEvent& each) {
  return !each.previous && (each.event.deleted || each.event.item.version > 1);
}

struct Completion {
  Completion(Backend& with, std::shared_ptr<client::WatchBatch> what)
      : backend(with), batch(std::move(what)), held(with.state.memory) {}

  Backend& backend;
  const std::shared_ptr<client::WatchBatch> batch;
  std::size_t next = 0;   // the first event that was not dealt with
  std::size_t bytes = 0;  // of the values that were read
  HeldBytes held;
};

/// The next events that lack a value: as many as one transaction can ask for.
std::vector<std::size_t> next_events(const Completion& completion) {
  const auto& events = completion.batch->events;
  std::vector<std::size_t> found;
  for (std::size_t i = completion.next; i < events.size(); ++i) {
    if (found.size() == kv::Limits().operations) break;
    if (lacks_its_previous(events[i])) found.push_back(i);
  }
  return found;
}

/// Takes the values out of `found`, one for each of the events `asked`. If the reply had no room
/// for all, the next one begins with the first that is missing.
void fill_in(std::vector<kv::OperationResult>& found, const std::vector<std::size_t>& asked,
             Completion& completion) {
  for (std::size_t i = 0; i < asked.size(); ++i) {
    auto& range = std::get<kv::RangeResult>(found.at(i));
    completion.next = asked[i];
    if (range.items.empty() && range.more) break;
    ++completion.next;
    if (range.items.empty()) continue;
    completion.bytes += kv::size_bytes(range.items[0]);
    completion.batch->events[asked[i]].previous = std::move(range.items[0]);
  }
  completion.held.set(completion.bytes);
}

/// Gives up the events of one revision, whose previous values are compacted. Those of later
/// revisions may still be there.
void skip_revision_of(std::size_t event, Completion& completion) {
  const auto& events = completion.batch->events;
  const base::Revision revision = events[event].event.item.modify_revision;
  while (event < events.size() && events[event].event.item.modify_revision == revision) ++event;
  completion.next = event;
}

kj::Promise<GrpcStatus> read_missing(std::shared_ptr<Completion> completion) {
  std::vector<std::size_t> asked = next_events(*completion);
  if (asked.empty() || completion->bytes > WholeRange::kBytes) return GrpcStatus();
  kv::Transaction question;
  for (const std::size_t i : asked) {
    const kv::KeyValue& item = completion->batch->events[i].event.item;
    question.then.emplace_back(kv::RangeOperation{
        .range = {item.key, ""}, .revision = base::Revision(item.modify_revision.value - 1)});
  }
  return completion->backend.client.read(std::move(question))
      .then([completion,
             asked = std::move(asked)](client::Outcome&& outcome) -> kj::Promise<GrpcStatus> {
        if (outcome.status.code() == base::Code::kCompacted) {
          skip_revision_of(asked.front(), *completion);
          return read_missing(completion);
        }
        GrpcStatus status = completion->backend.judge(outcome);
        if (!status.is_ok()) return kj::mv(status);
        fill_in(outcome.result.results, asked, *completion);
        return read_missing(completion);
      });
}

}  // namespace

bool lacks_previous(const client::WatchBatch& batch) {
  return std::any_of(batch.events.begin(), batch.events.end(), lacks_its_previous);
}

kj::Promise<GrpcStatus> add_previous(Backend& backend, std::shared_ptr<client::WatchBatch> batch) {
  return read_missing(std::make_shared<Completion>(backend, std::move(batch)));
}

}  // namespace etcd
