#include "holdfast/client.h"

#include <algorithm>

#include "client/endpoint_metrics.h"
#include "client/whole_answers.h"
#include "holdfast/conversion.h"
#include "holdfast/worker.h"

namespace holdfast {
namespace {

using Read = Result<TransactionResult>;
using Write = Written<TransactionResult>;

/// `convert` makes the answer of an outcome, on the library's thread.
template <class T>
AnswerPtr<T> ask_read(Worker& worker, kv::Transaction transaction, const ReadOptions& options,
                      T (*convert)(client::Outcome&&)) {
  const auto consistency = options.serializable ? client::Consistency::kSerializable
                                                : client::Consistency::kLinearizable;
  const auto staleness_ms =
      static_cast<std::uint32_t>(std::min<std::uint64_t>(to_ms(options.max_staleness), UINT32_MAX));
  return worker.ask<T>([transaction = std::move(transaction), consistency, staleness_ms, convert](
                           Inside& inside, const AnswerPtr<T>& answer) mutable {
    inside.give(
        answer,
        client::read_whole(*inside.client, std::move(transaction), consistency, staleness_ms)
            .then([convert](client::Outcome&& outcome) { return convert(std::move(outcome)); }));
  });
}

AnswerPtr<Write> ask_write(Worker& worker, Transaction transaction) {
  return worker.ask<Write>([transaction = to_kv(std::move(transaction))](
                               Inside& inside, const AnswerPtr<Write>& answer) mutable {
    inside.give(answer, client::write_whole(*inside.client, std::move(transaction))
                            .then([&inside](client::Outcome&& outcome) {
                              Write written = written_result(std::move(outcome));
                              if (written.outcome() == Outcome::kUnknown)
                                inside.has_unknown_writes = true;
                              return written;
                            }));
  });
}

/// Each of these calls sent one operation, but the answer does not hold the one result for it.
Error malformed(Reason reason) {
  return {reason, "the answer has another form than the request"};
}

/// A transaction of one operation.
Transaction single(Operation operation, const WriteOptions& options) {
  Transaction transaction;
  transaction.then.push_back(std::move(operation));
  transaction.fences = options.fences;
  return transaction;
}

struct RangeAtRevision {
  kv::RangeResult range;
  base::Revision revision;
};

Result<RangeAtRevision> range_of(client::Outcome&& outcome) {
  if (!outcome.status.is_ok()) return read_result(std::move(outcome)).error();
  auto& results = outcome.result.results;
  auto* range = results.size() == 1 ? std::get_if<kv::RangeResult>(&results.front()) : nullptr;
  if (range == nullptr) return malformed(Reason::kFailed);
  return RangeAtRevision{std::move(*range), outcome.result.revision};
}

Result<RangeAtRevision> read_range(Worker& worker, KeyRange keys, const ReadOptions& options,
                                   base::HybridTime time = {}) {
  kv::Transaction transaction;
  transaction.then.push_back(kv::RangeOperation{.range = to_kv(std::move(keys)),
                                                .limit = options.limit,
                                                .keys_only = options.keys_only,
                                                .revision = base::Revision(options.revision),
                                                .time = time});
  auto answer = worker.wait(ask_read(worker, std::move(transaction), options, range_of));
  if (answer.ok() && options.revision != 0)
    answer.value().revision = base::Revision(options.revision);
  return answer;
}

Result<TimedRange> with_times(Result<RangeAtRevision> read) {
  if (!read.ok()) return read.error();
  kv::RangeResult range = std::move(read).value().range;
  TimedRange timed{{}, range.count};
  for (kv::KeyValue& item : range.items) {
    const Timestamp time{item.time.milliseconds(), item.time.counter()};
    timed.items.push_back({from_kv(std::move(item)), time});
  }
  return timed;
}

}  // namespace

Timestamp Timestamp::of(std::chrono::system_clock::time_point time) {
  return {to_ms(std::chrono::floor<std::chrono::milliseconds>(time.time_since_epoch())),
          UINT16_MAX};
}

Client::Client(const Options& options) : worker_(std::make_shared<Worker>(options)) {}

Written<Revision> Client::put(std::string key, std::string value, const WriteOptions& options) {
  Operation put = Operation::put(std::move(key), std::move(value), options.lease);
  return revision_of(write(single(std::move(put), options)));
}

Written<std::uint64_t> Client::del(std::string key, const WriteOptions& options) {
  return del_range(KeyRange::key(std::move(key)), options);
}

Written<std::uint64_t> Client::del_range(KeyRange keys, const WriteOptions& options) {
  const Write written = write(single(Operation::del_range(std::move(keys)), options));
  if (written.outcome() != Outcome::kApplied) return {written.error(), written.id()};
  const std::vector<OperationResult>& results = written.value().results;
  if (results.size() != 1) return {malformed(Reason::kUnknownOutcome), written.id()};
  return results.front().count;
}

Written<Revision> Client::compare_and_swap(std::string key, Revision modify_revision,
                                           std::string value, const WriteOptions& options) {
  Transaction transaction = single(Operation::put(key, std::move(value), options.lease), options);
  transaction.compares.push_back(Compare::unchanged(std::move(key), modify_revision));
  return revision_of(swapped(write(std::move(transaction))));
}

Write Client::write(Transaction transaction) {
  return worker_->wait(ask_write(*worker_, std::move(transaction)));
}

std::future<Write> Client::write_async(Transaction transaction) {
  return ask_write(*worker_, std::move(transaction))->future();
}

Write Client::resolve(const WriteId& id) {
  if (id.session == 0 || id.sequence == 0)
    return Error{Reason::kUnknownOutcome, "the client was given up before this write had an id"};
  return worker_->wait(worker_->ask<Write>([id](Inside& inside, const AnswerPtr<Write>& answer) {
    inside.give(answer, inside.client->resolve(base::SessionId(id.session), id.sequence)
                            .then([id](client::Outcome&& outcome) {
                              return resolved_result(std::move(outcome), id);
                            }));
  }));
}

Result<std::optional<KeyValue>> Client::get(std::string key, const ReadOptions& options) {
  Result<Range> range = get_range(KeyRange::key(std::move(key)), options);
  if (!range.ok()) return range.error();
  std::vector<KeyValue> items = std::move(range).value().items;
  if (items.empty()) return std::optional<KeyValue>();
  return std::optional<KeyValue>(std::move(items.front()));
}

Result<Range> Client::get_range(KeyRange keys, const ReadOptions& options) {
  auto read = read_range(*worker_, std::move(keys), options);
  if (!read.ok()) return read.error();
  auto [found, revision] = std::move(read).value();
  Range range{{}, found.count, revision.value};
  for (kv::KeyValue& item : found.items) range.items.push_back(from_kv(std::move(item)));
  return range;
}

Result<TimedRange> Client::get_timed(KeyRange keys, const ReadOptions& options) {
  return with_times(read_range(*worker_, std::move(keys), options));
}

Result<TimedRange> Client::get_at(KeyRange keys, Timestamp time, const ReadOptions& options) {
  const base::HybridTime at(time.milliseconds, time.counter);
  if (time.milliseconds == 0 || at.milliseconds() != time.milliseconds)
    return Error{Reason::kInvalid,
                 "the time is zero or out of range; it counts milliseconds since 1970"};
  if (options.revision != 0)
    return Error{Reason::kInvalid, "a read is at a time or at a revision, not at both"};
  return with_times(read_range(*worker_, std::move(keys), options, at));
}

Read Client::read(Transaction transaction, const ReadOptions& options) {
  return worker_->wait(ask_read(*worker_, to_kv(std::move(transaction)), options, read_result));
}

std::future<Read> Client::read_async(Transaction transaction, const ReadOptions& options) {
  return ask_read(*worker_, to_kv(std::move(transaction)), options, read_result)->future();
}

Result<std::vector<Endpoint>> Client::endpoints() {
  using All = Result<std::vector<Endpoint>>;
  return worker_->wait(worker_->ask<All>([](Inside& inside, const AnswerPtr<All>& answer) {
    std::vector<Endpoint> all;
    for (auto& each : inside.client->report()) all.push_back(to_endpoint(std::move(each)));
    answer->give(std::move(all));
  }));
}

Result<std::string> Client::metrics() {
  using Text = Result<std::string>;
  return worker_->wait(worker_->ask<Text>([](Inside& inside, const AnswerPtr<Text>& answer) {
    answer->give(client::metrics_of(inside.client->report()));
  }));
}

}  // namespace holdfast
