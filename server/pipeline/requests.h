// What each kind of call needs, costs, and asks of the loop thread. Door thread.
#pragma once

#include <cstdint>

#include "kv/rights.h"
#include "server/pipeline/call.h"
#include "server/pipeline/call_rights.h"
#include "server/pipeline/options.h"

namespace server {

/// Says what is wrong with a call. Otherwise sets its author, size, work and audit.
base::Status prepare(Call& call, const PipelineOptions& options, SecretsPort& secrets);
Needs needs_of(const Call& call);
/// Whether these rights allow the call, as far as that can be told without the state.
base::Status check(const kv::Rights& rights, const Call& call);
/// The request for the loop. It takes the content of a call that is not managed, and so never sent
/// again. Requires: prepare() has accepted the call, and it holds no password.
ClientRequest request_of(Call& call, const kv::Rights& rights);

}  // namespace server
