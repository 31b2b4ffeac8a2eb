#include "kv/model.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace kv {

using base::Code;

Reply Model::apply(const AppliedEntry& entry) {
  if (cluster_version >= kWrongTimes) leap_.follow(time_, entry.time, revision > compacted);
  const auto go_on = [&](TimeSpan& span) {
    if (span.through == time_ && entry.time.value == time_.value + 1) span.through = entry.time;
  };
  if (!wrong_times_.spans.empty()) go_on(wrong_times_.spans.back());
  if (wrong_times_.guess) go_on(*wrong_times_.guess);
  time_ = std::max(time_, entry.time);
  index_ = entry.index;
  session_ = SessionId();
  Reply reply = apply_command(entry);
  retain();
  return reply;
}

Reply Model::apply_command(const AppliedEntry& entry) {
  Reply reply;
  if (!entry.command || std::holds_alternative<Tick>(*entry.command)) return reply;
  if (std::holds_alternative<Scrub>(*entry.command)) return reply;
  if (const auto* upgrade = std::get_if<Upgrade>(&*entry.command)) {
    cluster_version = std::max(cluster_version, upgrade->version);
    return reply;
  }
  if (const auto* checkpoint = std::get_if<Checkpoint>(&*entry.command)) {
    if (checkpoint->term != entry.term || cluster_version < kLeaseCheckpoints)
      reply.code = Code::kSuperseded;
    return reply;
  }
  if (const auto* told = std::get_if<Distrust>(&*entry.command)) {
    if (cluster_version >= kWrongTimes) distrust(*told);
    return reply;
  }
  if (const auto* ended = std::get_if<Expire>(&*entry.command)) return expire(*ended, entry);
  if (const auto* open = std::get_if<OpenSession>(&*entry.command)) {
    while (sessions.size() >= limits_.sessions)
      sessions.erase(std::min_element(sessions.begin(), sessions.end(), [](auto& a, auto& b) {
        return a.second.last_used < b.second.last_used;
      }));
    std::uint64_t id = open->session.value;
    while (id == 0 || sessions.contains(id)) ++id;
    sessions[id].last_used = entry.index.value;
    reply.session = SessionId(id);
  } else if (const auto* close = std::get_if<CloseSession>(&*entry.command)) {
    if (sessions.erase(close->session.value) == 0) reply.code = Code::kUnknownSession;
  } else {
    return write(std::get<Write>(*entry.command), entry);
  }
  return reply;
}

void Model::distrust(const Distrust& told) {
  leap_.follow(told.kind);
  const auto [after, through] = told.span;
  const bool is_behind = told.kind == Distrust::Kind::kBehind;
  HybridTime last = compacted_time;
  bool has_later = false;
  for (const Event& event : history) {
    if (event.item.modify_revision <= compacted) continue;
    has_later |=
        event.item.time.value + (is_behind ? WrongTimes::kSlackMs << 16 : 0) > through.value;
    if (!has_later) last = event.item.time;
  }
  TimeSpan span{after, std::min(through, time_)};
  if (is_behind && last <= after) span = {};
  if (told.kind == Distrust::Kind::kGuess) {
    if (wrong_times_.explain(through, time_)) return;
    span = {std::max(after, has_later ? std::min(last, through) : through), time_};
  }
  wrong_times_.add(told, span, compacted_time);
}

Reply Model::write(const Write& write, const AppliedEntry& entry) {
  Reply reply;
  if (!write.session || write.sequence == 0 || write.acknowledged_below > write.sequence) {
    reply.code = Code::kInvalidArgument;
    return reply;
  }
  if (!sessions.contains(write.session.value)) {
    reply.code = Code::kUnknownSession;
    return reply;
  }
  Session& session = sessions[write.session.value];
  if (write.sequence < session.acknowledged_below) {
    reply.code = Code::kSequenceForgotten;
    return reply;
  }
  if (session.outcomes.contains(write.sequence)) {
    const Outcome& first = session.outcomes[write.sequence];
    if (!write.seal && first.reply.code != Code::kSealed &&
        first.transaction != write.transaction) {
      reply.code = Code::kSequenceReused;
      return reply;
    }
    reply = first.reply;
    reply.repeated = true;
    return reply;
  }
  const std::uint64_t below = std::max(session.acknowledged_below, write.acknowledged_below);
  if (write.sequence >= below + limits_.session_window) {
    reply.code = Code::kSequenceTooFar;
    return reply;
  }
  if (write.seal) {
    reply.code = Code::kSealed;
    reply.result.revision = revision;
  } else {
    session_ = write.session;
    reply = transact(write.transaction);
  }
  session.acknowledged_below = below;
  session.last_used = entry.index.value;
  session.outcomes[write.sequence] = {write.transaction, reply};
  std::erase_if(session.outcomes, [&](auto& outcome) { return outcome.first < below; });
  return reply;
}

/// Ends one lease after the other, until the limit of deleted keys is reached.
Reply Model::expire(const Expire& expire, const AppliedEntry& entry) {
  Reply reply;
  if (expire.term != entry.term) {
    reply.code = Code::kSuperseded;
  } else {
    std::uint64_t deleted = 0;
    for (const LeaseGrant& ended : expire.leases) {
      if (deleted >= limits_.deleted_keys || deleted >= limits_.v2_deleted_keys) break;
      const auto at = leases.find(ended.lease.value);
      if (at == leases.end() || at->second.granted != ended.granted) continue;
      const std::vector<std::string> keys = at->second.keys;
      deleted += keys.size();
      Transaction end;
      end.then.push_back(RevokeOperation{ended.lease});
      const std::size_t before = history.size();
      transact(end);
      for (std::size_t i = before; i < history.size(); ++i)
        if (history[i].cause == Cause::kRevoked) history[i].cause = Cause::kExpired;
    }
    reply.result.succeeded = true;
  }
  reply.result.revision = revision;
  return reply;
}

bool Model::fenced(const Transaction& transaction) const {
  for (const Fence& fence : transaction.fences) {
    const auto item = items.find(fence.name);
    if (item == items.end() || !item->second.lease) return true;
    if (item->second.create_revision != fence.token) return true;
  }
  return false;
}

Reply Model::transact(const Transaction& transaction) {
  Reply reply;
  reply.result.revision = revision;
  const auto status = validate(transaction, limits_);
  if (!status.is_ok()) {
    reply.code = status.code();
    return reply;
  }
  if (fenced(transaction)) {
    reply.code = Code::kFenced;
    return reply;
  }
  judged_ = items;
  const auto leases_before = leases;
  const std::size_t history_before = history.size();
  const auto past_before = std::tuple(compacted, compacted_time, retention);
  writing_ = revision.next();
  sub_index_ = 0;
  deleted_ = reply_bytes_ = granted_ = 0;
  Answer answer = run(transaction);
  if (const auto* refused = std::get_if<Code>(&answer)) {
    items = judged_;
    leases = leases_before;
    history.resize(history_before);
    std::tie(compacted, compacted_time, retention) = past_before;
    reply.code = *refused;
    return reply;
  }
  if (sub_index_ > 0) revision = writing_;
  reply.result = std::get<TransactionResult>(std::get<OperationResult>(answer));
  stamp(reply.result, revision);
  return reply;
}

Model::Answer Model::run(const Transaction& transaction) {
  TransactionResult result;
  result.succeeded = std::all_of(transaction.compares.begin(), transaction.compares.end(),
                                 [&](const Compare& compare) { return holds(compare); });
  for (const Operation& operation : result.succeeded ? transaction.then : transaction.otherwise) {
    const Answer answer = std::visit([&](const auto& one) { return run(one); }, operation);
    if (std::holds_alternative<Code>(answer)) return answer;
    result.results.push_back(std::get<OperationResult>(answer));
  }
  return OperationResult(result);
}

void Model::stamp(TransactionResult& result, Revision revision) {
  result.revision = revision;
  for (OperationResult& each : result.results)
    if (auto* inner = std::get_if<TransactionResult>(&each)) stamp(*inner, revision);
}

Reply Model::read(const Transaction& transaction) {
  may_read_history_ = true;
  Reply reply = transact(transaction);
  may_read_history_ = false;
  return reply;
}

std::vector<Event> Model::kept() const {
  std::map<std::string, std::size_t> newest;
  for (std::size_t i = 0; i < history.size() && history[i].item.modify_revision <= compacted; ++i)
    newest[history[i].item.key] = i;
  std::vector<Event> events;
  for (std::size_t i = 0; i < history.size(); ++i) {
    const Event& event = history[i];
    const bool superseded = event.item.modify_revision <= compacted &&
                            (event.deleted || newest.at(event.item.key) != i);
    if (!superseded) events.push_back(event);
  }
  return events;
}

bool Model::holds(const Compare& compare) const {
  const auto keys = keys_in({compare.key, compare.end}, judged_);
  if (keys.empty()) return holds(compare, nullptr);
  return std::all_of(keys.begin(), keys.end(),
                     [&](const std::string& key) { return holds(compare, &judged_.at(key)); });
}

bool Model::holds(const Compare& compare, const KeyValue* found) const {
  const bool there = found != nullptr;
  const KeyValue item = there ? *found : KeyValue();
  int order = 0;
  const auto order_of = [&](std::uint64_t n) {
    return n < compare.number ? -1 : n > compare.number ? 1 : 0;
  };
  if (compare.target == CompareTarget::kVersion) order = order_of(item.version);
  if (compare.target == CompareTarget::kCreateRevision)
    order = order_of(item.create_revision.value);
  if (compare.target == CompareTarget::kModifyRevision)
    order = order_of(item.modify_revision.value);
  if (compare.target == CompareTarget::kLease) order = order_of(item.lease.value);
  const bool signs_differ = (item.lease.value ^ compare.number) >> 63 != 0;
  if (compare.target == CompareTarget::kLease && cluster_version >= kSignedLeases && signs_differ)
    order = -order;
  if (compare.target == CompareTarget::kExistence) order = order_of(there ? 1 : 0);
  if (compare.target == CompareTarget::kLockToken)
    order = order_of(item.lease ? item.create_revision.value : 0);
  if (compare.target == CompareTarget::kValue) {
    if (!there) return false;
    order = item.value < compare.value ? -1 : item.value > compare.value ? 1 : 0;
  }
  if (compare.result == CompareResult::kEqual) return order == 0;
  if (compare.result == CompareResult::kNotEqual) return order != 0;
  return compare.result == CompareResult::kLess ? order < 0 : order > 0;
}

std::vector<std::string> Model::keys_in(const KeyRange& range,
                                        const std::map<std::string, KeyValue>& among) {
  std::vector<std::string> keys;
  for (const auto& [key, item] : among) {
    const bool one = range.end.empty() && key == range.begin;
    const bool within = !range.end.empty() && key >= range.begin &&
                        (range.end == std::string(1, '\0') || key < range.end);
    if (one || within) keys.push_back(key);
  }
  return keys;
}

bool Model::room_for(const KeyValue& item) {
  const std::size_t size_bytes = item.key.size() + item.value.size() + 96;
  if (reply_bytes_ != 0 && reply_bytes_ + size_bytes > limits_.range_bytes) return false;
  reply_bytes_ += size_bytes;
  return true;
}

Model::Answer Model::run(const RangeOperation& operation) {
  const bool past = operation.revision || operation.time != HybridTime();
  const auto at = past ? revision_to_read(operation) : revision;
  if (const auto* refused = std::get_if<Code>(&at)) return *refused;
  const auto then = past ? items_at(std::get<Revision>(at)) : items;
  const auto keys = keys_in(operation.range, then);
  RangeResult result;
  result.count = keys.size();
  if (operation.count_only) return result;
  for (const std::string& key : keys) {
    KeyValue item = then.at(key);
    if (operation.keys_only) item.value = "";
    const bool enough = operation.limit != 0 && result.items.size() >= operation.limit;
    if (enough || !room_for(item)) {
      result.more = true;
      break;
    }
    result.items.push_back(item);
  }
  if (operation.uncounted) result.count = result.items.size();
  return result;
}

/// The items as they were after revision `at`, found by replaying the whole history.
std::map<std::string, KeyValue> Model::items_at(Revision at) const {
  std::map<std::string, KeyValue> then;
  for (const Event& event : history) {
    if (event.item.modify_revision > at) break;
    if (event.deleted) {
      then.erase(event.item.key);
    } else {
      then[event.item.key] = event.item;
    }
  }
  return then;
}

std::variant<Revision, Code> Model::revision_to_read(const RangeOperation& operation) const {
  Revision at = operation.revision;
  if (operation.time != HybridTime()) {
    if (operation.time > time_) return Code::kFutureRevision;
    if (operation.time < compacted_time) return Code::kCompacted;
    if (wrong_times_.find(operation.time)) return Code::kFutureRevision;
    at = compacted;
    for (const Event& event : history)
      if (event.item.time <= operation.time) at = std::max(at, event.item.modify_revision);
  }
  if (at > revision) return Code::kFutureRevision;
  if (at < compacted) return Code::kCompacted;
  return at;
}

Model::Answer Model::run(const HistoryOperation& operation) {
  if (!may_read_history_) return Code::kInvalidArgument;
  HistoryResult result;
  const std::vector<Event> all = kept();
  for (auto event = all.rbegin(); event != all.rend(); ++event) {
    if (event->item.key != operation.key) continue;
    if (operation.before && event->item.modify_revision >= operation.before) continue;
    const bool enough = operation.limit != 0 && result.events.size() >= operation.limit;
    if (enough || !room_for(event->item)) {
      result.more = true;
      break;
    }
    result.events.push_back(*event);
  }
  return result;
}

Model::Answer Model::run(const CompactOperation& operation) {
  if (operation.revision >= writing_) return Code::kFutureRevision;
  if (operation.revision <= compacted) return Code::kCompacted;
  compact(operation.revision);
  return CompactResult{};
}

Model::Answer Model::run(const RetainOperation& operation) {
  return RetainResult{std::exchange(retention, operation.retention)};
}

void Model::compact(Revision at) {
  compacted = at;
  for (const Event& event : history)
    if (event.item.modify_revision == at) compacted_time = event.item.time;
}

void Model::retain() {
  if (retention.revisions > 0 &&
      revision - compacted > retention.revisions + retention.revisions / 8 + 100)
    compact(Revision(revision.value - retention.revisions));
  const std::uint64_t now_ms = (leap_.is_on_trial() ? leap_.from : time_).milliseconds();
  if (retention.age_ms == 0 || now_ms < retention.age_ms) return;
  const HybridTime oldest(now_ms - retention.age_ms, 0);
  for (int step = 0; step < 64 && compacted < revision; ++step) {
    const auto next = std::find_if(history.begin(), history.end(), [&](const Event& event) {
      return event.item.modify_revision > compacted;
    });
    if (next->item.time >= oldest) break;
    compact(next->item.modify_revision);
  }
}

Model::Answer Model::run(const PutOperation& operation) {
  PutResult result;
  if ((operation.keep_value || operation.keep_lease) && !items.contains(operation.key))
    return Code::kKeyNotFound;
  KeyValue item{operation.key, operation.value, writing_, writing_, 1, operation.lease, time_};
  if (operation.keep_value) item.value = items.at(operation.key).value;
  if (operation.keep_lease) item.lease = items.at(operation.key).lease;
  if (items.contains(operation.key)) {
    const KeyValue before = items.at(operation.key);
    if (operation.previous && !room_for(before)) return Code::kTooLarge;
    if (operation.previous) result.previous = before;
    item.create_revision = before.create_revision;
    item.version = before.version + 1;
    if (before.lease && before.lease != item.lease) detach(before.lease, operation.key);
  }
  const bool stays = items.contains(operation.key) && items[operation.key].lease == item.lease;
  if (item.lease && !stays) {
    if (!leases.contains(item.lease.value)) return Code::kLeaseNotFound;
    ModelLease& lease = leases.at(item.lease.value);
    ++lease.attached;
    lease.extra_weight += extra_weight(operation.key);
    if (lease.attached + lease.extra_weight > limits_.lease_keys) return Code::kTooLarge;
    if (cluster_version < kLargeDeletes && lease.attached > limits_.v2_lease_keys)
      return Code::kTooLarge;
    lease.keys.push_back(operation.key);
    std::sort(lease.keys.begin(), lease.keys.end());
  }
  items[operation.key] = item;
  log(false, item);
  return result;
}

Model::Answer Model::run(const DeleteOperation& operation) {
  DeleteResult result;
  for (const std::string& key : keys_in(operation.range, items)) {
    if (!count_deleted(1 + extra_weight(key))) return Code::kTooLarge;
    if (operation.previous) {
      if (!room_for(items.at(key))) return Code::kTooLarge;
      result.previous.push_back(items.at(key));
    }
    ++result.deleted;
    erase(key, Cause::kCall);
  }
  return result;
}

std::uint64_t Model::extra_weight(const std::string& key) const {
  return cluster_version < kLargeDeletes ? 0 : (key.size() - 1) / limits_.key_unit_bytes;
}

/// Returns whether the transaction may still delete that much.
bool Model::count_deleted(std::uint64_t weight) {
  deleted_ += weight;
  if (cluster_version < kLargeDeletes && deleted_ > limits_.v2_deleted_keys) return false;
  return deleted_ <= limits_.deleted_keys;
}

void Model::detach(LeaseId id, const std::string& key) {
  ModelLease& lease = leases.at(id.value);
  std::erase(lease.keys, key);
  --lease.attached;
  lease.extra_weight -= std::min(lease.extra_weight, extra_weight(key));
}

void Model::erase(const std::string& key, Cause cause, LeaseId ended) {
  if (const LeaseId lease = items.at(key).lease) detach(lease, key);
  items.erase(key);
  KeyValue tomb;
  tomb.key = key;
  tomb.modify_revision = writing_;
  tomb.time = time_;
  log(true, tomb);
  if (cluster_version < kDeleteCauses) return;
  history.back().cause = cause;
  history.back().ended_lease = ended;
}

Model::Answer Model::run(const GrantOperation& operation) {
  if (leases.size() >= limits_.leases) return Code::kTooLarge;
  std::uint64_t id = operation.lease.value;
  while (id == 0 || (!operation.lease && leases.contains(id))) {
    if (granted_ == 256) return Code::kLeaseExists;
    id = index_.value * 256 + granted_++;
  }
  if (leases.contains(id)) return Code::kLeaseExists;
  leases[id] = {{LeaseId(id), operation.ttl_ms, 0, {}},
                operation.of_session ? session_ : SessionId(),
                index_};
  return GrantResult{LeaseId(id)};
}

Model::Answer Model::run(const RevokeOperation& operation) {
  if (!leases.contains(operation.lease.value)) return Code::kLeaseNotFound;
  const std::vector<std::string> keys = leases.at(operation.lease.value).keys;
  if (!count_deleted(keys.size() + leases.at(operation.lease.value).extra_weight))
    return Code::kTooLarge;
  for (const std::string& key : keys) erase(key, Cause::kRevoked, operation.lease);
  leases.erase(operation.lease.value);
  return RevokeResult{keys.size()};
}

Model::Answer Model::run(const LeasesOperation& operation) {
  if (!may_read_history_) return Code::kInvalidArgument;
  LeasesResult result;
  const auto room = [&](std::size_t size_bytes) {
    const bool fits = reply_bytes_ == 0 || reply_bytes_ + size_bytes <= limits_.range_bytes;
    if (fits) reply_bytes_ += size_bytes;
    return fits;
  };
  for (const auto& [id, lease] : leases) {
    if (operation.lease ? id != operation.lease.value : id <= operation.after.value) continue;
    if ((operation.limit != 0 && result.leases.size() >= operation.limit) || !room(96)) {
      result.more = true;
      break;
    }
    result.leases.push_back(lease);
    result.leases.back().keys.clear();
    for (const std::string& key : lease.keys) {
      if (!operation.keys) break;
      if (key <= operation.keys_after) continue;
      if (!room(key.size() + 96)) {
        result.more = true;
        break;
      }
      result.leases.back().keys.push_back(key);
    }
    if (result.more) break;
  }
  return result;
}

void Model::log(bool deleted, const KeyValue& item) {
  history.push_back(Event{sub_index_++, deleted, item});
}

}  // namespace kv
