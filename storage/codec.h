// Turns commands of the state machine into the payload of a log entry, and back. The format is
// Cap'n Proto, in schema/stored.capnp. The transactions in them are written by schema/codec.h, as
// in the messages of clients. Any thread.
#pragma once

#include <string>
#include <string_view>

#include "base/status.h"
#include "kv/types.h"

namespace storage {

/// Equal commands give equal bytes. Requires: the command's parts are below 512 MiB.
std::string encode(const kv::Command& command);
/// The same, without a copy of the write.
std::string encode(const kv::Write& write);
/// `bytes` may be anything, at any alignment; decoding takes at most a small multiple of their size
/// in memory. Errors: kCorrupt; kNewerFormat: a newer version wrote the command. Its version number
/// says so, or it has a part that this version does not know.
base::Result<kv::Command> decode_command(std::string_view bytes);
/// Whether a payload is a kv::Scrub, however its writer has laid it out. Cheap for other payloads.
bool is_scrub(std::string_view bytes);

}  // namespace storage
