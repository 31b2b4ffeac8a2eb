#include "kv/transaction.h"

#include <algorithm>
#include <deque>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "kv/choose.h"
#include "kv/leases.h"
#include "kv/reading.h"
#include "kv/rights_rows.h"
#include "kv/row.h"

namespace kv {
namespace {

using base::Code;
using base::Result;
using base::Status;

// The kinds of effects in the digest; 0 is a put and 1 a delete. Members with different software
// versions compare digests, so the numbers must never change.
constexpr std::uint64_t kCompacts = 2;
constexpr std::uint64_t kRetains = 3;
constexpr std::uint64_t kGrants = 4;
constexpr std::uint64_t kRevokes = 5;
constexpr std::uint64_t kChangesRights = 6;

/// How many lease ids one entry can choose. An id is made of the entry's index and a number below
/// this.
constexpr std::uint64_t kLeasesOfEntry = 256;

/// Whether a failure is a refusal, which is the same on every member. The engine, whose failures
/// concern only this member, never returns these codes.
///
/// A refusal becomes the outcome of the write. A client that sends the write again gets it again.
/// So none of these codes may be retryable: the client would repeat the write until its timeout.
bool is_refusal(Code code) {
  switch (code) {
    case Code::kTooLarge:
    case Code::kInvalidArgument:
    case Code::kCompacted:
    case Code::kFutureRevision:
    case Code::kLeaseNotFound:
    case Code::kLeaseExists:
    case Code::kKeyNotFound:
    case Code::kFenced:
    case Code::kUnauthenticated:
    case Code::kPermissionDenied:
      return true;
    default:
      return false;
  }
}

/// The limits of this transaction: one with a range delete may visit more.
Limits limits_of(const Transaction& transaction, Limits limits) {
  const bool deletes_range = any_operation(transaction, [](const Operation& each) {
    const auto* erase = std::get_if<DeleteOperation>(&each);
    return erase != nullptr && !erase->range.end.empty();
  });
  if (deletes_range) {
    limits.visited_keys = limits.deleting_visited_keys;
    limits.visited_bytes = limits.deleting_visited_bytes;
  }
  return limits;
}

/// Runs the operations of one transaction. There is one function for each kind of operation.
class Execution {
 public:
  /// `budget`: what the compares have left of it. `kept_bytes`: its own bound for the values that
  /// puts keep. `by` must outlive this.
  Execution(const Basis& basis, const Author& by, const Limits& limits, const ReadBudget& budget,
            std::uint64_t kept_bytes, Overlay& overlay)
      : revision_(basis.past.revision.next()),
        cluster_version_(basis.cluster_version),
        index_(basis.index),
        session_(basis.session),
        counts_(basis.counts),
        end_of_leases_(basis.end_of_leases),
        leases_(basis.leases),
        own_leases_(basis.own_leases),
        by_(by),
        rights_before_(basis.rights),
        past_(basis.past),
        retention_(basis.retention),
        limits_(limits),
        overlay_(overlay),
        room_(limits.range_bytes),
        budget_(budget),
        kept_{.bytes = kept_bytes} {}

  Status operator()(const RangeOperation& operation);
  Status operator()(const PutOperation& operation);
  Status operator()(const DeleteOperation& operation);
  Status operator()(const HistoryOperation&) {
    return Status(Code::kInvalidArgument, "a write reads the history of a key");
  }
  Status operator()(const CompactOperation& operation);
  Status operator()(const RetainOperation& operation);
  Status operator()(const GrantOperation& operation);
  Status operator()(const RevokeOperation& operation);
  Status operator()(const LeasesOperation&) {
    return Status(Code::kInvalidArgument, "a write lists leases");
  }
  Status operator()(const RightsOperation& operation);
  Status operator()(const UsersOperation&) {
    return Status(Code::kInvalidArgument, "a write lists users");
  }
  Status operator()(const Transaction&) {
    CHECK(false, "choose() puts the operations of an inner transaction in its place");
    return Status::ok();
  }

  std::vector<OperationResult> take_results() { return std::move(results_); }
  std::uint32_t written() const { return written_; }
  std::uint64_t effects() const { return effects_.value(); }
  const Past& past() const { return past_; }
  const Retention& retention() const { return retention_; }
  std::vector<LeaseChange> take_lease_changes() { return std::move(lease_changes_); }
  std::uint64_t deleted() const { return deleted_; }
  /// Null if no operation has changed them.
  std::shared_ptr<const Rights> rights() const { return rights_; }

 private:
  using VisitRow = std::function<Status(std::string_view key, std::string_view row)>;
  Status visit(const KeyRange& range, const VisitRow& visit_row);
  Status previous_too_large() const {
    return Status(Code::kTooLarge, "the previous values asked for take more than " +
                                       std::to_string(limits_.range_bytes) + " bytes");
  }
  /// A key to be deleted, and its lease.
  struct Found {
    Version version;
    LeaseId lease;
  };
  Status count_deleted(std::uint64_t keys, std::uint64_t extra_weight);
  Status collect_deleted(const DeleteOperation& operation, std::deque<Found>* keys,
                         DeleteResult* result);
  Status find_versions(std::deque<Found>& keys);
  Status erase(std::deque<Found> keys, Cause cause);
  Status move_key(const std::string& key, LeaseId from, LeaseId to);
  Result<LeaseId> unused_lease();
  Status check_share() const;
  void write(Event event, const Version& replaced);

  const Revision revision_;  // of the changes that this transaction makes
  const ClusterVersion cluster_version_;
  const Index index_;
  const SessionId session_;
  Counts* const counts_;
  const Cause end_of_leases_;
  std::uint64_t leases_;      // how many there are
  std::uint64_t own_leases_;  // how many of them the author has granted
  const Author& by_;
  const Rights& rights_before_;
  std::shared_ptr<Rights> rights_;
  std::uint64_t taken_ids_ = 0;  // of the ids that this entry can choose: these are taken
  std::vector<LeaseChange> lease_changes_;
  Past past_;
  Retention retention_;
  const Limits& limits_;
  Overlay& overlay_;
  std::vector<OperationResult> results_;
  ReplyRoom room_;
  ReadBudget budget_;  // for all range operations together
  ReadBudget kept_;
  std::uint64_t deleted_ = 0;       // keys
  std::uint64_t extra_weight_ = 0;  // of these keys
  std::uint32_t written_ = 0;
  base::Hasher effects_;
};

Status Execution::visit(const KeyRange& range, const VisitRow& visit_row) {
  if (range.end.empty()) {
    Result<std::optional<std::string>> row = overlay_.get(Space::kLatest, range.begin);
    if (!row.is_ok()) return row.status();
    return row.value() ? visit_row(range.begin, *row.value()) : Status::ok();
  }
  Status visited;
  const std::string_view end = range.end == kToTheEnd ? std::string_view() : range.end;
  const Status scanned = overlay_.scan(Space::kLatest, range.begin, end,
                                       [&](std::string_view key, std::string_view row) {
                                         visited = visit_row(key, row);
                                         return visited.is_ok();
                                       });
  return scanned.is_ok() ? visited : scanned;
}

Status Execution::operator()(const RangeOperation& operation) {
  const Result<Revision> at = revision_to_read(operation, past_, overlay_);
  if (!at.is_ok()) return at.status();
  RangeScan scan(operation, at.value(), past_.compacted, room_);
  if (cluster_version_ >= kWritesSkipVersions) scan.skip_other_versions();
  const Status status = scan.advance(overlay_, budget_);
  if (!status.is_ok()) return status;
  if (!scan.done()) return visits_too_much(limits_, budget_);
  results_.emplace_back(scan.take());
  return Status::ok();
}

Status Execution::operator()(const CompactOperation& operation) {
  const Revision revision = operation.revision;
  if (revision > past_.revision)
    return Status(Code::kFutureRevision,
                  "the newest revision is " + std::to_string(past_.revision.value));
  if (revision <= past_.compacted)
    return Status(Code::kCompacted,
                  "it was compacted at " + std::to_string(past_.compacted.value) + " before");
  Result<Event> first = event_of(Version{.revision = revision}, overlay_);
  if (!first.is_ok()) return first.status();
  past_.compacted = revision;
  past_.compacted_time = first->item.time;
  effects_.add(kCompacts).add(revision.value);
  results_.emplace_back(CompactResult{});
  return Status::ok();
}

Status Execution::operator()(const RetainOperation& operation) {
  results_.emplace_back(RetainResult{std::exchange(retention_, operation.retention)});
  effects_.add(kRetains).add(retention_.revisions).add(retention_.age_ms);
  return Status::ok();
}

Status Execution::operator()(const RightsOperation& operation) {
  if (rights_ == nullptr) rights_ = std::make_shared<Rights>(rights_before_);
  const Status changed = change(*rights_, operation, limits_, index_);
  if (!changed.is_ok()) return changed;
  const Permission& permission = operation.permission;
  effects_.add(kChangesRights).add(static_cast<std::uint64_t>(operation.kind)).add(operation.user);
  effects_.add(operation.role).add(operation.password).add(permission.range.begin);
  effects_.add(permission.range.end).add(std::uint64_t{permission.read});
  effects_.add(std::uint64_t{permission.write}).add(std::uint64_t{operation.rights});
  results_.emplace_back(RightsResult{});
  return Status::ok();
}

Status Execution::operator()(const PutOperation& operation) {
  Version replaced;
  const Wanted wanted =
      operation.previous || operation.keep_value ? Wanted::kEverything : Wanted::kMetadata;
  Result<std::optional<KeyValue>> found = find_latest(operation.key, wanted, overlay_, &replaced);
  if (!found.is_ok()) return found.status();
  std::optional<KeyValue>& previous = found.value();
  if ((operation.keep_value || operation.keep_lease) && !previous)
    return Status(Code::kKeyNotFound, "key '" + operation.key + "'");
  if (operation.keep_value) {
    budget_.spend(3 * previous->value.size());
    if (budget_.bytes == 0) return visits_too_much(limits_, budget_);
    kept_.spend(3 * previous->value.size());
    if (kept_.bytes == 0)
      return Status(Code::kTooLarge,
                    "the puts of the transaction keep too many large values: split it");
  }
  Event event;
  event.item.key = operation.key;
  event.item.value = operation.keep_value ? previous->value : operation.value;
  event.item.create_revision = previous ? previous->create_revision : revision_;
  event.item.version = previous ? previous->version + 1 : 1;
  const LeaseId lease_before = previous ? previous->lease : LeaseId();
  event.item.lease = operation.keep_lease ? lease_before : operation.lease;
  PutResult result;
  if (operation.previous && previous) {
    if (!room_.take(*previous)) return previous_too_large();
    result.previous = std::move(previous);
  }
  const Status moved = move_key(operation.key, lease_before, event.item.lease);
  if (!moved.is_ok()) return moved;
  write(std::move(event), replaced);
  results_.emplace_back(std::move(result));
  return Status::ok();
}

Status Execution::count_deleted(std::uint64_t keys, std::uint64_t extra_weight) {
  deleted_ += keys;
  extra_weight_ += extra_weight;
  if (deleted_ + extra_weight_ <= limits_.deleted_keys) return Status::ok();
  return Status(Code::kTooLarge, "the transaction deletes more than " +
                                     std::to_string(limits_.deleted_keys) + " keys" +
                                     (extra_weight_ > 0 ? how_long_keys_count(limits_) : ""));
}

Status Execution::collect_deleted(const DeleteOperation& operation, std::deque<Found>* keys,
                                  DeleteResult* result) {
  return visit(operation.range, [&](std::string_view key, std::string_view row) {
    if (const Status counted = count_deleted(1, weight_of(key, limits_) - 1); !counted.is_ok())
      return counted;
    Version version;
    const Wanted wanted = operation.previous ? Wanted::kEverything : Wanted::kMetadata;
    Result<KeyValue> item = latest_item(key, row, wanted, overlay_, nullptr, &version);
    if (!item.is_ok()) return item.status();
    keys->push_back({std::move(version), item->lease});
    if (!operation.previous) return Status::ok();
    if (!room_.take(item.value())) return previous_too_large();
    result->previous.push_back(std::move(item).value());
    return Status::ok();
  });
}

Status Execution::operator()(const DeleteOperation& operation) {
  std::deque<Found> keys;
  DeleteResult result;
  const Status status = collect_deleted(operation, &keys, &result);
  if (!status.is_ok()) return status;
  result.deleted = keys.size();
  results_.emplace_back(std::move(result));
  return erase(std::move(keys), Cause::kCall);
}

Status Execution::erase(std::deque<Found> keys, Cause cause) {
  for (; !keys.empty(); keys.pop_front()) {
    Found& found = keys.front();
    const Status moved = move_key(found.version.key, found.lease, LeaseId());
    if (!moved.is_ok()) return moved;
    Event event;
    event.deleted = true;
    if (cluster_version_ >= kDeleteCauses) {
      event.cause = cause;
      if (cause != Cause::kCall) event.ended_lease = found.lease;
    }
    event.item.key = std::move(found.version.key);
    write(std::move(event), found.version);
  }
  return Status::ok();
}

/// Detaches the key from the lease `from` and attaches it to `to`. 0 stands for no lease.
Status Execution::move_key(const std::string& key, LeaseId from, LeaseId to) {
  if (from == to) return Status::ok();
  if (from) {
    const Status detached = detach(from, key, limits_, overlay_);
    if (!detached.is_ok()) return detached;
  }
  return to ? attach(to, key, limits_, overlay_) : Status::ok();
}

/// Chooses the id for a new lease. Each entry has a range of ids of its own. Clients may have
/// chosen some of these ids for their leases, so taken ones are skipped.
Result<LeaseId> Execution::unused_lease() {
  for (; taken_ids_ < kLeasesOfEntry; ++taken_ids_) {
    const LeaseId lease(index_.value * kLeasesOfEntry + taken_ids_);
    const Result<std::optional<LeaseRow>> found = find_lease(lease, overlay_);
    if (!found.is_ok()) return found.status();
    if (!found.value()) return lease;
  }
  return Status(Code::kLeaseExists, "every id that this entry could give is taken");
}

/// A user may have no more leases than are left for all others. So however many users take all that
/// they can get, there is something left for the next one.
Status Execution::check_share() const {
  if (leases_ >= limits_.leases)
    return Status(Code::kTooLarge, "there are " + std::to_string(leases_) + " leases already");
  const std::uint64_t left = limits_.leases - leases_;
  if (own_leases_ < left || may_do_everything(rights_before_, by_)) return Status::ok();
  return Status(Code::kTooLarge, "'" + by_.user + "' has " + std::to_string(own_leases_) +
                                     " leases, and no more than " + std::to_string(left) +
                                     " are left for all others: end some of yours first");
}

Status Execution::operator()(const GrantOperation& operation) {
  if (const Status share = check_share(); !share.is_ok()) return share;
  const bool has_no_owner = operation.has_no_owner && cluster_version_ >= kOwnerlessGrants;
  // Such a lease counts for nobody's share.
  if (has_no_owner && !may_do_everything(rights_before_, by_))
    return Status(Code::kPermissionDenied, "only 'root' may grant a lease without an owner");
  const std::string owner = has_no_owner ? "" : by_.user;
  LeaseId lease = operation.lease;
  if (!lease) {
    const Result<LeaseId> unused = unused_lease();
    if (!unused.is_ok()) return unused.status();
    lease = unused.value();
  } else {
    const Result<std::optional<LeaseRow>> found = find_lease(lease, overlay_);
    if (!found.is_ok()) return found.status();
    if (found.value()) return Status(Code::kLeaseExists, "lease " + base::to_hex(lease.value));
  }
  const SessionId renewer = operation.of_session ? session_ : SessionId();
  put_lease({.id = lease,
             .ttl_ms = operation.ttl_ms,
             .session = renewer,
             .granted = index_,
             .attached = 0,
             .user = owner},
            overlay_);
  ++leases_;
  if (owner == by_.user) ++own_leases_;
  lease_changes_.push_back(
      {LeaseChange::Kind::kGranted, lease, operation.ttl_ms, renewer, index_, owner});
  effects_.add(kGrants).add(lease.value).add(operation.ttl_ms).add(renewer.value);
  results_.emplace_back(GrantResult{lease});
  return Status::ok();
}

/// Fills in the newest version of each of these keys, which are in order. Nobody limits how large
/// the values of a lease are together, so they are not read.
Status Execution::find_versions(std::deque<Found>& keys) {
  if (keys.empty()) return Status::ok();
  auto next = keys.begin();
  std::string wanted = version_key(next->version.key, past_.revision);
  Status decoded;
  const Status scanned =
      scan_skipping(overlay_, Space::kVersions, wanted, versions_end(keys.back().version.key),
                    budget_, [&](std::string_view key, std::string_view row) {
                      const Result<Version> version = decode_version(key, row);
                      decoded = version.status();
                      if (!version.is_ok() || version->deleted || version->key != next->version.key)
                        return false;
                      next->version = version.value();
                      if (++next == keys.end()) return false;
                      wanted = version_key(next->version.key, past_.revision);
                      return true;
                    });
  if (!scanned.is_ok()) return scanned;
  if (!decoded.is_ok() || next == keys.end()) return decoded;
  return Status(Code::kCorrupt, "a lease has a key that is not there");
}

Status Execution::operator()(const RevokeOperation& operation) {
  const LeaseId lease = operation.lease;
  const Result<std::optional<LeaseRow>> found = find_lease(lease, overlay_);
  if (!found.is_ok()) return found.status();
  if (!found.value()) return Status(Code::kLeaseNotFound, "lease " + base::to_hex(lease.value));
  Status status = count_deleted(found.value()->attached, found.value()->extra_weight);
  if (!status.is_ok()) return status;
  std::deque<Found> keys;
  status = scan_attached(lease, overlay_, [&](std::string_view key) {
    keys.push_back({{.key = std::string(key)}, lease});
    return true;
  });
  RevokeResult result{keys.size()};
  if (status.is_ok()) status = find_versions(keys);
  if (status.is_ok()) status = erase(std::move(keys), end_of_leases_);
  if (!status.is_ok()) return status;
  remove_lease(lease, overlay_);
  --leases_;
  if (found.value()->user == by_.user) --own_leases_;
  lease_changes_.push_back(
      {.kind = LeaseChange::Kind::kEnded, .lease = lease, .user = found.value()->user});
  effects_.add(kRevokes).add(lease.value);
  results_.emplace_back(result);
  return Status::ok();
}

/// `replaced`: the version that the key had before.
void Execution::write(Event event, const Version& replaced) {
  KeyValue& item = event.item;
  item.modify_revision = revision_;
  item.time = past_.time;
  event.sub_index = written_++;
  effects_.add(std::uint64_t{event.deleted}).add(item.key).add(item.value);
  effects_.add(item.create_revision.value).add(item.modify_revision.value).add(item.version);
  effects_.add(item.lease.value).add(item.time.value);
  if (counts_ != nullptr && (event.deleted || item.version == 1))
    counts_->add(revision_, item.key, !event.deleted);
  store_event(std::move(event), replaced, cluster_version_, overlay_);
}

}  // namespace

void store_event(Event event, const Version& replaced, ClusterVersion version, Overlay& overlay) {
  KeyValue& item = event.item;
  overlay.put_new(Space::kHistory, history_key(item.modify_revision, event.sub_index),
                  encode_event(event, replaced));
  const bool refers = version >= kValuesOnce && item.value.size() >= kLargeValueBytes;
  std::optional<std::string> latest;
  if (!event.deleted) latest = (refers ? encode_reference : encode_latest)(item, event.sub_index);
  overlay.put_version(std::move(item.key), std::move(latest), item.modify_revision,
                      event.sub_index);
}

Result<Executed> execute(const Transaction& transaction, const Basis& basis, const Limits& newest,
                         Overlay& overlay) {
  overlay.set_savepoint();
  Executed executed;
  executed.result.revision = basis.past.revision;
  executed.past = basis.past;
  executed.retention = basis.retention;
  if (const Status may = check(basis.rights, transaction, &overlay); !may.is_ok()) {
    if (!is_refusal(may.code())) return may;
    executed.refusal = may;
    return executed;
  }
  const Limits in_force = limits_at(newest, basis.cluster_version);
  const Limits limits = limits_of(transaction, in_force);
  ReadBudget budget{.bytes = limits.visited_bytes, .rows = limits.visited_keys, .replicated = true};
  Result<Chosen> chosen = choose(transaction, limits, budget, overlay);
  if (is_refusal(chosen.status().code())) {
    executed.refusal = chosen.status();
    return executed;
  }
  if (!chosen.is_ok()) return chosen.status();
  Execution execution(basis, transaction.by, limits, budget, in_force.visited_bytes, overlay);
  for (const Operation* operation : chosen->operations) {
    const Status status = std::visit(execution, *operation);
    if (is_refusal(status.code())) {
      overlay.roll_back();
      if (basis.counts != nullptr) basis.counts->roll_back(basis.past.revision.next());
      executed.refusal = status;
      return executed;
    }
    if (!status.is_ok()) return status;
  }
  executed.written = execution.written();
  executed.effects = execution.effects();
  executed.past = execution.past();
  executed.retention = execution.retention();
  executed.lease_changes = execution.take_lease_changes();
  executed.deleted = execution.deleted();
  executed.rights = execution.rights();
  if (executed.rights != nullptr) store_rights(basis.rights, *executed.rights, overlay);
  if (executed.written > 0) executed.past.revision = basis.past.revision.next();
  executed.result = std::move(chosen->result);
  fill(executed.result, executed.past.revision, execution.take_results());
  return executed;
}

}  // namespace kv
