// Encodes and decodes what observers send each other (observer.h), as ObserverRows of
// schema/peer.capnp: rows, or a message of SWIM. Any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "health/matrix.h"
#include "health/swim.h"

namespace server {

/// Sent back to `peer`, so that it can measure the round trip by its own clock alone: the time
/// since `echo_us`, less `held_us`.
struct Echo {
  base::MemberId peer;
  std::uint64_t echo_us = 0;  // the `sent_us` of the peer's last row
  std::uint64_t held_us = 0;  // how long ago that row came
};

/// A row as it is sent. `sent_us`, `wall_us` and `echoes` are set only in the row of the sender
/// itself, and not in one that it passes on.
struct SentRow {
  health::Row row;
  std::uint32_t age_ms = 0;   // how old the row was when it was sent
  std::uint64_t sent_us = 0;  // the sender's boot-time clock when it sent the row
  std::uint64_t wall_us = 0;  // its wall clock at that moment
  std::vector<Echo> echoes;
};

std::string encode_rows(const std::vector<SentRow>& rows);
/// Any bytes are safe to give. Conditions of unknown kinds are left out. Errors: kCorrupt, also for
/// more than kMostRows rows, more than kMostLinks links or kMostConditions conditions in a row, or
/// a text above kMostReasonBytes.
base::Result<std::vector<SentRow>> decode_rows(const std::string& bytes);

std::string encode_swim(const health::SwimMessage& message);
/// Any bytes are safe to give. Nothing if they hold no message of SWIM, one of an unknown kind, or
/// more than Swim::kMostNews news. News of an unknown kind are left out.
std::optional<health::SwimMessage> decode_swim(const std::string& bytes);

inline constexpr std::size_t kMostRows = 32;
/// So many rows of others go with the own one, so that a message stays below Links::kRowsBytes.
inline constexpr std::size_t kMostPassedOn = 8;
inline constexpr std::size_t kMostLinks = 32;
inline constexpr std::size_t kMostConditions = 16;  // there are fewer kinds that a member tells
inline constexpr std::size_t kMostScrubRanges = 64;
inline constexpr std::size_t kMostReasonBytes = 200;

}  // namespace server
