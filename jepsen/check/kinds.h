// The kinds of anomaly that the checkers name, from the worst to the mildest. Pure; any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace jepsen {

inline constexpr char kNotLinearizable[] = "not linearizable";
inline constexpr char kStaleRead[] = "stale read";
inline constexpr char kRealTimeViolation[] = "real-time violation";

/// Lower is worse. What went wrong with a run itself has no kind of its own. It ranks between the
/// breaches of safety and those of availability.
std::size_t rank_of(std::string_view kind);
/// "552 lost writes", "1 G2 cycle". Empty if there is no such kind.
std::string count_of_kind(std::uint64_t count, std::string_view kind);
std::vector<std::string> names_of_kinds();

/// Reads kinds that are separated by commas, in the singular or the plural. Elle's G2-item and
/// the like mean the kind without -item. Errors: kInvalidArgument.
base::Result<std::vector<std::string>> parse_kinds(const std::string& list);
/// A kind of cycle also allows its form with -realtime, which is milder.
bool is_among(std::string_view kind, const std::vector<std::string>& allowed);

}  // namespace jepsen
