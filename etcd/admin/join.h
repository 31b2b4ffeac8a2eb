// Completes `etcdctl member add`. That call sends only a peer URL, but in Holdfast the id of a
// member follows from its name. So the call adds a placeholder: a learner whose name is its peer
// address. The member that later starts at this address takes its place. Runs on the thread of the
// port.
#pragma once

#include <vector>

#include <kj/async.h>

#include "client/outcome.h"
#include "etcd/host.h"
#include "net/loop.h"

namespace etcd {

bool is_placeholder(const client::Member& member);

/// For a member that does not found a cluster by itself. Asks the others once a second until it is
/// a member, and no placeholder has its address.
kj::Promise<void> replace_placeholder(net::Loop& loop, const Host& host, base::MemberId self,
                                      const std::string& token,
                                      const std::vector<InitialMember>& initial_cluster);

/// A removed member cannot ask for its place, since its certificates are refused. So the others add
/// it once they meet it at the address of a placeholder. Never resolves.
kj::Promise<void> readmit_removed(kj::Timer& timer, Host& host);

}  // namespace etcd
