#include "kv/row.h"

#include <algorithm>

#include "base/bytes.h"

namespace kv {
namespace {

using base::BigEndianReader;
using base::BigEndianWriter;
using base::Code;
using base::Result;
using base::Status;

constexpr std::uint8_t kPut = 1;
constexpr std::uint8_t kDelete = 2;
constexpr std::uint8_t kReferenceFormat = 2;
constexpr std::uint8_t kCheckpointedLeaseFormat = 2;
constexpr std::uint8_t kWeightedLeaseFormat = 3;
constexpr std::size_t kHistoryKeyBytes = 12;
constexpr std::size_t kLatestHeadBytes = 45;
constexpr std::size_t kEventHeadBytes = 50;  // without the key
constexpr std::string_view kKeyEnd("\0\1", 2);

enum ResultKind : std::uint8_t {
  kRangeResult = 1,
  kPutResult = 2,
  kDeleteResult = 3,
  kCompactResult = 4,
  kRetainResult = 5,
  kGrantResult = 6,
  kRevokeResult = 7,
  kTransactionResult = 8,
  kRightsResult = 9,
};

Status corrupt(const char* row) {
  return Status(Code::kCorrupt, std::string(row) + " row");
}

/// Older formats are converted before they get here, so a lower one is damage.
Status check_format(const char* row, std::uint8_t format, std::uint8_t oldest,
                    std::uint8_t newest) {
  if (format < oldest) return corrupt(row);
  if (format <= newest) return Status::ok();
  return Status(Code::kNewerFormat,
                std::string("a ") + row + " row has format " + std::to_string(format));
}

/// Reads the format byte of a row that has only one format, and checks it.
Status check_format(const char* row, BigEndianReader& reader) {
  return check_format(row, reader.u8(), kRowFormat, kRowFormat);
}

constexpr std::uint8_t position_format(ClusterVersion version) {
  return static_cast<std::uint8_t>(kPositionFormat + version - kFirstClusterVersion);
}

void write_item(const KeyValue& item, BigEndianWriter& to) {
  to.sized(item.key).sized(item.value).u64(item.create_revision.value);
  to.u64(item.modify_revision.value).u64(item.version).u64(item.lease.value).u64(item.time.value);
}

KeyValue read_item(BigEndianReader& from) {
  KeyValue item;
  item.key = from.sized();
  item.value = from.sized();
  item.create_revision = Revision(from.u64());
  item.modify_revision = Revision(from.u64());
  item.version = from.u64();
  item.lease = LeaseId(from.u64());
  item.time = HybridTime(from.u64());
  return item;
}

void write_items(const std::vector<KeyValue>& items, BigEndianWriter& to) {
  to.u32(static_cast<std::uint32_t>(items.size()));
  for (const KeyValue& item : items) write_item(item, to);
}

std::vector<KeyValue> read_items(BigEndianReader& from) {
  std::vector<KeyValue> items;
  for (std::uint32_t n = from.u32(); n > 0 && from.ok(); --n) items.push_back(read_item(from));
  return items;
}

void write_transaction_result(const TransactionResult& result, BigEndianWriter& to);

struct WriteResult {
  BigEndianWriter& to;

  void operator()(const RangeResult& result) {
    to.u8(kRangeResult).u64(result.count).u8(result.more);
    write_items(result.items, to);
  }
  void operator()(const PutResult& result) {
    to.u8(kPutResult).u8(result.previous.has_value());
    if (result.previous) write_item(*result.previous, to);
  }
  void operator()(const DeleteResult& result) {
    to.u8(kDeleteResult).u64(result.deleted);
    write_items(result.previous, to);
  }
  void operator()(const HistoryResult&) { CHECK(false, "a write does not read a history"); }
  void operator()(const CompactResult&) { to.u8(kCompactResult); }
  void operator()(const RetainResult& result) {
    to.u8(kRetainResult).u64(result.previous.revisions).u64(result.previous.age_ms);
  }
  void operator()(const GrantResult& result) { to.u8(kGrantResult).u64(result.lease.value); }
  void operator()(const RevokeResult& result) { to.u8(kRevokeResult).u64(result.deleted); }
  void operator()(const LeasesResult&) { CHECK(false, "a write does not list leases"); }
  void operator()(const TransactionResult& result) {
    to.u8(kTransactionResult);
    write_transaction_result(result, to);
  }
  void operator()(const RightsResult&) { to.u8(kRightsResult); }
  void operator()(const UsersResult&) { CHECK(false, "a write does not list users"); }
};

void write_transaction_result(const TransactionResult& result, BigEndianWriter& to) {
  to.u8(result.succeeded).u64(result.revision.value);
  to.u32(static_cast<std::uint32_t>(result.results.size()));
  for (const OperationResult& each : result.results) std::visit(WriteResult{to}, each);
}

std::optional<TransactionResult> read_transaction_result(BigEndianReader& from, std::size_t depth);

/// `depth`: how many transactions may lie within each other from here on. nullopt: an unknown kind,
/// or too many of them.
std::optional<OperationResult> read_result(BigEndianReader& from, std::size_t depth) {
  switch (from.u8()) {
    case kRangeResult: {
      RangeResult result;
      result.count = from.u64();
      result.more = from.u8() != 0;
      result.items = read_items(from);
      return result;
    }
    case kPutResult: {
      PutResult result;
      if (from.u8() != 0) result.previous = read_item(from);
      return result;
    }
    case kDeleteResult: {
      DeleteResult result;
      result.deleted = from.u64();
      result.previous = read_items(from);
      return result;
    }
    case kCompactResult:
      return CompactResult{};
    case kRetainResult: {
      RetainResult result;
      result.previous.revisions = from.u64();
      result.previous.age_ms = from.u64();
      return result;
    }
    case kRightsResult:
      return RightsResult{};
    case kGrantResult:
      return GrantResult{LeaseId(from.u64())};
    case kRevokeResult:
      return RevokeResult{from.u64()};
    case kTransactionResult: {
      if (depth == 0) return std::nullopt;
      std::optional<TransactionResult> result = read_transaction_result(from, depth - 1);
      if (!result) return std::nullopt;
      return std::move(*result);
    }
  }
  return std::nullopt;
}

std::optional<TransactionResult> read_transaction_result(BigEndianReader& from, std::size_t depth) {
  TransactionResult read;
  read.succeeded = from.u8() != 0;
  read.revision = Revision(from.u64());
  for (std::uint32_t n = from.u32(); n > 0 && from.ok(); --n) {
    std::optional<OperationResult> result = read_result(from, depth);
    if (!result) return std::nullopt;
    read.results.push_back(std::move(*result));
  }
  return read;
}

std::string encode_reply(const Reply& reply) {
  BigEndianWriter to;
  to.u16(static_cast<std::uint16_t>(reply.code)).sized(reply.detail).u64(reply.session.value);
  write_transaction_result(reply.result, to);
  return to.take();
}

/// nullopt: a result has an unknown kind, or bytes are missing or left over.
std::optional<Reply> read_reply(BigEndianReader& from) {
  Reply reply;
  reply.code = static_cast<base::Code>(from.u16());
  reply.detail = from.sized();
  reply.session = SessionId(from.u64());
  std::optional<TransactionResult> result = read_transaction_result(from, Limits().depth);
  if (!result || !from.at_end()) return std::nullopt;
  reply.result = std::move(*result);
  return reply;
}

Outcome read_outcome_head(BigEndianReader& from) {
  Outcome outcome;
  outcome.applied = Index(from.u64());
  outcome.acknowledged_below = from.u64();
  outcome.transaction = from.u64();
  return outcome;
}

void write_latest_head(std::uint8_t format, const KeyValue& item, std::uint32_t sub_index,
                       BigEndianWriter& to) {
  to.u8(format).u64(item.create_revision.value).u64(item.modify_revision.value);
  to.u64(item.version).u64(item.lease.value).u64(item.time.value).u32(sub_index);
}

}  // namespace

std::string encode_latest(const KeyValue& item, std::uint32_t sub_index) {
  BigEndianWriter to(kLatestHeadBytes + item.value.size());
  write_latest_head(kRowFormat, item, sub_index, to);
  return to.raw(item.value).take();
}

std::string encode_reference(const KeyValue& item, std::uint32_t sub_index) {
  BigEndianWriter to(kLatestHeadBytes + 4);
  write_latest_head(kReferenceFormat, item, sub_index, to);
  return to.u32(static_cast<std::uint32_t>(item.value.size())).take();
}

Result<LatestRow> decode_latest(std::string_view bytes) {
  BigEndianReader from(bytes);
  const std::uint8_t format = from.u8();
  Status status = check_format("latest", format, kRowFormat, kReferenceFormat);
  if (!status.is_ok()) return status;
  LatestRow row;
  row.metadata.create_revision = Revision(from.u64());
  row.metadata.modify_revision = Revision(from.u64());
  row.metadata.version = from.u64();
  row.metadata.lease = LeaseId(from.u64());
  row.time = HybridTime(from.u64());
  row.metadata.sub_index = from.u32();
  if (format == kRowFormat) row.value = from.rest();
  row.value_bytes = format == kRowFormat ? row.value.size() : from.u32();
  if (!from.at_end() || row.is_reference() != (format == kReferenceFormat))
    return corrupt("latest");
  return row;
}

KeyValue item_of(std::string_view key, const KeyMetadata& metadata, Version* version) {
  KeyValue item;
  item.key = key;
  item.create_revision = metadata.create_revision;
  item.modify_revision = metadata.modify_revision;
  item.version = metadata.version;
  item.lease = metadata.lease;
  if (version != nullptr) *version = {item.key, item.modify_revision, metadata.sub_index, false};
  return item;
}

std::string history_key(Revision revision, std::uint32_t sub_index) {
  return BigEndianWriter(kHistoryKeyBytes).u64(revision.value).u32(sub_index).take();
}

std::string encode_event(const Event& event, const Version& replaced) {
  const KeyValue& item = event.item;
  BigEndianWriter to(kEventHeadBytes + item.key.size() + item.value.size());
  const auto kind = static_cast<std::uint8_t>(kDelete + static_cast<int>(event.cause));
  to.u8(kRowFormat).u8(event.deleted ? kind : kPut);
  to.u64(replaced.revision.value).u32(replaced.sub_index).u64(item.create_revision.value);
  to.u64(item.version).u64((event.ended_lease ? event.ended_lease : item.lease).value);
  to.u64(item.time.value).sized(item.key).raw(item.value);
  return to.take();
}

Result<Event> decode_event(std::string_view row_key, std::string_view bytes, Version* replaced) {
  BigEndianReader from(bytes);
  Status status = check_format("history", from);
  if (!status.is_ok()) return status;
  Event event;
  const std::uint8_t kind = from.u8();
  event.deleted = kind >= kDelete;
  if (event.deleted) event.cause = static_cast<Cause>(kind - kDelete);
  const Revision replaced_revision(from.u64());
  const std::uint32_t replaced_sub_index = from.u32();
  event.item.create_revision = Revision(from.u64());
  event.item.version = from.u64();
  (kind > kDelete ? event.ended_lease : event.item.lease) = LeaseId(from.u64());
  event.item.time = HybridTime(from.u64());
  event.item.key = from.sized();
  event.item.value = from.rest();
  BigEndianReader from_key(row_key);
  event.item.modify_revision = Revision(from_key.u64());
  event.sub_index = from_key.u32();
  if (!from.at_end() || !from_key.at_end() || kind < kPut || event.cause > kLastCause)
    return corrupt("history");
  if (replaced != nullptr)
    *replaced = {event.item.key, replaced_revision, replaced_sub_index, false};
  return event;
}

std::string_view event_head(std::string_view bytes, std::string_view key) {
  return bytes.substr(0, kEventHeadBytes + key.size());
}

std::string versions_begin(std::string_view key) {
  std::string row_key;
  row_key.reserve(key.size() + 10);
  for (const char c : key) {
    row_key.push_back(c);
    if (c == '\0') row_key.push_back('\xff');
  }
  return row_key.append(kKeyEnd);
}

std::string versions_end(std::string_view key) {
  std::string row_key = versions_begin(key);
  // 00 01 becomes 00 02. That sorts after all versions of `key`, and before those of a key that
  // goes on with a zero byte, which is escaped as 00 ff.
  ++row_key.back();
  return row_key;
}

std::string version_key(std::string_view key, Revision revision) {
  return versions_begin(key) + BigEndianWriter(8).u64(~revision.value).take();
}

std::string encode_version(const Version& version) {
  return BigEndianWriter(6)
      .u8(kRowFormat)
      .u8(version.deleted ? kDelete : kPut)
      .u32(version.sub_index)
      .take();
}

void VersionRow::key_at(Revision at, std::string& to) const {
  to.assign(begin).append(BigEndianWriter(8).u64(~at.value).take());
}

void VersionRow::end(std::string& to) const {
  ++to.assign(begin).back();
}

Result<VersionRow> decode_version_row(std::string_view row_key, std::string_view bytes) {
  BigEndianReader from(bytes);
  Status status = check_format("version", from);
  if (!status.is_ok()) return status;
  VersionRow row{.begin = row_key.substr(0, std::max<std::size_t>(row_key.size(), 8) - 8)};
  const std::uint8_t kind = from.u8();
  row.deleted = kind == kDelete;
  row.sub_index = from.u32();
  if (!from.at_end() || (kind != kPut && kind != kDelete) || !row.begin.ends_with(kKeyEnd))
    return corrupt("version");
  row.revision = Revision(~BigEndianReader(row_key.substr(row.begin.size())).u64());
  return row;
}

Result<Version> decode_version(std::string_view row_key, std::string_view bytes) {
  const Result<VersionRow> row = decode_version_row(row_key, bytes);
  if (!row.is_ok()) return row.status();
  Version version{.revision = row->revision, .sub_index = row->sub_index, .deleted = row->deleted};
  version.key.reserve(row->begin.size());
  std::size_t at = 0;
  // Undoes the escaping, up to the 00 01 at the end of the key.
  for (; at + 1 < row_key.size() && row_key.substr(at, 2) != kKeyEnd; ++at) {
    version.key.push_back(row_key[at]);
    if (row_key[at] == '\0' && row_key[++at] != '\xff') return corrupt("version");
  }
  if (at + 2 + 8 != row_key.size()) return corrupt("version");
  return version;
}

std::string session_key(SessionId session) {
  return BigEndianWriter(8).u64(session.value).take();
}

std::string outcome_key(SessionId session, std::uint64_t sequence) {
  return BigEndianWriter(16).u64(session.value).u64(sequence).take();
}

Result<SessionRowKey> decode_session_key(std::string_view row_key) {
  BigEndianReader from(row_key);
  SessionRowKey key{SessionId(from.u64())};
  const bool outcome = row_key.size() > 8;
  if (outcome) key.sequence = from.u64();
  if (!from.at_end() || !key.session || (outcome && key.sequence == 0)) return corrupt("session");
  return key;
}

// ---- Leases ----

std::string lease_key(LeaseId lease) {
  return BigEndianWriter(8).u64(lease.value).take();
}

std::string attachment_key(LeaseId lease, std::string_view key) {
  return BigEndianWriter(8 + key.size()).u64(lease.value).raw(key).take();
}

std::string encode_attachment() {
  return BigEndianWriter(1).u8(kRowFormat).take();
}

Result<LeaseRowKey> decode_lease_key(std::string_view row_key) {
  BigEndianReader from(row_key);
  LeaseRowKey key{LeaseId(from.u64()), from.rest()};
  if (!from.ok() || !key.lease) return corrupt("lease");
  return key;
}

std::string encode_lease(const LeaseRow& lease) {
  const std::uint8_t format = lease.extra_weight != 0 ? kWeightedLeaseFormat
                              : lease.left_ms != 0    ? kCheckpointedLeaseFormat
                                                      : kRowFormat;
  BigEndianWriter to(61 + lease.user.size());
  to.u8(format);
  to.u64(lease.ttl_ms).u64(lease.session.value).u64(lease.granted.value).u64(lease.attached);
  if (format >= kCheckpointedLeaseFormat) to.u64(lease.left_ms).u64(lease.checkpointed.value);
  if (format == kWeightedLeaseFormat) to.u64(lease.extra_weight);
  if (!lease.user.empty()) to.sized(lease.user);
  return to.take();
}

Result<LeaseRow> decode_lease(LeaseId id, std::string_view bytes) {
  BigEndianReader from(bytes);
  const std::uint8_t format = from.u8();
  Status status = check_format("lease", format, kRowFormat, kWeightedLeaseFormat);
  if (!status.is_ok()) return status;
  LeaseRow lease{.id = id};
  lease.ttl_ms = from.u64();
  lease.session = SessionId(from.u64());
  lease.granted = Index(from.u64());
  lease.attached = from.u64();
  if (format >= kCheckpointedLeaseFormat) {
    lease.left_ms = from.u64();
    lease.checkpointed = Index(from.u64());
    if (format == kWeightedLeaseFormat) lease.extra_weight = from.u64();
    if (lease.left_ms == 0 && lease.extra_weight == 0) return corrupt("lease");
  }
  if (from.ok() && !from.at_end()) lease.user = from.sized();
  if (!from.at_end()) return corrupt("lease");
  return lease;
}

// ---- Sessions ----

std::string encode_session(Index opened, std::string_view user) {
  BigEndianWriter to(13 + user.size());
  to.u8(kRowFormat).u64(opened.value);
  if (!user.empty()) to.sized(user);
  return to.take();
}

Result<Index> decode_session(std::string_view bytes, std::string* user) {
  BigEndianReader from(bytes);
  Status status = check_format("session", from);
  if (!status.is_ok()) return status;
  const Index opened(from.u64());
  const std::string opener(from.ok() && !from.at_end() ? from.sized() : "");
  if (!from.at_end()) return corrupt("session");
  if (user != nullptr) *user = opener;
  return opened;
}

std::string encode_outcome(const Outcome& outcome) {
  std::string reply = encode_reply(outcome.reply);
  if (reply.size() > kOutcomeBytes) {
    Reply shortened = outcome.reply;
    shortened.result.results.clear();
    shortened.detail = "applied at revision " + std::to_string(shortened.result.revision.value) +
                       "; its results of " + std::to_string(reply.size()) +
                       " bytes were too large to keep";
    reply = encode_reply(shortened);
  }
  BigEndianWriter to(25 + reply.size());
  to.u8(kRowFormat).u64(outcome.applied.value).u64(outcome.acknowledged_below);
  return to.u64(outcome.transaction).raw(reply).take();
}

Result<Outcome> decode_outcome(std::string_view bytes) {
  BigEndianReader from(bytes);
  Status status = check_format("outcome", from);
  if (!status.is_ok()) return status;
  Outcome outcome = read_outcome_head(from);
  std::optional<Reply> reply = read_reply(from);
  if (!reply) return corrupt("outcome");
  outcome.reply = std::move(*reply);
  return outcome;
}

Result<Outcome> decode_outcome_head(std::string_view bytes) {
  BigEndianReader from(bytes);
  Status status = check_format("outcome", from);
  if (!status.is_ok()) return status;
  Outcome outcome = read_outcome_head(from);
  if (!from.ok()) return corrupt("outcome");
  return outcome;
}

std::string without_detail(std::string_view outcome) {
  constexpr std::size_t kBeforeDetail = 1 + 3 * 8 + 2;
  BigEndianReader from(outcome);
  std::string kept(from.raw(kBeforeDetail));
  (void)from.sized();
  kept += from.rest();
  return from.ok() ? kept : std::string(outcome);
}

std::string encode_position(const Position& position) {
  BigEndianWriter to(140 + position.configuration.size());
  to.u8(position_format(position.cluster_version))
      .u64(position.applied.value)
      .u64(position.term.value)
      .u64(position.hash.value);
  to.ordinal(position.log_ordinal).u64(position.revision.value).u64(position.time.value);
  to.u64(position.generation).u64(position.digest).sized(position.configuration);
  to.u64(position.compacted.value).u64(position.compacted_time.value);
  to.u64(position.retention.revisions).u64(position.retention.age_ms);
  if (position.cluster_version < kWrongTimes) return to.take();
  const auto& [spans, guess] = position.wrong_times;
  to.u64(position.leap.from.value)
      .u64(position.leap.to.value)
      .u8(position.leap.has_come_back ? 1 : 0);
  to.u8(guess ? 1 : 0).u8(static_cast<std::uint8_t>(spans.size()));
  if (guess) to.u64(guess->after.value).u64(guess->through.value);
  for (const TimeSpan& each : spans) to.u64(each.after.value).u64(each.through.value);
  return to.take();
}

Result<Position> decode_position(std::string_view bytes) {
  BigEndianReader from(bytes);
  const std::uint8_t format = from.u8();
  Status status =
      check_format("position", format, kPositionFormat, position_format(kMaxClusterVersion));
  if (!status.is_ok()) return status;
  Position position;
  position.cluster_version = kFirstClusterVersion + format - kPositionFormat;
  position.applied = Index(from.u64());
  position.term = Term(from.u64());
  position.hash = base::ChainHash{from.u64()};
  position.log_ordinal = from.ordinal();
  position.revision = Revision(from.u64());
  position.time = HybridTime(from.u64());
  position.generation = from.u64();
  position.digest = from.u64();
  position.configuration = from.sized();
  position.compacted = Revision(from.u64());
  position.compacted_time = HybridTime(from.u64());
  position.retention.revisions = from.u64();
  position.retention.age_ms = from.u64();
  if (position.cluster_version >= kWrongTimes) {
    const auto span = [&] { return TimeSpan{HybridTime(from.u64()), HybridTime(from.u64())}; };
    position.leap = {HybridTime(from.u64()), HybridTime(from.u64()), from.u8() != 0};
    const std::uint8_t guesses = from.u8(), spans = from.u8();
    if (guesses > 1 || spans > WrongTimes::kMaxSpans) return corrupt("position");
    if (guesses > 0) position.wrong_times.guess = span();
    for (int i = 0; i < spans; ++i) position.wrong_times.spans.push_back(span());
  }
  if (!from.at_end()) return corrupt("position");
  return position;
}

std::string encode_swept(std::string_view history_row_key) {
  return BigEndianWriter(1 + history_row_key.size()).u8(kRowFormat).raw(history_row_key).take();
}

Result<std::string> decode_swept(std::string_view bytes) {
  BigEndianReader from(bytes);
  Status status = check_format("swept", from);
  if (!status.is_ok()) return status;
  std::string history_row_key(from.raw(kHistoryKeyBytes));
  if (!from.at_end()) return corrupt("swept");
  return history_row_key;
}

}  // namespace kv
