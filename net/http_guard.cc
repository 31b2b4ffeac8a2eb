#include "net/http_guard.h"
#include "base/text.h"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cstring>
#include <optional>
#include <utility>

namespace net {
namespace {

constexpr std::size_t kMaxHeadBytes = 16 << 10;
constexpr std::string_view kEnd = "\r\n\r\n";
constexpr std::string_view kCrLf = "\r\n";
constexpr std::string_view kContinue = "HTTP/1.1 100 Continue\r\n\r\n";

std::string refusal(std::size_t body_bytes_max) {
  const std::string text =
      body_bytes_max == 0
          ? "this port takes only requests without a body, and with up to 16 KiB of plain headers"
            "\r\n"
          : "this port takes up to 16 KiB of plain headers, and a body of at most " +
                std::to_string(body_bytes_max) + " bytes, with one Content-Length or in chunks\r\n";
  return "HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Type: text/plain\r\n"
         "Content-Length: " +
         std::to_string(text.size()) + "\r\n\r\n" + text;
}

/// True if the line is not empty and has no byte that another parser could take for its end.
bool is_plain(std::string_view line) {
  return !line.empty() && line.find('\r') == line.npos && line.find('\0') == line.npos;
}

/// A number without a sign, a space or a needless 0 in front.
std::optional<std::size_t> plain_number(std::string_view text) {
  std::size_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  if (text.size() > 1 && text.front() == '0') return std::nullopt;
  return number;
}

/// The name in lower case, and the trimmed value. The name is empty if the line is no header, or
/// continues the one before.
std::pair<std::string, std::string_view> split_header(std::string_view line) {
  const std::size_t colon = line.find(':');
  if (colon == std::string_view::npos || line.front() == ' ' || line.front() == '\t') return {};
  const std::string_view name = line.substr(0, colon);
  if (base::trimmed(name) != name) return {};
  return {base::lower_case(name), base::trimmed(line.substr(colon + 1))};
}

/// The size in the line that begins a chunk. Its extensions mean nothing.
std::optional<std::size_t> chunk_size(std::string_view line) {
  const std::string_view digits = line.substr(0, line.find(';'));
  std::size_t size = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), size, 16);
  if (error != std::errc() || end != digits.data() + digits.size()) return std::nullopt;
  return size;
}

/// Drops the scheme and host from a target in absolute form. Returns by how many bytes `request`
/// has shrunk. Requires: it begins with a whole line.
std::size_t to_origin_form(std::string& request) {
  const std::size_t before = request.size(), begin = request.find_first_of(" \r") + 1;
  for (const std::string_view scheme : {"http://", "https://"}) {
    if (base::lower_case(std::string_view(request).substr(begin, scheme.size())) != scheme)
      continue;
    const std::size_t end = request.find_first_of("/? \r", begin + scheme.size());
    request.replace(begin, end - begin, request[end] == '/' ? "" : "/");
  }
  return before - request.size();
}

class HttpGuard final : public kj::AsyncIoStream {
 public:
  HttpGuard(kj::Own<kj::AsyncIoStream> inner, std::size_t body_bytes_max, bool* is_http10)
      : inner_(kj::mv(inner)), body_bytes_max_(body_bytes_max), is_http10_(is_http10) {}

  kj::Promise<size_t> tryRead(void* buffer, size_t min_bytes, size_t max_bytes) override {
    return read_more(static_cast<char*>(buffer), min_bytes, max_bytes, 0);
  }
  kj::Promise<void> write(const void* buffer, size_t size) override {
    return inner_->write(buffer, size);
  }
  kj::Promise<void> write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) override {
    return inner_->write(pieces);
  }
  kj::Promise<void> whenWriteDisconnected() override { return inner_->whenWriteDisconnected(); }
  void shutdownWrite() override { inner_->shutdownWrite(); }
  void abortRead() override { inner_->abortRead(); }

 private:
  /// What follows after body_left_.
  enum class Next { kHead, kChunkSize, kChunkEnd, kTrailer };

  kj::Promise<size_t> read_more(char* buffer, size_t min_bytes, size_t max_bytes, size_t done) {
    const size_t take = std::min(max_bytes - done, passed_);
    std::memcpy(buffer + done, bytes_.data(), take);
    bytes_.erase(0, take);
    passed_ -= take;
    done += take;
    const bool whole = passed_ == 0 && body_left_ == 0 && next_ == Next::kHead;
    if (done >= min_bytes || ended_ || (last_ && whole)) return done;
    if (body_left_ > 0 ? pass_body() : next_ == Next::kHead ? pass_head() : pass_chunk_line()) {
      if (!std::exchange(owes_continue_, false))
        return read_more(buffer, min_bytes, max_bytes, done);
      return inner_->write(kContinue.data(), kContinue.size()).then([=, this] {
        return read_more(buffer, min_bytes, max_bytes, done);
      });
    }
    if (refused_) {
      ended_ = true;
      auto text = kj::heap<std::string>(refusal(body_bytes_max_));
      auto written = inner_->write(text->data(), text->size());
      return written.attach(kj::mv(text)).then([done] { return done; });
    }
    return inner_->tryRead(chunk_, 1, sizeof chunk_)
        .then([=, this](size_t n) -> kj::Promise<size_t> {
          if (n == 0) ended_ = true;
          bytes_.append(chunk_, n);
          return read_more(buffer, min_bytes, max_bytes, done);
        });
  }

  /// Lets what has arrived of the body pass. Returns false if nothing has.
  bool pass_body() {
    passed_ = std::min(bytes_.size(), body_left_);
    body_left_ -= passed_;
    return passed_ > 0;
  }

  /// Judges the next head. If it passes, its bytes may be read, and this returns true. Requires:
  /// passed_ is 0.
  bool pass_head() {
    while (bytes_.starts_with(kCrLf)) bytes_.erase(0, kCrLf.size());  // RFC 9112, section 2.2
    const std::size_t end = bytes_.find(kEnd);
    const bool whole = end != std::string::npos && end + kEnd.size() <= kMaxHeadBytes;
    if (!whole) {
      // No head has a zero byte, and each message of Cap'n Proto has one in its first word. So its
      // client is told at once that this is the wrong port.
      refused_ = bytes_.size() >= kMaxHeadBytes || bytes_.find('\0') != std::string::npos;
      return false;
    }
    passed_ = end + kEnd.size();
    const Judged judged = judge(std::string_view(bytes_).substr(0, passed_), body_bytes_max_);
    last_ = judged.verdict == HeadVerdict::kPassesLast;
    body_left_ = judged.body_bytes;
    next_ = judged.chunked ? Next::kChunkSize : Next::kHead;
    chunk_room_ = body_bytes_max_;
    extra_room_ = kMaxHeadBytes;
    owes_continue_ = judged.expects_continue && (judged.chunked || body_left_ > 0);
    if (is_http10_ != nullptr) *is_http10_ = judged.is_http10;
    if (judged.verdict != HeadVerdict::kRefused) {
      passed_ -= to_origin_form(bytes_);
      return true;
    }
    passed_ = 0;
    refused_ = true;
    return false;
  }

  /// Replaces the next line of a chunked body with what kj-http gets for it, and lets that pass.
  /// Returns false if the line is refused, or not complete. Requires: passed_ is 0.
  bool pass_chunk_line() {
    const std::size_t end = bytes_.find(kCrLf);
    if (end == std::string::npos) {
      refused_ = bytes_.size() >= kMaxHeadBytes;
      return false;
    }
    const std::optional<std::string> plain =
        read_chunk_line(std::string_view(bytes_).substr(0, end));
    refused_ = !plain;
    if (refused_) return false;
    bytes_.replace(0, end + kCrLf.size(), *plain);
    passed_ = plain->size();
    return true;
  }

  /// nullopt: it is refused.
  std::optional<std::string> read_chunk_line(std::string_view line) {
    if (line.empty()) {
      if (next_ == Next::kChunkSize) return std::nullopt;
      const bool last = next_ == Next::kTrailer;
      next_ = last ? Next::kHead : Next::kChunkSize;
      return last ? "0\r\n\r\n" : "\r\n";
    }
    // Extensions and trailers are dropped. Together they may be as long as a head.
    constexpr std::size_t kMaxDigits = 16;
    const std::size_t digits =
        next_ == Next::kTrailer ? 0 : std::min({line.find(';'), line.size(), kMaxDigits});
    const std::size_t extra = line.size() - digits;
    if (next_ == Next::kChunkEnd || !is_plain(line) || line.find('\n') != line.npos ||
        extra > extra_room_)
      return std::nullopt;
    extra_room_ -= extra;
    if (next_ == Next::kTrailer) {
      if (split_header(line).first.empty()) return std::nullopt;
      return "";
    }
    const std::optional<std::size_t> size = chunk_size(line);
    if (!size || *size > chunk_room_) return std::nullopt;
    chunk_room_ -= *size;
    body_left_ = *size;
    next_ = *size == 0 ? Next::kTrailer : Next::kChunkEnd;
    if (*size == 0) return "";
    return kj::str(kj::hex(*size), "\r\n").cStr();
  }

  kj::Own<kj::AsyncIoStream> inner_;
  const std::size_t body_bytes_max_;
  bool* const is_http10_;
  std::string bytes_;          // first those that may be read, then those that are not judged yet
  std::size_t passed_ = 0;     // how many of bytes_ may be read
  std::size_t body_left_ = 0;  // of the body that follows them
  Next next_ = Next::kHead;
  std::size_t chunk_room_ = 0;  // for further chunks of this body
  std::size_t extra_room_ = 0;  // for their extensions and trailers
  bool owes_continue_ = false;
  bool refused_ = false;
  bool last_ = false;  // the connection ends after the head that has passed
  bool ended_ = false;
  char chunk_[4096];
};

}  // namespace

Judged judge(std::string_view head, std::size_t body_bytes_max) {
  bool first = true, has_length = false, last = false, old = false;
  Judged judged;
  while (head.size() > 2) {
    const std::size_t end = head.find('\n');
    if (end == std::string_view::npos || end == 0 || head[end - 1] != '\r') {
      return {};
    }
    const std::string_view line = head.substr(0, end - 1);
    head.remove_prefix(end + 1);
    if (!is_plain(line)) return {};
    if (std::exchange(first, false)) {
      last = old = judged.is_http10 = line.ends_with(" HTTP/1.0");
      continue;
    }
    const auto [name, value] = split_header(line);
    if (name.empty()) return {};
    if (name == "connection" &&
        std::ranges::count(base::split_list(base::lower_case(value)), "close") > 0)
      last = true;
    if (name == "expect")
      judged.expects_continue = !old && base::lower_case(value) == "100-continue";
    if (name == "transfer-encoding") {
      judged.chunked = true;
      if (old || body_bytes_max == 0 || base::lower_case(value) != "chunked") return {};
    } else if (name == "content-length") {
      const std::optional<std::size_t> length = plain_number(value);
      if (!length || *length > body_bytes_max) return {};
      judged.body_bytes = *length;
    } else {
      continue;
    }
    if (std::exchange(has_length, true)) return {};
  }
  if (first || head != "\r\n") return {};
  judged.verdict = last ? HeadVerdict::kPassesLast : HeadVerdict::kPasses;
  return judged;
}

kj::Own<kj::AsyncIoStream> guard_http(kj::Own<kj::AsyncIoStream> inner, std::size_t body_bytes_max,
                                      bool* is_http10) {
  return kj::heap<HttpGuard>(kj::mv(inner), body_bytes_max, is_http10);
}

}  // namespace net
