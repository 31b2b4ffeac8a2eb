// The changes that the engine does not have yet, and the rows as they are with these changes. The
// state machine keeps changes here for as long as it can. So a row that changes again and again, or
// is removed soon, reaches the engine once or never, and the engine gets its rows in order, which
// is much cheaper. The apply thread owns it.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "kv/engine.h"
#include "kv/metadata_cache.h"

namespace kv {

/// Invariants:
/// - a read returns the same as it would after a commit;
/// - after roll_back() exactly the changes from before the savepoint are pending;
/// - the cache holds only what the engine has. Pending changes reach both in commit(), so a
///   roll_back() need not look at the cache. After a failed commit() nothing may be read any more.
class Overlay final : public RowReader {
 public:
  /// `engine` must outlive this. If anybody else changes its rows, call clear().
  explicit Overlay(Engine& engine, std::size_t cache_bytes = MetadataCache::kMostBytes)
      : engine_(engine), cache_(cache_bytes) {}
  Overlay(const Overlay&) = delete;
  Overlay& operator=(const Overlay&) = delete;

  base::Result<std::optional<std::string>> get(Space space, std::string_view key) override;
  /// Visits nothing if begin >= end. `visit` must not change this overlay.
  base::Status scan(
      Space space, std::string_view begin, std::string_view end,
      const std::function<bool(std::string_view key, std::string_view value)>& visit) override;
  /// Like get() in kLatest, but mostly without the engine. Errors: kIo, kCorrupt, kNewerFormat.
  base::Result<std::optional<KeyMetadata>> get_metadata(std::string_view key);

  void put(Space space, std::string key, std::string value);
  /// Like put(), for a row that the engine does not have. If it is removed before the next commit,
  /// the engine never hears of it.
  void put_new(Space space, std::string key, std::string value);
  void remove(Space space, std::string key);
  /// Changes the row of a key in kLatest (nullopt: removes it), and adds its version to kVersions.
  /// That row is only noted until somebody reads that space, or until the commit, which finds the
  /// keys in order.
  void put_version(std::string key, std::optional<std::string> latest, Revision revision,
                   std::uint32_t sub_index);
  /// Like remove() in kVersions, but leaves later versions noted.
  void remove_version(std::string_view key, Revision revision);

  /// Sets the point to which roll_back() goes back. It replaces an earlier one, and a commit
  /// removes it.
  void set_savepoint() {
    undo_.clear();
    ++savepoint_;
    saved_notes_ = notes_.size();
  }
  void roll_back();

  /// About how much memory the pending changes take.
  std::size_t size_bytes() const { return size_bytes_; }
  /// Commits all pending changes as one atomic batch. Errors: as Engine::commit.
  base::Status commit();
  /// The engine has no history from this key on. Until the next commit, a scan from there does not
  /// ask it. Watches read the newest changes after each write.
  void note_end_of_history(std::string key) { history_end_ = std::move(key); }
  /// Drops all pending changes, and empties the cache of metadata.
  void clear();

 private:
  static constexpr std::uint32_t kNoNote = UINT32_MAX;
  struct Row {
    std::optional<std::string> value;  // nullopt: removed
    bool stored = true;                // the engine may have a row with this key
    std::uint32_t savepoint = 0;       // after which it was last changed
    std::uint32_t newest_note = kNoNote;
  };
  using Rows = std::map<std::string, Row, std::less<>>;
  /// What takes back the changes of one row.
  struct Undo {
    Space space;
    Rows::iterator row;
    std::unique_ptr<Row> before;  // null: no change of this row was pending
  };

  /// A row of kVersions that is not made yet.
  struct Note {
    Rows::iterator latest;
    Revision revision;
    std::uint32_t sub_index;
    std::uint32_t older;  // the note before it of the same key
    bool deleted;

    std::string row_key() const { return version_key(latest->first, revision); }
    std::string row() const { return encode_version({.sub_index = sub_index, .deleted = deleted}); }
  };

  Rows& rows(Space space) { return rows_[static_cast<std::size_t>(space)]; }
  Rows::iterator change(Space space, std::string key, std::optional<std::string> value,
                        bool stored);
  /// Turns the notes into rows if `space` is kVersions.
  void make_rows_of(Space space);
  void move_rows(Space space, EngineBatch& to);
  void add_noted_rows(EngineBatch& to);
  void drop_pending();
  void cache(std::string_view key, const std::optional<std::string>& row);

  Engine& engine_;
  MetadataCache cache_;  // of the engine's rows in kLatest
  std::array<Rows, kSpaces> rows_;
  std::optional<std::string> history_end_;
  std::deque<Undo> undo_;        // of the rows that have changed since the savepoint
  std::uint32_t savepoint_ = 0;  // counts them since the last commit
  std::size_t size_bytes_ = 0;
  std::vector<Note> notes_;
  std::size_t saved_notes_ = 0;        // so many are from before the savepoint
  Revision oldest_noted_{UINT64_MAX};  // or an older one
  /// Where get_metadata() has looked last. A put mostly changes that row next.
  Rows::iterator looked_at_ = rows(Space::kLatest).end();
};

}  // namespace kv
