// The caller's side of Peer.identify: who answers on a connection to a peer port. Runs on the
// thread of its net::Loop.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <kj/async.h>

#include "net/peer/links.h"
#include "schema/peer.capnp.h"

namespace net::peer {

/// The number of this program's protocol, and the lowest one that it works beside. See
/// Peer.identify.
inline constexpr std::uint32_t kProtocol = 3, kOldestProtocol = 2;
/// From this one on, a member reads net/delta_frame.h.
inline constexpr std::uint32_t kProtocolOfDifferences = 3;

inline constexpr char kTooOld[] =
    "it runs a release older than 0.10.0: upgrade all members to 0.10.0 first, or stop them all "
    "and start them with this release";
inline constexpr char kNoConnection[] = "no connection in time";
inline constexpr char kCopyAnswers[] = "a copy of the member answers there: stop it";

struct Identified {
  std::string wrong{};  // why this is not the peer; empty: it is
  raft::ProcessId process{};
  bool is_quarantined = false;
  std::string original{};  // not empty: the caller is refused as a copy of the member there
  /// Of its data. Nothing: it has none, or the answer was damaged.
  std::optional<std::uint64_t> generation{};
  bool is_on_detour = false;  // it answers elsewhere than its stored address leads
  base::ClusterId cluster{};  // zero: it has none
  std::uint32_t protocol = 0;
  std::optional<std::string> etcd_address{};  // as in LinksOptions; nothing: it was damaged
};

/// A newer generation stops the caller, so a flipped bit must not make one.
std::uint64_t generation_checksum(base::MemberId member, std::uint64_t generation);
std::uint64_t address_checksum(std::string_view address);

/// `is_copy`: this process was refused before. Is rejected if the connection fails.
kj::Promise<Identified> identify(schema::Peer::Client& callee, const LinksOptions& own,
                                 base::MemberId peer, bool is_copy);

/// Dials exactly this address, once. Is never rejected. `own` outlives the promise.
kj::Promise<Identified> identify_at(Loop& loop, const LinksOptions& own, const PeerAddress& peer);

/// Why a dial has failed, for people.
std::string why_dial_failed(const kj::Exception& exception);

void write_process(const raft::ProcessId& process, bool is_copy, schema::PeerProcess::Builder to);
raft::ProcessId read_process(schema::PeerProcess::Reader from);
bool says_copy(schema::PeerProcess::Reader process);

}  // namespace net::peer
