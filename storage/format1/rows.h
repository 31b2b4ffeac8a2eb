// The rows of the state in format 1, and how they become those of format 3. Snapshot files and data
// directories hold the same rows. The keys of rows are equal in both formats. The values of format
// 3 have one more field each, which rows.cc lists. Touches no disk. Any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "kv/engine.h"
#include "kv/position.h"
#include "kv/row.h"

namespace storage::format1 {

/// Whether this position row is that of a state in format 1.
bool is_position(std::string_view bytes);
/// Its revisions begin at 0, not at kv::kFirstRevision. Errors: kCorrupt.
base::Result<kv::Position> decode_position(std::string_view bytes);

/// Takes all rows of a state in format 1, in order, and adds them to another store in format 3.
class RowConverter final : public kv::IncomingEngine {
 public:
  struct Options {
    /// Whether keys and events get the links to their events. That needs a store that can be read.
    bool links = true;
    /// False: the caller will call complete_outcome() for each outcome.
    bool completes_outcomes = true;
  };
  /// `to` outlives this.
  RowConverter(kv::IncomingEngine& to, Options options) : to_(to), options_(options) {}

  /// Errors: kCorrupt; those of the store.
  base::Status add(const std::vector<kv::EngineRow>& rows) override;
  /// Reads in format 3.
  base::Result<std::optional<std::string>> get(kv::Space space, std::string_view key) override {
    return to_.get(space, key);
  }
  base::Status finish() override { return to_.finish(); }

 private:
  base::Status convert(kv::EngineRow& row) const;
  base::Status link(const kv::EngineRow& version_row);

  kv::IncomingEngine& to_;
  const Options options_;
  kv::Version last_;  // the last row of kVersions
};

/// Gives a converted outcome the hash of its transaction, which format 1 did not store. Without
/// one, a retry would be told that it was not applied, and the client would write twice. So the
/// outcome then counts as acknowledged, and a retry is told that it is forgotten.
void complete_outcome(std::string& value, std::uint64_t sequence,
                      std::optional<std::uint64_t> transaction_hash);

/// Checks that `converted` has all that the row `original` says, and that its links lead to the
/// right events. `compacted`: that of the state. Errors: kCorrupt; kIo.
base::Status check_row(const kv::EngineRow& original, base::Revision compacted,
                       kv::RowReader& converted);

}  // namespace storage::format1
