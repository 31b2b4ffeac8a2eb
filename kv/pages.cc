#include "kv/pages.h"

#include <string>
#include <variant>
#include <vector>

namespace kv {
namespace {

using base::Code;
using base::Status;

constexpr int kMaxRestarts = 20;

/// Null, with the reason in `status`, unless the read has one result of this kind.
template <class Result>
Result* only_result(Status& status, TransactionResult& result) {
  if (!status.is_ok()) return nullptr;
  Result* found = result.results.size() == 1 ? std::get_if<Result>(result.results.data()) : nullptr;
  if (found == nullptr) status = {Code::kProtocol, "the answer has another form than the request"};
  return found;
}

/// A page may begin within the last entry of the one before.
template <class Entry, class Part>
void append_entries(std::vector<Entry>& page, std::vector<Part> Entry::*parts,
                    std::vector<Entry>& to) {
  for (Entry& entry : page) {
    if (to.empty() || to.back().name != entry.name) {
      to.push_back(std::move(entry));
      continue;
    }
    for (Part& part : entry.*parts) (to.back().*parts).push_back(std::move(part));
  }
}

}  // namespace

bool UsersPages::take(Status& status, TransactionResult& result) {
  UsersResult* page = only_result<UsersResult>(status, result);
  if (page == nullptr) return true;
  if (asked_.skip == 0) {
    all_ = {.enabled = page->enabled, .all = page->all, .changed = page->changed};
  } else if (page->changed != all_.changed) {
    asked_.skip = 0;
    if (++restarts_ <= kMaxRestarts) return false;
    status = {Code::kUnavailable, "users or roles kept changing while they were listed: try again"};
    return true;
  }
  append_entries(page->users, &User::roles, all_.users);
  append_entries(page->roles, &Role::permissions, all_.roles);
  if (page->next > std::exchange(asked_.skip, page->next)) return false;
  *page = std::move(all_);
  return true;
}

Transaction LeaseKeyPages::next() const {
  return {.then = {LeasesOperation{.lease = lease_.id,
                                   .keys = true,
                                   .keys_after = lease_.keys.empty() ? "" : lease_.keys.back()}}};
}

bool LeaseKeyPages::take(Status& status, TransactionResult& result) {
  auto* page = only_result<LeasesResult>(status, result);
  if (page != nullptr && !take(*page)) return false;
  if (!status.is_ok()) return true;
  LeasesResult all;
  if (lease_.ttl_ms != 0) all.leases.push_back(std::move(lease_));
  result.results.front() = std::move(all);
  return true;
}

bool LeaseKeyPages::take(LeasesResult& page) {
  lease_.ttl_ms = 0;
  if (page.leases.empty()) return true;
  Lease& found = page.leases.front();
  lease_.ttl_ms = found.ttl_ms;
  lease_.attached = found.attached;
  for (std::string& key : found.keys) lease_.keys.push_back(std::move(key));
  return !page.more || found.keys.empty();
}

}  // namespace kv
