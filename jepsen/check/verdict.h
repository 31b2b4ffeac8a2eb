// Makes one verdict of what all checkers have found. Pure; any thread.
#pragma once

#include "jepsen/check/check.h"

namespace jepsen {

/// Sorts the findings of `judgement`, keeps the simplest proof of each kind of anomaly, and adds
/// the faults that were in force to it. Then it fills in the verdict, its reason, and the counts.
void conclude(const History& history, const StorePromise& promise, Judgement& judgement);

}  // namespace jepsen
