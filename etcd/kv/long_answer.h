// An answer that is too long to be in memory. Its message holds a placeholder for each of its
// listings. It is encoded like any other, and the items take the place of the placeholders while it
// is being sent. Runs on the thread of the port.
#pragma once

#include <memory>
#include <vector>

#include "etcd/kv/listing.h"

namespace etcd {

/// No message of Protocol Buffers is longer.
inline constexpr std::size_t kMaxAnswerBytes = 2'147'483'647;

const rpc::KeyValue& placeholder();

/// Sends a page once the client has taken the one before. `listings`: measured, not empty, and in
/// the order of their placeholders. They and `reply` must outlive the promise.
kj::Promise<GrpcStatus> send_long(Reply& reply, const Message& message,
                                  const std::vector<std::unique_ptr<Listing>>& listings);

}  // namespace etcd
