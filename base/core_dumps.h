// Keeps the secrets of this process out of core dumps. Only a program's main() calls this: a
// library must not decide it for the program that uses it.
#pragma once

namespace base {

/// From now on a crash of this process leaves no core dump, and other processes of the same user
/// cannot read its memory. Programs that it starts are not affected. Does nothing if the
/// environment has HOLDFAST_CORE_DUMPS=yes.
void forbid_core_dumps();

}  // namespace base
