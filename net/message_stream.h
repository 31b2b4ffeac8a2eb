// Cap'n Proto messages over a net::Socket, in Cap'n Proto's standard format, with checksums
// (net/checked_frame.h), packed (net/packed_frame.h), or as differences (net/delta_frame.h). RPC
// runs over this (net/rpc.cc).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <unordered_set>

#include <capnp/rpc.capnp.h>
#include <capnp/serialize-async.h>

#include "net/connection.h"
#include "net/delta_frame.h"
#include "net/socket.h"

namespace net {

/// Runs on the thread of its net::Loop.
/// Invariants:
/// - Writes are copied and resolve at once. So unsent replies are queued as bytes and not as
///   promises. A long chain of promises would overflow the stack when it is destroyed.
/// - With `gate`, no further message is read while more than write_buffer_bytes are queued.
///   Otherwise a client that never reads its replies could take all memory. Only servers have a
///   gate: if both sides had one, both could wait for ever.
/// - With `gate`, the stream fails if more than kMostUnfinished calls of the other side are
///   unfinished. Cap'n Proto keeps something of each call until the other side sends Finish. Their
///   memory counts in Socket::buffer_bytes().
/// - With `gate`, the work of reading a message is bounded by the bytes that were sent for it.
/// - A client sends checksums, unless TLS has its own, or it is a link for Raft's messages, which
///   have theirs. A server sends them if the client does. The first message in a direction, which
///   carries no call yet, tells whether all have them. The stream fails on a message that differs
///   in this, so damage cannot turn them off.
/// - The stream fails on a message above message_bytes, and on an incomplete one that grows by less
///   than kMinGrowthBytes in incomplete_message_ms.
class MessageStream final : public capnp::MessageStream {
 public:
  /// Honest clients have at most 4,096 calls under way, and finish each of them.
  static constexpr std::size_t kMostUnfinished = 16'384;
  /// A narrow link carries much more. A sender that only keeps its buffer here has to pay for it.
  static constexpr std::size_t kMinGrowthBytes = 64 << 10;

  MessageStream(Loop& loop, std::shared_ptr<Socket> socket, const ConnectionLimits& limits,
                bool gate);
  ~MessageStream() noexcept(false);
  KJ_DISALLOW_COPY(MessageStream);

  /// Small messages leave packed from now on. They do so, too, once a packed one has come.
  void pack() { packs_ = true; }
  /// Likewise as differences.
  void send_differences(SecretFinder find_secret);

  using capnp::MessageStream::tryReadMessage;
  using capnp::MessageStream::writeMessage;
  using capnp::MessageStream::writeMessages;
  kj::Promise<kj::Maybe<capnp::MessageReaderAndFds>> tryReadMessage(
      kj::ArrayPtr<kj::AutoCloseFd> fd_space, capnp::ReaderOptions options,
      kj::ArrayPtr<capnp::word> scratch_space) override;
  kj::Promise<void> writeMessage(
      kj::ArrayPtr<const int> fds,
      kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments) override;
  kj::Promise<void> writeMessages(
      kj::ArrayPtr<kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>>> messages) override;
  kj::Maybe<int> getSendBufferSize() override;
  kj::Promise<void> end() override;

 private:
  using Message = kj::Maybe<capnp::MessageReaderAndFds>;
  kj::Promise<Message> read(capnp::ReaderOptions options);
  kj::Promise<Message> read_rest(capnp::ReaderOptions options, std::size_t bytes_wanted);
  kj::Promise<Message> fail_when_stuck();
  Message take(capnp::ReaderOptions options, std::size_t bytes);
  kj::Array<capnp::word> decode(std::string_view frame);
  void check(std::string_view frame);
  void count_unfinished(capnp::MessageReader& message);
  bool complete() const;
  std::size_t size_bytes() const;
  std::optional<std::size_t> packed_bytes() const;
  template <class Put>
  void encode(kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments, const void* secret,
              Put put);
  void write(kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments);
  bool holds(capnp::rpc::Message::Reader message);

  Loop& loop_;
  const std::shared_ptr<Socket> socket_;
  const ConnectionLimits limits_;
  const bool gate_;
  bool writes_checked_;
  std::optional<bool> reads_checked_;  // unknown until the first message
  bool packs_ = false;
  struct Differences {
    DeltaFrames in, out;
  };
  std::unique_ptr<Differences> differences_;  // null until either side sends them
  SecretFinder find_secret_ = nullptr;
  std::unordered_set<std::uint32_t> unfinished_;  // the question ids of the other side; with `gate`

  std::uint64_t returns_ = 0;         // that were empty
  std::uint64_t received_bytes_ = 0;  // of the socket, at the last message that was not held
  std::uint64_t taken_bytes_ = 0;     // of the messages that were read since then, unpacked
  std::size_t held_ = 0;              // messages, if the socket holds any
};

}  // namespace net
