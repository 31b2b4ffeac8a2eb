#include "etcd/kv/long_answer.h"

#include <string>
#include <string_view>
#include <utility>

#include "etcd/backend/translate.h"
#include "net/password.h"

namespace etcd {
namespace {

using Listings = std::vector<std::unique_ptr<Listing>>;

/// An encoded message, cut at its placeholders.
struct Frame {
  std::vector<std::string> texts{1};  // one more than there are listings
  std::vector<char> tags;             // of the field of each listing
  std::size_t size_bytes = 0;         // with the listings

  void add(std::string_view text) {
    texts.back() += text;
    size_bytes += text.size();
  }
};

std::string varint(std::uint64_t number) {
  std::string bytes;
  for (; number >= 0x80; number >>= 7) bytes += static_cast<char>(number | 0x80);
  return bytes + static_cast<char>(number);
}

std::uint64_t take_varint(std::string_view& bytes) {
  std::uint64_t number = 0;
  for (int shift = 0;; shift += 7) {
    const auto byte = static_cast<unsigned char>(bytes.front());
    bytes.remove_prefix(1);
    number |= std::uint64_t{byte & 0x7fU} << shift;
    if (byte < 0x80) return number;
  }
}

/// Walks the fields, and corrects the length of each that holds a placeholder. Answers have only
/// numbers and fields with a length, and their tags have one byte.
Frame cut_protobuf(std::string_view bytes, std::string_view mark, Listings::const_iterator& next) {
  constexpr int kWithLength = 2;
  Frame frame;
  while (!bytes.empty()) {
    const char* const begin = bytes.data();
    const bool has_length = (take_varint(bytes) & 7) == kWithLength;
    const std::uint64_t number = take_varint(bytes);
    const std::string_view content = bytes.substr(0, has_length ? number : 0);
    bytes.remove_prefix(content.size());
    if (content == mark) {
      frame.tags.push_back(*begin);
      frame.texts.emplace_back();
      frame.size_bytes += (*next++)->encoded_bytes();
    } else if (content.find(mark) == std::string_view::npos) {
      frame.add({begin, bytes.data()});
    } else {
      Frame inner = cut_protobuf(content, mark, next);
      frame.add(*begin + varint(inner.size_bytes));
      frame.texts.back() += inner.texts.front();
      std::move(inner.texts.begin() + 1, inner.texts.end(), std::back_inserter(frame.texts));
      frame.tags.insert(frame.tags.end(), inner.tags.begin(), inner.tags.end());
      frame.size_bytes += inner.size_bytes;
    }
  }
  return frame;
}

Frame cut_json(std::string_view text, std::string_view mark) {
  Frame frame;
  for (std::size_t at = 0; (at = text.find(mark)) != std::string_view::npos;) {
    frame.add(text.substr(0, at));
    frame.texts.emplace_back();
    text.remove_prefix(at + mark.size());
  }
  frame.add(text);
  return frame;
}

class Sender {
 public:
  Sender(Reply& reply, Frame frame, const Listings& listings)
      : reply_(reply), frame_(std::move(frame)), listings_(listings) {}

  kj::Promise<GrpcStatus> send_text() {
    reply_.send_piece(std::move(frame_.texts.at(next_)));
    is_first_item_ = true;
    return next_ == listings_.size() ? GrpcStatus() : send_items();
  }

 private:
  kj::Promise<GrpcStatus> send_items() {
    if (listings_[next_]->is_sent()) {
      ++next_;
      return send_text();  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): it loses a kj::Own
    }
    // The next page is read while the client takes this one.
    return listings_[next_]->next().then([this](Pager::Page&& page) -> kj::Promise<GrpcStatus> {
      // Any other error would say of a write that it was not applied.
      if (!page) return grpc_status_of({base::Code::kTimeout, ""});
      return reply_.drained().then([this, items = std::move(page).value()]() mutable {
        reply_.send_piece(encode(std::move(items)));
        return send_items();
      });
    });
  }

  std::string encode(Pager::Items items) {
    std::string bytes;
    if (!reply_.is_json()) {
      encode_items(items, frame_.tags.at(next_), bytes);
      return bytes;
    }
    rpc::KeyValue message;
    for (kv::KeyValue& item : items) {
      to_response(std::move(item), message);
      bytes += (std::exchange(is_first_item_, false) ? "" : ",") + reply_.encode(message);
    }
    return bytes;
  }

  Reply& reply_;
  Frame frame_;
  const Listings& listings_;
  std::size_t next_ = 0;
  bool is_first_item_ = true;
};

}  // namespace

/// Its key is random, and never leaves this process. So no client's data holds it.
const rpc::KeyValue& placeholder() {
  static const rpc::KeyValue kPlaceholder = [] {
    rpc::KeyValue made;
    made.set_key(net::draw_token());
    return made;
  }();
  return kPlaceholder;
}

kj::Promise<GrpcStatus> send_long(Reply& reply, const Message& message, const Listings& listings) {
  const std::string encoded = reply.encode(message), mark = reply.encode(placeholder());
  auto next = listings.begin();
  Frame frame = reply.is_json() ? cut_json(encoded, mark) : cut_protobuf(encoded, mark, next);
  if (!reply.is_json() && frame.size_bytes > kMaxAnswerBytes) {
    return GrpcStatus{
        kResourceExhausted,
        "holdfast: the answer is above 2 GiB, which no gRPC message holds: set a limit"};
  }
  reply.begin_long(frame.size_bytes);
  auto sender = kj::heap<Sender>(reply, std::move(frame), listings);
  // NOLINTNEXTLINE(clang-analyzer-cplusplus.NewDeleteLeaks): it loses track of a kj::Own
  auto sent = sender->send_text();
  return sent.attach(kj::mv(sender));
}

}  // namespace etcd
