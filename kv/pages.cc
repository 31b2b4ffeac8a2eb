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
  if (status.code() == Code::kUnsupported && asked_ != UsersOperation()) {
    asked_ = {};
    return false;
  }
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
  if (search_) return {.then = {*search_}};
  return {.then = {LeasesOperation{.lease = lease_.id,
                                   .keys = true,
                                   .keys_after = lease_.keys.empty() ? "" : lease_.keys.back()}}};
}

bool LeaseKeyPages::take(Status& status, TransactionResult& result) {
  if (status.code() == Code::kUnsupported && !search_ && !lease_.keys.empty()) {
    search_ = {.range = {lease_.keys.back() + '\0', std::string(kToTheEnd)},
               .keys_only = true,
               .revision = revision_,
               .uncounted = true};
    return false;
  }
  revision_ = result.revision;
  if (search_) {
    auto* page = only_result<RangeResult>(status, result);
    if (page != nullptr && !take(*page)) return false;
  } else {
    auto* page = only_result<LeasesResult>(status, result);
    if (page != nullptr && !take(*page)) return false;
  }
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

bool LeaseKeyPages::take(RangeResult& page) {
  if (page.items.empty() || !search_) return true;
  search_->range.begin = page.items.back().key + '\0';
  for (KeyValue& item : page.items) {
    if (item.lease == lease_.id) lease_.keys.push_back(std::move(item.key));
  }
  return !page.more || lease_.keys.size() >= lease_.attached;
}

}  // namespace kv
