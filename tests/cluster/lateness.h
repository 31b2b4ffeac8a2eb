// Tells a test that only missed a deadline from one that saw a promise broken. A test of the first
// kind is named in a line "[   LATE   ] Suite.Name", and only such a test gets a second try from
// scripts/test. Any thread.
#pragma once

namespace cluster {

/// For an assertion that only limits a time: `EXPECT_LT(took_ms, limit_ms) << kLate`.
inline constexpr char kLate[] = "(a missed deadline) ";

/// A helper that waits says with this how its wait has ended. If the time ran out, the assertion
/// about its result, which follows at once, counts as a missed deadline. Returns `in_time`.
bool note_wait(bool in_time);

/// A member has ended although nobody asked it to. The test that runs gets no second try.
void note_death();

}  // namespace cluster
