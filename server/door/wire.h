// Makes what this member tells its clients: outcomes of calls, headers and status. Door thread.
#pragma once

#include <string>

#include "schema/client.capnp.h"
#include "server/replica/ports.h"
#include "server/status/shared.h"

namespace server {

/// Writes the outcome of one call and returns how many bytes its result took. A result that is
/// larger than `room_bytes` is left out. A read then answers kTooLarge. A write keeps its code,
/// since it took effect, and its detail says that the result is missing.
std::size_t write_outcome(const RequestOutcome& outcome, const Shared& shared,
                          std::size_t room_bytes, schema::Outcome::Builder to);
/// What the member says about itself. `http_address`: where it serves HTTP. `brief`: without the
/// faults that could be injected.
/// A new field also needs a place in schema/client.capnp (MemberStatus) and schema/members.h, and a
/// line in both directions in schema/members_codec.cc. `holdfast status` shows only what
/// cli/cluster_status.cc makes of the fields.
schema::MemberStatus status_of(const Shared& shared, const std::string& http_address, bool brief);
/// The links that an injected fault can name: those to the other members, and "clients".
FaultPeers fault_peers(const Shared& shared);
/// Empty if it is not known.
std::string client_address_of(const Shared& shared, base::MemberId member);
/// The header for answers that the door gives without asking the loop.
Header header_of(const Shared& shared);
/// The same, for a state that stands at `position`.
Header header_of(const Shared& shared, const kv::Position& position);

}  // namespace server
