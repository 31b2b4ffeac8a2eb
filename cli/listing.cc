#include "cli/listing.h"

#include <iterator>
#include <utility>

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

/// Whether the operation asks for a single item, so that nothing can follow it.
bool is_of_one(const kv::LeasesOperation& operation) {
  return static_cast<bool>(operation.lease);
}
template <class Operation>
bool is_of_one(const Operation&) {
  return false;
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
    const bool more = page->more && !items_of(*page).empty() && !is_of_one(operation);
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
  Outcome outcome =
      read_all<kv::LeasesResult>(read, kv::LeasesOperation{.lease = id, .keys = true});
  if (!outcome.status.is_ok()) return outcome;
  std::vector<kv::Lease>& leases = result_in<kv::LeasesResult>(outcome)->leases;
  if (leases.empty() || leases.front().keys.size() >= leases.front().attached) return outcome;
  std::vector<std::string>& keys = leases.front().keys;
  // No call can list the keys of a lease from a given key on. So this reads all keys that follow,
  // and takes those of the lease.
  const std::string next = keys.empty() ? std::string(1, '\0') : keys.back() + '\0';
  Outcome rest = read_range(read, {.range = {next, std::string(1, '\0')},
                                   .keys_only = true,
                                   .revision = outcome.result.revision});
  if (!rest.status.is_ok()) return rest;
  std::vector<kv::KeyValue>& items = result_in<kv::RangeResult>(rest)->items;
  for (kv::KeyValue& item : items)
    if (item.lease == id) keys.push_back(std::move(item.key));
  return outcome;
}

}  // namespace client::ctl
