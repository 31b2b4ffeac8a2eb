// Bounds for the numbers in messages. A member with a damaged memory may send any number under its
// right name. If others believed a term near 2^64, for example, no election could ever follow. So
// each number is compared with what an honest member can have reached by now. A message that
// exceeds a bound is dropped before anything of it is remembered. Pure functions; any thread.
#pragma once

#include <cstdint>
#include <string_view>

#include "raft/message.h"

namespace raft {

/// How far the term of an honest member can be above ours, and how often a data directory can have
/// been opened. Both are far more than any cluster reaches.
inline constexpr std::uint64_t kMostTermsAhead = std::uint64_t{1} << 32;
inline constexpr std::uint64_t kMostOpenings = std::uint64_t{1} << 32;
/// The longest possible Message::earlier_openings. The log keeps fewer (storage/log/log_guard.h).
inline constexpr std::size_t kMostEarlierOpenings = 256;
/// How far the log of an honest member can be ahead of ours, and how many log writes one opening
/// can have made. Both are more than a cluster reaches in years.
inline constexpr std::uint64_t kMostEntriesAhead = std::uint64_t{1} << 40;
inline constexpr std::uint64_t kMostWrites = std::uint64_t{1} << 40;
/// A generation counts how often the cluster was restored or recovered. Each one begins with an
/// index and a term that are higher by this span than those of the one before. The same as
/// kv::kGenerationSpan, which raft/ cannot include.
inline constexpr std::uint64_t kGenerationSpan = 1'000'000'000'000;
inline constexpr std::uint64_t kMostGenerations = (std::uint64_t{1} << 63) / kGenerationSpan - 1;
/// The year 3000, in milliseconds since 1970. No honest clock shows a later time.
inline constexpr HybridTime kNewestTime(std::uint64_t{32'503'680'000'000}, std::uint16_t{0});

/// The term and the last index of the receiver.
struct Reached {
  Term term;
  Index last;
};

/// Return the name of the first field whose value no honest member can have sent, or "" if there is
/// none. A receiver with an empty data directory has reached nothing itself. So each bound is
/// counted from the start of the sender's generation if that is higher than `own`.
std::string_view impossible_in_envelope(const Message& message, const Reached& own);
std::string_view impossible_in_body(const Message& message, const Reached& own);

}  // namespace raft
