// How many members may still stop before nobody can write: what `holdfast status` calls the
// failures that the cluster tolerates. Counting the members that are well would not do. If two
// followers do not hear each other, all three members are well, and yet writes end with the leader.
//
// Writes go on exactly while somebody can lead whose messages reach a majority of the voters, and
// whose acknowledgements come back (tests/raft/matrix_test.cc). So each choice of members to stop
// is tried. Pure; the loop thread uses it.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "health/condition.h"
#include "health/matrix.h"

namespace health {

/// One voter, as far as this member knows.
struct Voter {
  base::MemberId id;
  bool incoming = true;   // votes in the configuration that is to remain
  bool outgoing = false;  // while a change is under way: votes in the old configuration
  /// What it can do now. A member that nobody hears of can do nothing.
  Part part = Part::kNone;
  std::vector<base::MemberId> hears;
  bool stores = false;  // it acknowledges entries, which one without a part may do, too
  bool leads = false;   // now, so it needs no votes
};

/// The least number of members whose stop leaves nobody who can write: the cluster tolerates one
/// failure less. 0: nobody can write now. Nothing if `self` cannot know it, because it does not
/// reach a majority in both directions, is no voter, or because there are more than kMostVoters.
std::optional<std::uint32_t> stops_to_outage(const std::vector<Voter>& voters, base::MemberId self);
/// Each choice is tried, and their number doubles with each voter.
inline constexpr std::size_t kMostVoters = 15;

/// Fills in `part` and `hears` from the rows that members exchange, and from the conditions that
/// were found. A link counts if it has carried a row within Timeouts::fresh_ms.
void look_at_voters(std::vector<Voter>& voters, const Matrix& matrix,
                    const std::vector<Condition>& conditions, std::uint64_t now_ms,
                    const Timeouts& timeouts);

}  // namespace health
