#include "kv/scrub.h"

#include <optional>

#include "base/bytes.h"
#include "base/hash.h"
#include "kv/rights_rows.h"
#include "kv/row.h"

namespace kv {
namespace {

constexpr std::size_t kHistoryRange = 16;  // those before are for keys; the other spaces follow
constexpr std::size_t kRevisionBytes = 8;

/// The revision of a row in kHistory or kVersions, taken from its key; nullopt for all other rows.
std::optional<Revision> revision_of(const EngineRow& row) {
  if (row.key.size() < kRevisionBytes) return std::nullopt;
  const std::string_view key = row.key;
  if (row.space == Space::kHistory) return Revision(base::BigEndianReader(key).u64());
  if (row.space != Space::kVersions) return std::nullopt;
  return Revision(~base::BigEndianReader(key.substr(key.size() - kRevisionBytes)).u64());
}

std::size_t range_of(const EngineRow& row) {
  switch (row.space) {
    case Space::kLatest:
      return row.key.empty() ? 0 : static_cast<unsigned char>(row.key.front()) >> 4;
    case Space::kHistory:
      return kHistoryRange;
    case Space::kVersions:
      return kHistoryRange + 1;
    case Space::kSessions:
    case Space::kMeta:
      return kHistoryRange + 2;
    default:
      return kHistoryRange + 3;
  }
}

}  // namespace

std::string name_of_scrub_range(std::size_t range) {
  static constexpr const char* kNames[] = {"history", "versions", "sessions and users", "leases"};
  if (range >= kHistoryRange) return kNames[range - kHistoryRange];
  const char digit = "0123456789abcdef"[range];
  return std::string("keys ") + digit + "0.." + digit + "f";
}

void ScrubReading::add(const EngineRow& row) {
  const std::optional<Revision> revision = revision_of(row);
  if (row.space == Space::kMeta && !row.key.starts_with(kRightsPrefix)) return;
  if (revision && *revision <= frozen_.position.compacted) return;
  std::uint64_t& digest = digests_[range_of(row)];
  const bool skips_text = frozen_.position.cluster_version >= kScrubSkipsTexts &&
                          row.space == Space::kSessions && row.key.size() > session_key({}).size();
  base::Hasher hasher;
  hasher.add(digest).add(row.key);
  digest = (skips_text ? hasher.add(without_detail(row.value)) : hasher.add(row.value)).value();
}

/// Adds the event that a key refers to, unless the history's digest has it. Returns the bytes read.
/// A row that is damaged, or whose event is missing, only makes the digest differ.
base::Result<std::size_t> ScrubReading::add_referred(const EngineRow& row) {
  if (row.space != Space::kLatest) return std::size_t{0};
  const base::Result<LatestRow> latest = decode_latest(row.value);
  if (!latest || !latest->is_reference()) return std::size_t{0};
  const KeyMetadata& at = latest->metadata;
  if (at.modify_revision > frozen_.position.compacted) return std::size_t{0};
  const auto event =
      frozen_.rows->get(Space::kHistory, history_key(at.modify_revision, at.sub_index));
  if (!event) return event.status();
  const std::string_view bytes = event.value() ? std::string_view(*event.value()) : "";
  std::uint64_t& digest = digests_[range_of(row)];
  digest = base::Hasher().add(digest).add(bytes).value();
  return bytes.size();
}

base::Result<bool> ScrubReading::advance(std::size_t slice_bytes) {
  if (added_ == page_.rows.size()) {
    auto page = frozen_.rows->read(page_.next.value_or(EngineCursor()), slice_bytes);
    if (!page) return page.status();
    page_ = std::move(page).value();
    added_ = 0;
  }
  for (std::size_t referred_bytes = 0; added_ < page_.rows.size(); ++added_) {
    if (referred_bytes > slice_bytes) return true;
    add(page_.rows[added_]);
    const base::Result<std::size_t> read = add_referred(page_.rows[added_]);
    if (!read) return read.status();
    referred_bytes += read.value();
  }
  if (page_.next) return true;
  // The running digest covers the effects of every entry, so it goes into the digest of the
  // history.
  digests_[kHistoryRange] =
      base::Hasher().add(digests_[kHistoryRange]).add(frozen_.position.digest).value();
  frozen_.rows.reset();
  return false;
}

}  // namespace kv
