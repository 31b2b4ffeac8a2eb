#include "cli/command/listing.h"

#include <iterator>
#include <utility>

#include "kv/pages.h"

namespace client::ctl {
namespace {

template <class T>
void append(std::vector<T>& to, std::vector<T>&& from) {
  to.insert(to.end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
}

std::vector<kv::KeyValue>& items_of(kv::RangeResult& result) {
  return result.items;
}
std::vector<kv::Event>& items_of(kv::HistoryResult& result) {
  return result.events;
}
std::vector<kv::Lease>& items_of(kv::LeasesResult& result) {
  return result.leases;
}

/// Changes `operation` so that it asks for what follows `last`.
void go_on(kv::RangeOperation& operation, const kv::KeyValue& last, base::Revision revision) {
  operation.range = {last.key + '\0', operation.range.end};
  operation.uncounted = true;  // the first answer has the count
  // If the caller gave a revision or a time, all calls read the same state. Otherwise each call
  // would read the newest state, so the later ones name the revision of the first.
  if (!operation.revision && operation.time == base::HybridTime()) operation.revision = revision;
}
void go_on(kv::HistoryOperation& operation, const kv::Event& last, base::Revision) {
  operation.before = last.item.modify_revision;
}
void go_on(kv::LeasesOperation& operation, const kv::Lease& last, base::Revision) {
  operation.after = last.id;
}

/// Returns null if the answer does not have the form that the request asks for.
template <class Result>
Result* result_in(Outcome& outcome) {
  auto& results = outcome.result.results;
  return results.size() == 1 ? std::get_if<Result>(&results.front()) : nullptr;
}

template <class Result, class Operation>
Outcome read_all(const Reader& read, Operation operation) {
  const std::uint64_t limit = operation.limit;
  Outcome all;
  for (bool first = true;; first = false) {
    kv::Transaction transaction;
    transaction.then.push_back(operation);
    Outcome outcome = read(std::move(transaction));
    if (!outcome.status.is_ok()) return outcome;
    Result* page = result_in<Result>(outcome);
    if (page == nullptr) {
      outcome.status = {base::Code::kProtocol, "the answer has another form than the request"};
      return outcome;
    }
    const bool more = page->more && !items_of(*page).empty();
    if (more) go_on(operation, items_of(*page).back(), outcome.result.revision);
    if (first) {
      all = std::move(outcome);
    } else {
      result_in<Result>(all)->more = page->more;
      append(items_of(*result_in<Result>(all)), std::move(items_of(*page)));
    }
    const std::uint64_t got = items_of(*result_in<Result>(all)).size();
    if (!more || (limit != 0 && got >= limit)) return all;
    if (limit != 0) operation.limit = limit - got;
  }
}

template <class Pages>
Outcome read_pages(const Reader& read, Pages pages) {
  for (;;) {
    Outcome outcome = read(pages.next());
    if (pages.take(outcome.status, outcome.result)) return outcome;
  }
}

}  // namespace

Outcome read_range(const Reader& read, kv::RangeOperation operation) {
  return read_all<kv::RangeResult>(read, std::move(operation));
}

Outcome read_history(const Reader& read, kv::HistoryOperation operation) {
  return read_all<kv::HistoryResult>(read, std::move(operation));
}

Outcome read_leases(const Reader& read) {
  return read_all<kv::LeasesResult>(read, kv::LeasesOperation{});
}

Outcome read_lease_keys(const Reader& read, base::LeaseId id) {
  return read_pages(read, kv::LeaseKeyPages(id));
}

Outcome read_users(const Reader& read, kv::UsersOperation operation) {
  return read_pages(read, kv::UsersPages(std::move(operation)));
}

}  // namespace client::ctl
