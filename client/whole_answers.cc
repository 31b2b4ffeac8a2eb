#include "client/whole_answers.h"

#include <string>
#include <utility>

#include <kj/timer.h>

#include "base/cause.h"
#include "kv/previous_pages.h"
#include "kv/whole_results.h"

namespace client {
namespace {

/// Reads an earlier revision, which any member may do. If the asked one is behind, the leader does.
kj::Promise<Outcome> read_past(Client& client, kv::Transaction transaction,
                               Consistency consistency) {
  if (consistency == Consistency::kLinearizable) return client.read(std::move(transaction));
  auto asked = client.read(transaction, consistency);
  return asked.then(
      [&client, again = std::move(transaction)](Outcome&& outcome) mutable -> kj::Promise<Outcome> {
        if (outcome.status.is_ok()) return std::move(outcome);
        return client.read(std::move(again));
      });
}

/// Requires: `outcome` is that of the transaction, and `failure` is why it cannot be completed.
Outcome incomplete(Outcome&& outcome, const kv::WholeResults& whole, const base::Status& failure) {
  outcome.status = failure;
  outcome.result.results.clear();
  outcome.lacks_results = whole.has_written();
  if (!outcome.lacks_results) return std::move(outcome);
  const bool is_own = failure.code() == base::Code::kSequenceForgotten;
  outcome.status = {
      base::Code::kSequenceForgotten,
      "the write was applied at revision " + std::to_string(outcome.result.revision.value) +
          (outcome.result.succeeded ? "" : ", with its list for compares that fail") +
          ", but its results are lost: " + (is_own ? failure.detail() : base::cause_of(failure)) +
          ". Do not repeat it. The revision before has the values that it has replaced"};
  return std::move(outcome);
}

kj::Promise<Outcome> read_rest(Client& client, kv::WholeResults&& whole, Outcome&& outcome,
                               Consistency consistency) {
  if (whole.is_whole()) return std::move(outcome);
  auto read = read_past(client, whole.next(), consistency);
  return read.then([&client, whole = std::move(whole), outcome = std::move(outcome),
                    consistency](Outcome&& page) mutable -> kj::Promise<Outcome> {
    if (page.status.is_ok()) page.status = whole.take(page.result, outcome.result);
    if (!page.status.is_ok()) return incomplete(std::move(outcome), whole, page.status);
    return read_rest(client, std::move(whole), std::move(outcome), consistency);
  });
}

kj::Promise<Outcome> completed(Client& client, kv::WholeResults&& whole, kj::Promise<Outcome> first,
                               Consistency consistency) {
  return first.then([&client, whole = std::move(whole),
                     consistency](Outcome&& outcome) mutable -> kj::Promise<Outcome> {
    if (!outcome.status.is_ok()) return std::move(outcome);
    outcome.lacks_results = false;
    if (const base::Status begun = whole.begin(outcome.result); !begun.is_ok())
      return incomplete(std::move(outcome), whole, begun);
    return read_rest(client, std::move(whole), std::move(outcome), consistency);
  });
}

kj::Promise<base::Status> read_previous_pages(Client& client, kj::Timer& timer,
                                              kv::PreviousPages& pages, std::uint64_t generation) {
  if (pages.has_given_up()) {
    return base::Status(base::Code::kTooLarge,
                        "the previous values of one revision take more than 1 GiB; watch fewer "
                        "keys, or leave out previous values");
  }
  auto question = pages.next();
  if (!question) return base::Status();
  return read_past(client, *std::move(question), Consistency::kSerializable)
      .then([&client, &timer, &pages, generation](Outcome&& page) -> kj::Promise<base::Status> {
        if (page.status.is_ok() && page.header.generation != generation)
          return base::Status(base::Code::kRolledBack,
                              "the cluster was recovered during the watch");
        const base::Status status = pages.take(page.status, page.result);
        if (status.is_ok()) return read_previous_pages(client, timer, pages, generation);
        if (!status.retryable()) return status;
        constexpr auto kPause = 200 * kj::MILLISECONDS;
        return timer.afterDelay(kPause).then([&client, &timer, &pages, generation] {
          return read_previous_pages(client, timer, pages, generation);
        });
      });
}

}  // namespace

kj::Promise<Outcome> read_whole(Client& client, kv::Transaction transaction,
                                Consistency consistency, std::uint32_t max_staleness_ms) {
  kv::WholeResults whole(transaction);
  return completed(client, std::move(whole),
                   client.read(std::move(transaction), consistency, max_staleness_ms), consistency);
}

kj::Promise<Outcome> write_whole(Client& client, kv::Transaction transaction) {
  kv::WholeResults whole(transaction);
  return completed(client, std::move(whole), client.write(std::move(transaction)),
                   Consistency::kLinearizable);
}

kj::Promise<base::Status> read_previous(Client& client, kj::Timer& timer,
                                        std::vector<kv::Change>& changes,
                                        std::uint64_t generation) {
  auto pages = kj::heap<kv::PreviousPages>(changes, kPreviousBytesOfRevision);
  auto read = read_previous_pages(client, timer, *pages, generation);
  return read.attach(kj::mv(pages));
}

}  // namespace client
