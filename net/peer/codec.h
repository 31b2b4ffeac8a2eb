// Converts a raft::Message to the envelope of schema/peer.capnp and back, and checks its checksum.
// Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/ids.h"
#include "base/status.h"
#include "raft/message.h"
#include "schema/peer.capnp.h"

namespace net::peer {

/// An upper bound for the bytes that the message takes on the wire.
std::size_t envelope_bytes(const raft::Message& message);

/// Writes the message to an envelope. The body is built in place, so that payloads are copied only
/// once.
void encode(const raft::Message& message, base::ClusterId cluster, schema::Envelope::Builder to);

/// The checksum that an envelope must have: XXH3-64 over its other fields and the bytes of its
/// body.
std::uint64_t checksum(schema::Envelope::Reader envelope);

/// The checksum that Peer.observe must have: XXH3-64 over the bytes of the rows.
std::uint64_t rows_checksum(std::string_view rows);

/// Where the first entry's payload or a snapshot begins in a call of Peer that this process has
/// made. All others lie behind it. Null: there is none.
const void* first_payload(std::uint16_t method, capnp::AnyPointer::Reader parameters);

/// Reads a message. Any bytes may be given to it. Errors: kWrongCluster; kWrongMember if the
/// message is not for `self`; kCorrupt if the checksum is wrong, the kind unknown or the body
/// malformed.
base::Result<raft::Message> decode(schema::Envelope::Reader from, base::ClusterId cluster,
                                   base::MemberId self);

}  // namespace net::peer
