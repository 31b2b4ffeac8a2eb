// --auto-join: a member with a new data directory claims its place in the cluster, so that nobody
// has to run `holdfast member add` or `member replace`. The leader decides
// (server/replica/membership.h). Door thread.
//
// A stray process with the flags of n2 must not replace n2. So the leader checks a claim on a new
// connection: it dials the address of n2, and sees who answers.
#pragma once

#include <kj/async.h>

#include "net/loop.h"
#include "server/status/shared.h"

namespace server {

/// Asks the other members of --initial-cluster once a second, until this member has the cluster's
/// data. One that has started with data asks nothing: an old volume, or that of a removed member,
/// is for a person to judge.
kj::Promise<void> claim_place(net::Loop& loop, Shared& shared);

}  // namespace server
