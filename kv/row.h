// The layout of the rows in which the state machine stores its state, one section for each space of
// the database (engine.h). Numbers are big-endian, so that rows sort by them. Any thread.
//
// Each value begins with a format byte. Released versions have stored these rows and nothing
// rewrites them, so a decoder reads every released layout. A new format byte is not enough to
// change a layout: scrubs compare raw rows (scrub.h), so a member that writes other bytes than the
// majority loses its state. A new layout needs a new cluster version (docs/formats.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"
#include "kv/position.h"
#include "kv/types.h"

namespace kv {

inline constexpr std::uint8_t kRowFormat = 1;
/// Sessions store replies up to this size whole, and larger ones without their results.
inline constexpr std::size_t kOutcomeBytes = 64 * 1024;

/// A version of a key. Revision and sub-index are the place of its event in the history.
struct Version {
  std::string key{};
  Revision revision{};
  std::uint32_t sub_index = 0;
  bool deleted = false;
};

// All decoders are safe on any bytes. Their errors are kCorrupt, and kNewerFormat for a format byte
// that this version does not know yet.

// ---- kLatest: user key -> metadata and value ----

/// From kValuesOnce on, a value of this size or more is only in its event in kHistory. Smaller ones
/// are cheaper to read from here. Members must agree on it, so it never changes.
inline constexpr std::size_t kLargeValueBytes = 1024;

/// format, create, modify, version, lease, time (8 bytes each), sub-index of the event that wrote
/// it (4 bytes), value.
std::string encode_latest(const KeyValue& item, std::uint32_t sub_index);
/// The same with format 2, and the size of the value (4 bytes) in its place. sweep() removes only
/// events that were replaced, so the event outlives this row.
std::string encode_reference(const KeyValue& item, std::uint32_t sub_index);

/// What a put needs to know of the version that it replaces. All compares but those of the value
/// need no more, either.
struct KeyMetadata {
  Revision create_revision{};
  Revision modify_revision{};
  std::uint32_t sub_index = 0;
  std::uint64_t version = 0;
  LeaseId lease{};
  bool operator==(const KeyMetadata&) const = default;
};
struct LatestRow {
  KeyMetadata metadata;
  HybridTime time;
  std::string_view value;  // points into the row; empty in a reference
  std::size_t value_bytes = 0;
  bool is_reference() const { return value.size() != value_bytes; }
};
/// latest_item() (reading.h) makes an item of it.
base::Result<LatestRow> decode_latest(std::string_view bytes);
/// The item without its value and its time. `version`: if it is not null, gets the place of its
/// event in the history.
KeyValue item_of(std::string_view key, const KeyMetadata& metadata, Version* version = nullptr);

// ---- kHistory: revision and sub-index -> what happened to one key ----

/// Revision (8 bytes), sub-index (4). So rows sort in the order in which the events happened.
std::string history_key(Revision revision, std::uint32_t sub_index);
/// format, kind (1 put, 2 delete), revision and sub-index of the version that this event replaces
/// (0: there was none), create, version, lease, time, key with length, value. A delete with a Cause
/// adds that number to its kind, and has the lease that has ended.
std::string encode_event(const Event& event, const Version& replaced);
/// `replaced`: if it is not null, gets the version that the event replaces.
base::Result<Event> decode_event(std::string_view row_key, std::string_view bytes,
                                 Version* replaced = nullptr);
/// The row of an event of `key`, cut before its value. It decodes as one with an empty value.
std::string_view event_head(std::string_view bytes, std::string_view key);

// ---- kVersions: user key and revision -> which event of that revision wrote it ----

/// The user key, then the revision (8 bytes) with all bits inverted, so that the newest version
/// comes first. The user key is escaped: a 0xff follows each zero byte, and 00 01 stands at the
/// end. So the rows sort by user key, also where one key is the beginning of another.
std::string version_key(std::string_view key, Revision revision);
/// All versions of `key`, and of the keys after it, lie at or after this row key.
std::string versions_begin(std::string_view key);
/// The versions of `key` alone end before this row key.
std::string versions_end(std::string_view key);

/// format, kind (1 put, 2 delete), sub-index (4 bytes).
std::string encode_version(const Version& version);
base::Result<Version> decode_version(std::string_view row_key, std::string_view bytes);

/// A version whose key is still escaped. A count needs no more, and this copies nothing.
struct VersionRow {
  std::string_view begin;  // versions_begin() of its key; points into the row key
  Revision revision{};
  std::uint32_t sub_index = 0;
  bool deleted = false;

  /// These set `to` to version_key() or versions_end() of its key.
  void key_at(Revision at, std::string& to) const;
  void end(std::string& to) const;
};
base::Result<VersionRow> decode_version_row(std::string_view row_key, std::string_view bytes);

// ---- kSessions: a session, then its outcomes by sequence ----

/// The id (8 bytes).
std::string session_key(SessionId session);
/// The id and the sequence (8 bytes each). So the outcomes follow the row of their session.
std::string outcome_key(SessionId session, std::uint64_t sequence);

/// The key of a row in kSessions. With sequence 0 it is the row of the session itself, otherwise
/// that of an outcome.
struct SessionRowKey {
  SessionId session;
  std::uint64_t sequence = 0;
};
base::Result<SessionRowKey> decode_session_key(std::string_view row_key);

/// format, index of the entry that opened the session (8 bytes), and the user who opened it, with
/// its length, if it has a name. Everything else about a session follows from its outcomes.
std::string encode_session(Index opened, std::string_view user = "");
/// `user`: if it is not null, gets the name of the user.
base::Result<Index> decode_session(std::string_view bytes, std::string* user = nullptr);

/// The outcome of one applied write. The last use of a session and its acknowledged_below are not
/// in the session's row: they are the highest ones among its outcomes. So a write adds one row and
/// does not have to change that of its session.
struct Outcome {
  Index applied;                         // the entry with the write
  std::uint64_t acknowledged_below = 0;  // from the write
  std::uint64_t transaction = 0;         // the hash of its transaction (transaction_hash.h)
  Reply reply{};                         // `repeated` is not stored
  bool operator==(const Outcome&) const = default;
};

/// format, applied, acknowledged_below, transaction, reply. A reply of more than kOutcomeBytes is
/// stored without its results, and its detail says so.
std::string encode_outcome(const Outcome& outcome);
base::Result<Outcome> decode_outcome(std::string_view bytes);
/// Leaves the reply empty. A start reads all outcomes and does not need their replies.
base::Result<Outcome> decode_outcome_head(std::string_view bytes);
/// The row of an outcome without the detail of its reply. A damaged row is returned as it is.
std::string without_detail(std::string_view outcome);

// ---- kLeases: a lease, then the keys attached to it ----

/// The id (8 bytes).
std::string lease_key(LeaseId lease);
/// The id, then the user key. So the keys follow the row of their lease.
std::string attachment_key(LeaseId lease, std::string_view key);
/// Only a format byte.
std::string encode_attachment();

/// The key of a row in kLeases. With an empty `key` it is the row of the lease itself, otherwise
/// that of an attached key.
struct LeaseRowKey {
  LeaseId lease;
  std::string_view key;
};
base::Result<LeaseRowKey> decode_lease_key(std::string_view row_key);

struct LeaseRow {
  LeaseId id{};
  std::uint64_t ttl_ms = 0;    // as granted
  SessionId session{};         // each write of this session renews the lease; 0: none does
  Index granted{};             // the entry that granted it
  std::uint64_t attached = 0;  // how many keys it has
  std::string user{};          // who granted it; empty: nobody knows
  std::uint64_t left_ms = 0;   // by its checkpoint; 0: it has none
  Index checkpointed{};        // the entry with that checkpoint
  /// What its keys weigh (weight_of()) beyond one each. Keys from before kLargeDeletes are missing.
  std::uint64_t extra_weight = 0;
  bool operator==(const LeaseRow&) const = default;
};
/// format, ttl, session, granted, attached (8 bytes each), and the user with its length, if it has
/// a name. A lease with a checkpoint has format 2, and left and checkpointed before the user. One
/// with extra weight has format 3, and that after these two.
std::string encode_lease(const LeaseRow& lease);
base::Result<LeaseRow> decode_lease(LeaseId id, std::string_view bytes);

// ---- kMeta: the position, and how far compaction has come here ----

inline constexpr std::string_view kPositionKey = "position";
/// The format at cluster version 1. Each later version adds one, so a program refuses the state of
/// a version that it does not know. Formats 1 to 3 stood for other layouts of the whole state. Only
/// 2 was released, and storage/format1/ converts such states.
inline constexpr std::uint8_t kPositionFormat = 4;
std::string encode_position(const Position& position);
base::Result<Position> decode_position(std::string_view bytes);

/// The row with the history_key up to which sweep() (compaction.h) has removed compacted history.
/// It may differ between members, since each removes it when it has time. What can be read does not
/// depend on it. Must sort before the position, which has to be the last row of a snapshot.
inline constexpr std::string_view kSweptKey = "history-swept";
static_assert(kSweptKey < kPositionKey);
std::string encode_swept(std::string_view history_row_key);
base::Result<std::string> decode_swept(std::string_view bytes);

}  // namespace kv
