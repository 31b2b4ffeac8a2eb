// The fields are spliced into the bytes. The encoders of kv/row.h will move on to later layouts,
// while its decoders read format 3 for ever.
#include "storage/format1/rows.h"

#include <utility>

#include "base/bytes.h"
#include "kv/reading.h"

namespace storage::format1 {
namespace {

using base::BigEndianWriter;
using base::Code;
using base::Result;
using base::Status;
using kv::Space;

constexpr char kOldPositionFormat = 2, kConvertedPositionFormat = 4;
constexpr std::size_t kIdBytes = 8;  // the whole key of a session or a lease
constexpr std::size_t kAcknowledgedBelowAt = 9;

/// Where format 3 has a field that format 1 lacks.
struct NewField {
  std::size_t at = 0;
  std::size_t size_bytes = 0;
};
constexpr NewField kSubIndex{41, 4};         // of a key
constexpr NewField kReplacedVersion{2, 12};  // of an event
constexpr NewField kOpeningEntry{1, 8};      // of a session
constexpr NewField kTransactionHash{17, 8};  // of an outcome
constexpr NewField kGrantingEntry{17, 8};    // of a lease

NewField new_field_of(const kv::EngineRow& row) {
  const bool is_id = row.key.size() == kIdBytes;
  if (row.space == Space::kLatest) return kSubIndex;
  if (row.space == Space::kHistory) return kReplacedVersion;
  if (row.space == Space::kSessions) return is_id ? kOpeningEntry : kTransactionHash;
  return row.space == Space::kLeases && is_id ? kGrantingEntry : NewField();
}

Status damaged(const std::string& why) {
  return {Code::kCorrupt, "a state of format 1: " + why};
}

void set_number(std::string& value, std::size_t at, std::uint64_t number) {
  value.replace(at, 8, BigEndianWriter().u64(number).view());
}

Status check_key(const kv::EngineRow& row, kv::RowReader& rows) {
  kv::Version version;
  const auto item =
      kv::latest_item(row.key, row.value, kv::Wanted::kEverything, rows, nullptr, &version);
  if (!item) return item.status();
  const auto event = kv::event_of(version, rows);
  if (!event) return event.status();
  return event->item == item.value() ? Status::ok() : damaged("a key differs from its last event");
}

Status check_event(const kv::EngineRow& row, base::Revision compacted, kv::RowReader& rows) {
  kv::Version replaced;
  const auto event = kv::decode_event(row.key, row.value, &replaced);
  if (!event) return event.status();
  const bool replaces = event->deleted || event->item.version > 1;
  if (!replaced.revision) {
    if (!replaces || event->item.modify_revision <= compacted) return Status::ok();
    return damaged("an event lacks the version that it replaced");
  }
  const auto before = kv::event_of(replaced, rows);
  if (!before) return before.status();
  if (replaces && before->item.key == event->item.key) return Status::ok();
  return damaged("an event does not follow the version before it");
}

}  // namespace

bool is_position(std::string_view bytes) {
  return bytes.starts_with(kOldPositionFormat);
}

Result<kv::Position> decode_position(std::string_view bytes) {
  if (!is_position(bytes)) return damaged("its position has another format");
  return kv::decode_position(kConvertedPositionFormat + std::string(bytes.substr(1)));
}

Status RowConverter::add(const std::vector<kv::EngineRow>& rows) {
  std::vector<kv::EngineRow> converted = rows;
  for (kv::EngineRow& row : converted) {
    if (Status status = convert(row); !status.is_ok()) return status;
  }
  if (Status status = to_.add(converted); !status.is_ok()) return status;
  for (const kv::EngineRow& row : rows) {
    if (row.space != Space::kVersions || !options_.links) continue;
    if (Status status = link(row); !status.is_ok()) return status;
  }
  return Status::ok();
}

Status RowConverter::convert(kv::EngineRow& row) const {
  const NewField field = new_field_of(row);
  if (row.value.empty() || row.value.size() < field.at) return damaged("a row is too short");
  row.value.insert(field.at, field.size_bytes, '\0');
  if (row.space == Space::kSessions) {
    const auto key = kv::decode_session_key(row.key);
    if (!key) return key.status();
    if (key->sequence == 0) {
      set_number(row.value, field.at, key->session.value);  // the id was the index of that entry
    } else if (options_.completes_outcomes) {
      complete_outcome(row.value, key->sequence, std::nullopt);
    }
  }
  if (row.space == Space::kLeases && field.size_bytes > 0) {
    // This only tells a lease from a later one with its id. No first entry has granted one.
    set_number(row.value, field.at, 1);
  }
  if (row.space == Space::kMeta && row.key == kv::kPositionKey && is_position(row.value)) {
    row.value.front() = kConvertedPositionFormat;
  }
  return Status::ok();
}

/// Keys and events come before the versions, so they are in the store by now. The versions of a key
/// come newest first: the first is the key's own, and each other was replaced by the one before it.
Status RowConverter::link(const kv::EngineRow& version_row) {
  const auto version = kv::decode_version(version_row.key, version_row.value);
  if (!version) return version.status();
  const kv::Version newer = std::exchange(last_, version.value());
  const bool newest = newer.key != last_.key;
  if (last_.deleted || (newest && last_.sub_index == 0)) return Status::ok();
  kv::EngineRow row{Space::kLatest, last_.key, ""};
  BigEndianWriter field;
  if (!newest) {
    row = {Space::kHistory, kv::history_key(newer.revision, newer.sub_index), ""};
    field.u64(last_.revision.value);
  }
  field.u32(last_.sub_index);
  auto value = to_.get(row.space, row.key);
  if (!value) return value.status();
  if (!value.value()) return damaged("a version has no key or event");
  row.value = std::move(*value.value());
  row.value.replace(new_field_of(row).at, field.view().size(), field.view());
  return to_.add({std::move(row)});
}

void complete_outcome(std::string& value, std::uint64_t sequence,
                      std::optional<std::uint64_t> transaction_hash) {
  if (transaction_hash) return set_number(value, kTransactionHash.at, *transaction_hash);
  if (sequence < UINT64_MAX) set_number(value, kAcknowledgedBelowAt, sequence + 1);
}

Status check_row(const kv::EngineRow& original, base::Revision compacted,
                 kv::RowReader& converted) {
  const auto value = converted.get(original.space, original.key);
  if (!value) return value.status();
  const kv::EngineRow row{original.space, original.key, value.value().value_or("")};
  const NewField field = new_field_of(row);
  if (row.value.size() != original.value.size() + field.size_bytes) {
    return damaged("a row is missing after the conversion");
  }
  const std::size_t from = row.space == Space::kMeta ? 1 : 0;  // the position's format changes
  const std::string rest = std::string(row.value).erase(field.at, field.size_bytes);
  if (rest.compare(from, rest.size(), original.value, from) != 0) {
    return damaged("a row has changed in the conversion");
  }
  if (row.space == Space::kLatest) return check_key(row, converted);
  return row.space == Space::kHistory ? check_event(row, compacted, converted) : Status::ok();
}

}  // namespace storage::format1
