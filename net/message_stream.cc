#include "net/message_stream.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include <capnp/rpc.capnp.h>
#include <capnp/serialize.h>
#include <kj/debug.h>

#include "base/bytes.h"
#include "net/checked_frame.h"
#include "net/packed_frame.h"

namespace net {
namespace {

constexpr std::uint32_t kMaxSegments = 512;
constexpr std::size_t kWindowBytes = 256 * 1024;  // of Cap'n Proto's streaming calls in flight
constexpr std::uint64_t kEndMs = 2000;            // how long end() waits for the other side
/// Cap'n Proto counts the words that a reader visits, and throws above a limit. The largest message
/// may be read so many times: for RPC, for the checksum, for the contents.
constexpr std::uint64_t kReadings = 4;
/// At a server a smaller message has a smaller limit: so many visits for each word that was sent,
/// and kFreeVisits more. A list of empty structs needs no bytes, so a tiny message could otherwise
/// claim millions of elements.
constexpr std::uint64_t kVisitsPerWord = 16;
constexpr std::uint64_t kFreeVisits = 4096;
/// What Cap'n Proto keeps of an unfinished call, if that has failed: the error and an entry in a
/// table. The results are kept only if there are capabilities among them, and those are small.
constexpr std::size_t kUnfinishedBytes = 512;

/// The caller counts what has no receipt against its window.
constexpr std::uint64_t kMaxUnreceiptedBytes = 32 << 10;
/// Receipts must fit into one packet with a heartbeat and a health report: larger ones may be lost.
constexpr std::size_t kMaxHeldBytes = 400;
/// Each of them also keeps a call's memory on one side.
constexpr std::size_t kMaxHeldReceipts = 20;
constexpr std::uint64_t kFirstReturns = 3;  // a new link waits for these, and is up then

[[noreturn]] void fail_on_damage() {
  kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "a message was damaged on its way"));
}

bool is_empty_return(capnp::rpc::Message::Reader message) {
  return message.isReturn() && message.getReturn().isResults() &&
         message.getReturn().getResults().getContent().targetSize().wordCount == 0;
}

}  // namespace

MessageStream::MessageStream(Loop& loop, std::shared_ptr<Socket> socket,
                             const ConnectionLimits& limits, bool gate)
    : loop_(loop),
      socket_(std::move(socket)),
      limits_(limits),
      gate_(gate),
      writes_checked_(!gate && !limits.reads_packed && !socket_->is_encrypted()) {
  socket_->set_hard_limit(limits_.write_buffer_hard_bytes);
}

MessageStream::~MessageStream() noexcept(false) {
  socket_->close("closed on this side");
}

// ---- Reading ----

kj::Promise<kj::Maybe<capnp::MessageReaderAndFds>> MessageStream::tryReadMessage(
    kj::ArrayPtr<kj::AutoCloseFd>, capnp::ReaderOptions options, kj::ArrayPtr<capnp::word>) {
  if (gate_ && socket_->queued_bytes() > limits_.write_buffer_bytes) {
    return socket_->drained_to(limits_.write_buffer_bytes / 2).then([this, options] {
      return read(options);
    });
  }
  return read(options);
}

/// How many bytes the message at the front of the buffer has: only its table while that is
/// incomplete, then the whole message. Throws if the message has too many segments or is too large.
std::size_t MessageStream::size_bytes() const {
  if (socket_->available() < 8) return 8;
  if (std::memcmp(socket_->data(), "HTTP/1.", 7) == 0) {
    kj::throwFatalException(KJ_EXCEPTION(
        DISCONNECTED,
        "this port speaks HTTP, as those for etcd and for metrics do: use the member's client "
        "port (--listen-client, 7400 by default)"));
  }
  if (const auto packed = packed_bytes()) return *packed;
  base::LittleEndianReader numbers({socket_->data(), socket_->available()});
  const std::uint64_t segments = std::uint64_t{numbers.u32()} + 1;
  KJ_REQUIRE(segments <= kMaxSegments, "a message with too many segments", segments);
  const std::size_t table = table_bytes(segments);
  if (socket_->available() < table) return table;
  const std::string_view sizes(socket_->data(), table);
  const bool checked = is_checked(sizes);
  if (checked != reads_checked_.value_or(checked) || (checked && !is_intact_table(sizes)))
    fail_on_damage();
  std::uint64_t words = 0;
  for (std::uint64_t i = 0; i < segments; ++i) words += numbers.u32();
  KJ_REQUIRE(words <= limits_.message_bytes / 8, "a message above the limit", words);
  return table + words * 8;
}

std::optional<std::size_t> MessageStream::packed_bytes() const {
  if (!limits_.reads_packed || reads_checked_.value_or(false)) return std::nullopt;
  const std::string_view begin(socket_->data(), socket_->available());
  if (const auto bytes = DeltaFrames::frame_bytes(begin)) return bytes;
  return packed_frame_bytes(begin);
}

bool MessageStream::complete() const {
  return socket_->available() >= 8 && socket_->available() >= size_bytes();
}

kj::Promise<MessageStream::Message> MessageStream::read(capnp::ReaderOptions options) {
  if (complete()) return take(options, size_bytes());
  return socket_->fill(1).then([this, options](bool more) -> kj::Promise<Message> {
    if (!more) return Message(nullptr);
    if (complete()) return take(options, size_bytes());
    return read_rest(options, size_bytes()).exclusiveJoin(fail_when_stuck());
  });
}

kj::Promise<MessageStream::Message> MessageStream::fail_when_stuck() {
  return loop_.timer()
      .afterDelay(limits_.incomplete_message_ms * kj::MILLISECONDS)
      .then([this, before = socket_->available()]() -> kj::Promise<Message> {
        if (socket_->available() >= before + kMinGrowthBytes) return fail_when_stuck();
        return KJ_EXCEPTION(OVERLOADED, "the rest of a message did not come in time");
      });
}

kj::Promise<MessageStream::Message> MessageStream::read_rest(capnp::ReaderOptions options,
                                                             std::size_t bytes_wanted) {
  return socket_->fill(bytes_wanted)
      .then([this, options, bytes_wanted](bool more) -> kj::Promise<Message> {
        if (!more) {
          kj::throwFatalException(
              KJ_EXCEPTION(DISCONNECTED, "the connection ended within a message"));
        }
        const std::size_t wanted = size_bytes();
        if (wanted > bytes_wanted) return read_rest(options, wanted);
        return take(options, wanted);
      });
}

kj::Array<capnp::word> MessageStream::decode(std::string_view frame) {
  if (!packed_bytes()) {
    check(frame);
    auto words = kj::heapArray<capnp::word>(frame.size() / sizeof(capnp::word));
    std::memcpy(words.begin(), frame.data(), frame.size());
    return words;
  }
  if (!DeltaFrames::frame_bytes(frame)) {
    packs_ = true;
    return unpack_frame(frame);
  }
  // A caller sends no differences until it has been told how to find secrets.
  if (!differences_ && gate_) differences_ = std::make_unique<Differences>();
  auto words = differences_ ? differences_->in.unpack(frame) : std::nullopt;
  if (!words) fail_on_damage();
  return std::move(*words);
}

MessageStream::Message MessageStream::take(capnp::ReaderOptions options, std::size_t bytes) {
  kj::Array<capnp::word> words = decode({socket_->data(), bytes});
  socket_->consume(bytes);
  taken_bytes_ += words.asBytes().size();
  options.traversalLimitInWords *= kReadings;
  if (gate_) {
    options.traversalLimitInWords =
        std::min(options.traversalLimitInWords, kVisitsPerWord * words.size() + kFreeVisits);
  }
  auto reader = kj::heap<capnp::FlatArrayMessageReader>(words, options);
  if (gate_) count_unfinished(*reader);
  return capnp::MessageReaderAndFds{reader.attach(kj::mv(words)), nullptr};
}

void MessageStream::check(std::string_view frame) {
  if (!reads_checked_) {
    const std::size_t segments = std::size_t{base::LittleEndianReader(frame).u32()} + 1;
    reads_checked_ = is_checked(frame.substr(0, table_bytes(segments)));
    if (gate_) writes_checked_ = *reads_checked_;
  }
  if (*reads_checked_ && !is_intact_frame(frame)) fail_on_damage();
}

void MessageStream::count_unfinished(capnp::MessageReader& message) {
  const auto body = message.getRoot<capnp::rpc::Message>();
  if (body.isFinish()) {
    unfinished_.erase(body.getFinish().getQuestionId());
  } else if (body.isBootstrap()) {
    unfinished_.insert(body.getBootstrap().getQuestionId());
  } else if (body.isCall()) {
    const auto call = body.getCall();
    // Otherwise Cap'n Proto would keep the results of any size, and send nothing.
    KJ_REQUIRE(call.getSendResultsTo().isCaller(), "results can only be sent to the caller");
    unfinished_.insert(call.getQuestionId());
  } else {
    return;
  }
  KJ_REQUIRE(unfinished_.size() <= kMostUnfinished, "too many calls without Finish");
  socket_->count_as_buffer(unfinished_.size() * kUnfinishedBytes);
}

// ---- Writing ----

void MessageStream::send_differences(SecretFinder find_secret) {
  find_secret_ = find_secret;
  if (!differences_) differences_ = std::make_unique<Differences>();
}

kj::Promise<void> MessageStream::writeMessage(
    kj::ArrayPtr<const int>, kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments) {
  write(segments);
  return kj::READY_NOW;
}

kj::Promise<void> MessageStream::writeMessages(
    kj::ArrayPtr<kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>>> messages) {
  for (const auto& segments : messages) write(segments);
  return kj::READY_NOW;
}

template <class Put>
void MessageStream::encode(kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments,
                           const void* secret, Put put) {
  const auto packed = differences_ ? differences_->out.pack(segments, secret)
                      : packs_     ? pack_frame(segments)
                                   : std::nullopt;
  if (packed) return put(*packed);
  const FrameEnds ends = writes_checked_ ? checked_frame(segments) : plain_frame(segments);
  put(ends.table);
  for (const auto& segment : segments) put({segment.asChars().begin(), segment.asChars().size()});
  if (writes_checked_) put(ends.checksum);
}

void MessageStream::write(kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments) {
  KJ_REQUIRE(segments.size() > 0 && segments.size() + 2 <= kMaxSegments);
  // A write resolves before its bytes are sent, so it cannot report a failure. The next write does.
  if (!socket_->open()) {
    kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "the connection is closed"));
  }
  // Each call is three messages: Call, Return and Finish. Nobody waits for a Finish. It lets the
  // server forget the call, or cancel it if it was not answered yet.
  capnp::SegmentArrayMessageReader reader(segments);
  const auto message = reader.getRoot<capnp::rpc::Message>();
  if (limits_.holds_receipts && holds(message))
    return encode(segments, nullptr, [this](std::string_view bytes) { socket_->hold(bytes); });
  received_bytes_ = socket_->received_bytes();
  taken_bytes_ = 0;
  const void* secret = nullptr;
  if (find_secret_ != nullptr && message.isCall())
    secret =
        find_secret_(message.getCall().getMethodId(), message.getCall().getParams().getContent());
  const bool may_wait = message.isFinish() && !limits_.holds_receipts;
  const auto leave = may_wait ? Socket::Leave::kLater : Socket::Leave::kThisTurn;
  encode(segments, secret,
         [&](std::string_view bytes) { socket_->write(bytes.data(), bytes.size(), leave); });
}

/// Receipts that left one by one would wake both members more often than their calls do.
bool MessageStream::holds(capnp::rpc::Message::Reader message) {
  if (socket_->held_bytes() == 0) held_ = 0;
  if (socket_->held_bytes() >= kMaxHeldBytes || ++held_ > kMaxHeldReceipts) return false;
  if (!is_empty_return(message)) return message.isFinish();
  return ++returns_ > kFirstReturns && std::max(socket_->received_bytes() - received_bytes_,
                                                taken_bytes_) <= kMaxUnreceiptedBytes;
}

kj::Maybe<int> MessageStream::getSendBufferSize() {
  return static_cast<int>(kWindowBytes);
}

/// Waits only for a time. Otherwise a side that takes nothing could keep the connection for ever.
kj::Promise<void> MessageStream::end() {
  return socket_->drained_to(0)
      .exclusiveJoin(loop_.timer().afterDelay(kEndMs * kj::MILLISECONDS))
      .then([socket = socket_] { socket->shutdown_send(); });
}

}  // namespace net
