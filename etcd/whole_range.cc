#include "etcd/whole_range.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "kv/size.h"

namespace etcd {
namespace {

constexpr int kAttempts = 3;

kv::Transaction reading(kv::RangeOperation operation) {
  kv::Transaction transaction;
  transaction.then.push_back(std::move(operation));
  return transaction;
}

void add(kv::RangeResult part, WholeRange& range) {
  for (const kv::KeyValue& item : part.items) range.bytes += kv::size_bytes(item);
  range.held.set(range.bytes);
  std::move(part.items.begin(), part.items.end(), std::back_inserter(range.result.items));
  range.result.more = part.more;
}

/// Keeps only what may be in the answer, so that a range of any size can be sorted for a few keys.
void select_items(WholeRange& range) {
  std::vector<kv::KeyValue>& items = range.result.items;
  if (!items.empty()) range.next = std::max(range.next, items.back().key + '\0');
  if (!range.select) return;
  if (range.select(items)) range.result.more = false;
  range.bytes = 0;
  for (const kv::KeyValue& item : items) range.bytes += kv::size_bytes(item);
  range.held.set(range.bytes);
}

kj::Promise<GrpcStatus> read_from_the_start(Backend& backend, std::shared_ptr<WholeRange> range,
                                            int attempts) {
  return backend.client.read(reading(range->wanted), range->consistency)
      .then([&backend, range](client::Outcome&& outcome) -> kj::Promise<GrpcStatus> {
        GrpcStatus status = backend.judge(outcome);
        if (!status.is_ok()) return status;
        auto part = std::get<kv::RangeResult>(std::move(outcome.result.results.at(0)));
        range->result = {};
        range->result.count = part.count;
        range->bytes = 0;
        range->next.clear();
        range->newest = outcome.result.revision;
        range->at = range->wanted.revision ? range->wanted.revision : range->newest;
        add(std::move(part), *range);
        return read_on(backend, range);
      })
      .then([&backend, range, attempts](GrpcStatus&& status) -> kj::Promise<GrpcStatus> {
        // If the caller wants the newest state, a compaction between two parts is no error.
        const bool overtaken = status.code == kOutOfRange && !range->wanted.revision;
        if (!overtaken || attempts == 1) return kj::mv(status);
        return read_from_the_start(backend, range, attempts - 1);
      });
}

}  // namespace

kj::Promise<GrpcStatus> read_all(Backend& backend, std::shared_ptr<WholeRange> range) {
  return read_from_the_start(backend, std::move(range), kAttempts);
}

kj::Promise<GrpcStatus> read_on(Backend& backend, std::shared_ptr<WholeRange> range) {
  select_items(*range);
  if (range->bytes > range->room_bytes) {
    return GrpcStatus{kResourceExhausted, "holdfast: the answer is too large: read it in parts"};
  }
  if (!range->lacks_items()) return GrpcStatus();
  if (backend.state.memory.is_full()) {
    return GrpcStatus{kResourceExhausted, "etcdserver: too many requests"};
  }
  kv::RangeOperation next = range->wanted;
  next.revision = range->at;
  next.uncounted = true;  // the first part has counted the keys
  if (!range->next.empty()) next.range.begin = range->next;
  if (next.limit > 0) next.limit -= range->result.items.size();
  return backend.client.read(reading(std::move(next)), range->consistency)
      .then([&backend, range](client::Outcome&& outcome) -> kj::Promise<GrpcStatus> {
        GrpcStatus status = backend.judge(outcome);
        // The old state of one member was read so far. The next one may have a still older state.
        const bool behind = outcome.status.code() == base::Code::kFutureRevision &&
                            range->consistency == client::Consistency::kSerializable;
        if (behind) range->consistency = client::Consistency::kLinearizable;
        if (!status.is_ok() && !behind) return status;
        if (!behind) {
          add(std::get<kv::RangeResult>(std::move(outcome.result.results.at(0))), *range);
        }
        return read_on(backend, range);
      });
}

}  // namespace etcd
