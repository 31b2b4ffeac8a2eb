#include "etcd/watch/previous_values.h"

#include <algorithm>
#include <utility>

#include "etcd/backend/whole_range.h"

namespace etcd {

bool lacks_previous(const Changed& batch) {
  return std::ranges::any_of(batch.changes, [&](const kv::Change* each) {
    return each->event.item.modify_revision > batch.previous_above && kv::lacks_previous(*each);
  });
}

PreviousValues::PreviousValues(Backend& backend, std::vector<kv::Change>& events)
    : backend_(backend), events_(events), pages_(events, WholeRange::kBytes) {}

kj::Promise<GrpcStatus> PreviousValues::read() {
  auto question = pages_.next();
  if (!question) return GrpcStatus();
  return backend_.store->read(*std::move(question)).then([this](client::Outcome&& outcome) {
    if (outcome.status.code() != base::Code::kCompacted) {
      if (GrpcStatus status = backend_.judge(outcome); !status.is_ok()) return status;
    }
    const base::Status taken = pages_.take(outcome.status, outcome.result);
    return taken.is_ok() ? GrpcStatus() : backend_.say(taken);
  });
}

}  // namespace etcd
