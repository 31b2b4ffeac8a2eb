// Makes what this member tells its clients: outcomes of calls, headers and status. Door thread.
#pragma once

#include <string>

#include "schema/client.capnp.h"
#include "server/door/published_status.h"
#include "server/status/shared.h"

namespace server {

void write_answer(const Answer& answer, const Shared& shared, schema::Outcome::Builder to);
/// What the member says about itself. `http_address`: where it serves HTTP. `brief`: without the
/// faults that could be injected.
/// A new field also needs a place in schema/client.capnp (MemberStatus) and schema/members.h, and a
/// line in both directions in schema/members_codec.cc. `holdfast status` shows only what
/// cli/diagnose/cluster_status.cc makes of the fields.
schema::MemberStatus status_of(const Shared& shared, const std::string& http_address, bool brief);
/// The links that an injected fault can name: those to the other members, and "clients".
FaultPeers fault_peers(const Shared& shared);
/// Empty if it is not known.
std::string client_address_of(const Shared& shared, base::MemberId member);

}  // namespace server
