#include "etcd/source/grpc_client.h"

#include <nghttp2/nghttp2.h>

#include <charconv>
#include <utility>
#include <vector>

#include "base/clock.h"

namespace etcd::source {
namespace {

/// Each message of gRPC has a prefix: one byte says whether the message is compressed, and four
/// bytes have its length.
constexpr std::size_t kPrefixBytes = 5;

std::string with_prefix(const std::string& message) {
  std::string framed(1, '\0');
  for (int shift = 24; shift >= 0; shift -= 8) framed += static_cast<char>(message.size() >> shift);
  return framed + message;
}

/// What nghttp2's callbacks know of the call that is under way.
struct Call {
  std::string unsent;
  GrpcReply reply;
  std::int32_t stream = 0;
  bool stays_open = true, ended = false, too_large = false;
  bool is_refused = false;  // by REFUSED_STREAM, or by a GOAWAY that names an earlier stream
};

Call& call_of(void* user_data) {
  return *static_cast<Call*>(user_data);
}

std::string_view text_of(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

ssize_t give_request(nghttp2_session*, std::int32_t, std::uint8_t* to, std::size_t room,
                     std::uint32_t* flags, nghttp2_data_source*, void* user_data) {
  std::string& unsent = call_of(user_data).unsent;
  const bool stays_open = call_of(user_data).stays_open;
  if (unsent.empty() && stays_open) return NGHTTP2_ERR_DEFERRED;
  const std::size_t given = unsent.copy(reinterpret_cast<char*>(to), room);
  unsent.erase(0, given);
  if (unsent.empty() && !stays_open) *flags |= NGHTTP2_DATA_FLAG_EOF;
  return static_cast<ssize_t>(given);
}

int take_header(nghttp2_session*, const nghttp2_frame*, const std::uint8_t* name,
                std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                std::uint8_t, void* user_data) {
  GrpcReply& reply = call_of(user_data).reply;
  const std::string_view text = text_of(value, value_size);
  if (text_of(name, name_size) == "grpc-status")
    std::from_chars(text.data(), text.data() + text.size(), reply.code);
  if (text_of(name, name_size) == "grpc-message") reply.text = text;
  return 0;
}

int take_data(nghttp2_session*, std::uint8_t, std::int32_t, const std::uint8_t* bytes,
              std::size_t size, void* user_data) {
  Call& call = call_of(user_data);
  call.too_large = call.reply.message.size() + size > GrpcClient::kMostReplyBytes;
  if (call.too_large) return NGHTTP2_ERR_CALLBACK_FAILURE;
  call.reply.message += text_of(bytes, size);
  return 0;
}

int take_end(nghttp2_session*, std::int32_t, std::uint32_t error, void* user_data) {
  call_of(user_data).ended = true;
  call_of(user_data).is_refused = error == NGHTTP2_REFUSED_STREAM;
  return 0;
}

nghttp2_nv header(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

base::Status no_grpc() {
  return {base::Code::kUnavailable, "it does not answer in gRPC"};
}

/// Takes the first message off what has arrived. Nothing if it is not whole, or compressed.
std::optional<std::string> next_message(std::string& bytes) {
  if (bytes.size() < kPrefixBytes || bytes[0] != '\0') return std::nullopt;
  std::size_t length = 0;
  for (std::size_t i = 1; i < kPrefixBytes; ++i)
    length = length << 8 | static_cast<std::uint8_t>(bytes[i]);
  if (length > bytes.size() - kPrefixBytes) return std::nullopt;
  std::string message = std::exchange(bytes, bytes.substr(kPrefixBytes + length));
  message.resize(kPrefixBytes + length);
  message.erase(0, kPrefixBytes);
  return message;
}

/// Takes the prefix off the message of a reply that has ended.
base::Result<GrpcReply> finish(GrpcReply reply) {
  if (reply.code < 0) return no_grpc();
  if (reply.code != 0) return reply;
  auto message = next_message(reply.message);
  if (!message || !reply.message.empty()) return no_grpc();
  reply.message = std::move(*message);
  return reply;
}

}  // namespace

/// HTTP/2 on a channel.
struct GrpcClient::Connection {
  Connection(Channel opened, std::uint32_t window_bytes) : channel(std::move(opened)) {
    nghttp2_session_callbacks* callbacks = nullptr;
    CHECK(nghttp2_session_callbacks_new(&callbacks) == 0, "nghttp2 has no memory");
    nghttp2_session_callbacks_set_on_header_callback(callbacks, take_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, take_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, take_end);
    CHECK(nghttp2_session_client_new(&session, callbacks, &call) == 0, "nghttp2 has no memory");
    nghttp2_session_callbacks_del(callbacks);
    const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_ENABLE_PUSH, 0}, {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, window_bytes}};
    nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, settings, std::size(settings));
    nghttp2_session_set_local_window_size(session, NGHTTP2_FLAG_NONE, 0,
                                          static_cast<std::int32_t>(window_bytes));
  }
  ~Connection() { nghttp2_session_del(session); }

  /// Takes what arrives next, and sends what is due then.
  base::Status advance(std::uint64_t deadline_ms) {
    if (nghttp2_session_want_read(session) == 0) return no_grpc();
    const base::Result<std::string> received = channel.receive(deadline_ms);
    if (!received) return received.status();
    const auto* bytes = reinterpret_cast<const std::uint8_t*>(received->data());
    if (nghttp2_session_mem_recv(session, bytes, received->size()) >= 0) return flush(deadline_ms);
    if (!call.too_large) return no_grpc();
    return {base::Code::kTooLarge, "its answer has more than 64 MiB"};
  }

  base::Status flush(std::uint64_t deadline_ms) {
    std::string all;
    const std::uint8_t* bytes = nullptr;
    ssize_t size = 0;
    while ((size = nghttp2_session_mem_send(session, &bytes)) > 0)
      all += text_of(bytes, static_cast<std::size_t>(size));
    return size < 0 ? no_grpc() : channel.send(all, deadline_ms);
  }

  Channel channel;
  Call call;
  nghttp2_session* session = nullptr;
};

GrpcClient::GrpcClient(Endpoint endpoint, std::uint32_t timeout_ms, std::uint32_t window_bytes)
    : endpoint_(std::move(endpoint)), timeout_ms_(timeout_ms), window_bytes_(window_bytes) {}

GrpcClient::~GrpcClient() = default;

base::Status GrpcClient::connect() {
  if (connection_ != nullptr && nghttp2_session_check_request_allowed(connection_->session) != 0)
    return {};
  connection_ = nullptr;
  base::Result<Channel> channel = Channel::open(endpoint_, base::boot_ms() + timeout_ms_);
  if (!channel) return channel.status();
  connection_ = std::make_unique<Connection>(std::move(channel).value(), window_bytes_);
  return {};
}

base::Status GrpcClient::begin(const std::string& path, const std::string& token) {
  if (base::Status connected = connect(); !connected.is_ok()) return connected;
  const std::string authority = endpoint_.address();
  std::vector<nghttp2_nv> headers = {header(":method", "POST"),
                                     header(":scheme", endpoint_.tls ? "https" : "http"),
                                     header(":path", path),
                                     header(":authority", authority),
                                     header("content-type", "application/grpc"),
                                     header("te", "trailers")};
  if (!token.empty()) headers.push_back(header("token", token));
  connection_->call = {};
  const nghttp2_data_provider body{{}, give_request};
  // The headers leave together with the first request.
  connection_->call.stream = nghttp2_submit_request(connection_->session, nullptr, headers.data(),
                                                    headers.size(), &body, nullptr);
  return connection_->call.stream < 0 ? no_grpc() : base::Status();
}

base::Status GrpcClient::send(const std::string& request, bool is_last) {
  connection_->call.unsent += with_prefix(request);
  connection_->call.stays_open = !is_last;
  (void)nghttp2_session_resume_data(connection_->session, connection_->call.stream);
  return connection_->flush(base::boot_ms() + timeout_ms_);
}

base::Result<GrpcReply> GrpcClient::call(const std::string& path, const std::string& request,
                                         const std::string& token) {
  const std::uint64_t deadline_ms = base::boot_ms() + timeout_ms_;
  base::Status status = begin(path, token);
  if (status.is_ok()) status = send(request, /*is_last=*/true);
  while (status.is_ok() && !connection_->call.ended) status = connection_->advance(deadline_ms);
  if (connection_ != nullptr && connection_->call.is_refused)
    status = {base::Code::kNoLeader, "it cannot serve now, and sends its clients to other members"};
  base::Result<GrpcReply> reply =
      status.is_ok() ? finish(std::move(connection_->call.reply)) : status;
  if (!reply) connection_ = nullptr;
  return reply;
}

base::Result<std::optional<std::string>> GrpcClient::receive(std::uint64_t wait_ms) {
  const std::uint64_t end_ms = base::boot_ms() + wait_ms;
  for (Call& open = connection_->call;;) {
    if (auto message = next_message(open.reply.message)) return message;
    if (open.ended || open.reply.code >= 0)
      return base::Status(base::Code::kUnavailable, "the call has ended: " + open.reply.text);
    if (!connection_->channel.await_input(end_ms)) return std::optional<std::string>();
    const base::Status status = connection_->advance(base::boot_ms() + timeout_ms_);
    if (!status.is_ok()) return status;
  }
}

}  // namespace etcd::source
