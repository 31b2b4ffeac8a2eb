#include "storage/log/log_guard.h"

#include <algorithm>

namespace storage {
namespace {

std::string number(base::Index index) {
  return std::to_string(index.value);
}

/// Reads one of the small rows. Sets log.damage if it is missing or damaged.
template <class T>
std::optional<T> read_row(const LogRows& rows, std::string_view key, std::string_view name,
                          std::optional<T> (*decode)(std::string_view), ReadableLog& log) {
  auto value = rows.get(key);
  if (!value.is_ok()) {
    log.damage = "the log's " + std::string(name) + " cannot be read: " + value.status().detail();
    return std::nullopt;
  }
  if (!value->has_value()) {
    log.damage = "the log's " + std::string(name) + " is missing";
    return std::nullopt;
  }
  auto decoded = decode(*value.value());
  if (!decoded) log.damage = "the checksum of the log's " + std::string(name) + " does not hold";
  return decoded;
}

/// Checks the row of the next entry and adds the entry to `log`. Returns false, with the reason in
/// log.damage, if the row is missing or damaged.
bool take_entry(std::string_view key, std::string_view value, ReadableLog& log) {
  const base::Index expected = log.marker.index + (log.metas.size() + 1);
  const auto index = index_of_key(key);
  if (!index) {
    log.damage = "a row of the log behind entry " + number(expected.previous()) + " is unknown";
  } else if (*index != expected) {
    log.damage = "entry " + number(expected) + " of the log is missing, though entry " +
                 number(*index) + " is there";
  }
  if (log.damage) return false;
  const auto row = decode_entry(*index, value);
  if (!row) {
    log.damage = "the checksum of entry " + number(expected) + " does not hold";
    return false;
  }
  const base::ChainHash previous = log.metas.empty() ? log.marker.hash : log.metas.back().hash;
  if (raft::chain_hash(previous, *row->entry) != row->entry->hash) {
    log.damage = "the chain of hashes breaks at entry " + number(expected) +
                 ": it is not the one that was written after entry " + number(expected.previous());
    return false;
  }
  log.metas.push_back(
      {row->entry->term, row->entry->hash, static_cast<std::uint32_t>(row->entry->size_bytes())});
  log.recovered.ordinal = std::max(log.recovered.ordinal, row->ordinal);
  return true;
}

std::string describe(const Claim& claim) {
  return "ordinal " + to_string(claim.ordinal) + " (last entry " + number(claim.last) +
         " of term " + std::to_string(claim.term.value) + ")";
}

/// Says what is lost if the log does not reach as far as the claim; nullopt if it does. At the same
/// ordinal, both must name the same last entry.
std::optional<std::string> find_shortfall(const Claim& recovered, const Claim& claim,
                                          std::string_view who) {
  const bool agrees = claim.ordinal < recovered.ordinal ||
                      (claim.ordinal == recovered.ordinal && claim == recovered);
  if (agrees) return std::nullopt;
  return "synced data is lost: the log ends at " + describe(recovered) + ", but " +
         std::string(who) + " that " + describe(claim) + " was durable";
}

}  // namespace

ReadableLog read_log(const LogRows& rows) {
  ReadableLog log;
  const auto hard_state =
      read_row<raft::HardState>(rows, kHardStateKey, "term and vote", decode_hard_state, log);
  const auto ordinal = read_row<base::Ordinal>(rows, kOrdinalKey, "ordinal", decode_ordinal, log);
  const auto openings = read_row<std::vector<raft::EarlierOpening>>(
      rows, kOpeningsKey, "list of earlier openings", decode_openings, log);
  const auto marker =
      read_row<raft::EntryId>(rows, kMarkerKey, "first-index marker", decode_marker, log);
  if (const auto claim = rows.get(kClaimKey); !claim.is_ok() || claim.value())
    log.claim = read_row<Claim>(rows, kClaimKey, "claim", decode_claim, log);
  if (hard_state) log.hard_state = *hard_state;
  if (ordinal) log.recovered.ordinal = *ordinal;
  if (openings) log.openings = *openings;
  if (!marker) return log;
  log.marker = *marker;
  // If a small row is damaged, that is what gets reported. The entries are read all the same, so
  // that they can be kept.
  auto damaged_row = std::exchange(log.damage, std::nullopt);
  const base::Status status = rows.scan_entries(
      entry_key(log.marker.index.next()),
      [&](std::string_view key, std::string_view value) { return take_entry(key, value, log); });
  if (!status.is_ok() && !log.damage) {
    log.damage = "the log cannot be read behind entry " +
                 number(log.marker.index + log.metas.size()) + ": " + status.detail();
  }
  if (damaged_row) log.damage = std::move(damaged_row);
  log.recovered.last = log.marker.index + log.metas.size();
  log.recovered.term = log.metas.empty() ? log.marker.term : log.metas.back().term;
  return log;
}

std::optional<std::string> find_loss(const ReadableLog& log, const Evidence& evidence) {
  if (!evidence.log_opened && !evidence.watermark) {
    return "the log and its watermark are both unreadable: this member is wiped, even its votes "
           "are "
           "forgotten (" +
           evidence.log_error + ")";
  }
  if (!evidence.log_opened) return "the log cannot be opened: " + evidence.log_error;
  if (log.damage) return "synced data is damaged: " + *log.damage;
  if (!evidence.watermark) {
    return "the watermark is missing or unreadable, so nothing tells whether the log is whole";
  }
  auto loss = find_shortfall(log.recovered, evidence.watermark->claim, "the watermark says");
  if (!loss && evidence.claim) {
    loss = find_shortfall(log.recovered, *evidence.claim, "its own write-ahead log says");
  }
  if (!loss && log.claim) loss = find_shortfall(log.recovered, *log.claim, "its last batch says");
  if (loss) return loss;
  if (evidence.watermark->hard_state.term > log.hard_state.term) {
    return "synced data is lost: the log knows of term " +
           std::to_string(log.hard_state.term.value) + " only, but the watermark says that term " +
           std::to_string(evidence.watermark->hard_state.term.value) + " was durable";
  }
  if (log.recovered.term > log.hard_state.term) {
    return "synced data is lost: the log's last entry is of term " +
           std::to_string(log.recovered.term.value) + ", but it knows of term " +
           std::to_string(log.hard_state.term.value) + " only";
  }
  return std::nullopt;
}

LogContents contents_of(const ReadableLog& log, const raft::HardState& hard_state,
                        const std::optional<std::string>& quarantine) {
  LogContents contents;
  contents.hard_state = hard_state;
  contents.recovered_ordinal = contents.durable_ordinal = log.recovered.ordinal;
  contents.earlier_openings = log.openings;
  contents.marker = log.marker;
  contents.metas = log.metas;
  contents.quarantine = quarantine;
  return contents;
}

void restart(LogContents& contents, base::Ordinal ordinal, const raft::EntryId& marker) {
  contents.durable_ordinal = ordinal;
  contents.marker = marker;
  contents.metas.clear();
}

std::string row_of_openings(const LogContents& contents, base::Opening opening) {
  std::vector<raft::EarlierOpening> openings = contents.earlier_openings;
  // If an earlier opening had recovered at least as much as this one, then everything that it had
  // lost is missing now, too. Peers learn of it from this opening alone.
  std::erase_if(openings, [&](const raft::EarlierOpening& earlier) {
    return earlier.recovered >= contents.recovered_ordinal;
  });
  openings.push_back({opening, contents.recovered_ordinal});
  if (openings.size() > kRememberedOpenings) openings.erase(openings.begin());
  return encode_row(openings);
}

raft::HardState merge(const raft::HardState& watermark, const raft::HardState& log) {
  if (watermark.term != log.term) return watermark.term > log.term ? watermark : log;
  return log.vote ? log : watermark;
}

}  // namespace storage
