#include "jepsen/history/event_reader.h"

#include <algorithm>

#include "base/text.h"
#include "jepsen/history/call_lines.h"
#include "jepsen/history/edn.h"
#include "jepsen/history/json_lines.h"

namespace jepsen {
namespace {

using base::Code;
using base::Result;
using base::Status;

using TakeMap = std::function<Status(Value map, std::size_t line)>;

constexpr std::size_t kPieceBytes = 1 << 18;
constexpr char kZeroByte[] =
    "a zero byte: the file is damaged, compressed, or UTF-16 without a byte order mark";

/// Reads a file piece by piece, and stops at the limit of a history.
class Pieces {
 public:
  static constexpr std::streamoff kMostBytes = std::streamoff{4} << 30;

  explicit Pieces(std::istream& file) : file_(file) {
    // A file tells its size, and a pipe does not.
    std::streambuf& buffer = *file.rdbuf();
    const std::streamoff at = buffer.pubseekoff(0, std::ios::cur, std::ios::in);
    if (at < 0) return;
    if (std::streamoff(buffer.pubseekoff(0, std::ios::end, std::ios::in)) > kMostBytes)
      is_sized_too_long_ = true;
    buffer.pubseekpos(at, std::ios::in);
  }

  /// Empty: there are no more.
  std::string next() {
    if (is_too_long()) return "";
    std::string piece(kPieceBytes, '\0');
    file_.read(piece.data(), std::ssize(piece));
    piece.resize(static_cast<std::size_t>(file_.gcount()));
    bytes_ += file_.gcount();
    return piece;
  }
  bool is_too_long() const { return bytes_ > kMostBytes || (is_sized_too_long_ && bytes_ > 0); }

 private:
  std::istream& file_;
  std::streamoff bytes_ = 0;
  bool is_sized_too_long_ = false;
};

/// Whether the rest is worth reading. An event is a map, and only brackets, tags and comments may
/// come before the first one.
bool may_begin_history(std::string_view text) {
  text = base::trimmed(text);
  return text.empty() || (std::string_view("{[(#;,").find(text.front()) != std::string_view::npos &&
                          text.find('\0') == std::string_view::npos);
}

/// In JSON a string and a colon follow the first brace. In EDN a keyword may follow a string, too.
bool begins_as_json(std::string_view text) {
  const auto take = [&](char sign) {
    text = base::trimmed(text);
    if (!text.starts_with(sign)) return false;
    text.remove_prefix(1);
    return true;
  };
  (void)take('[');
  if (!take('{') || !take('"')) return false;
  text.remove_prefix(std::min(text.find('"'), text.size()));
  if (!take('"') || !take(':')) return false;
  return text.empty() || text[0] < 'a' || text[0] > 'z' || text.starts_with("null") ||
         text.starts_with("true") || text.starts_with("false");
}

Result<std::string> read_json(const std::string& path, std::string piece, Pieces& file,
                              const TakeMap& take) {
  JsonInput input(std::move(piece), [&file] { return file.next(); });
  bool in_array = false;
  while (!input.at_end()) {
    const char first = input.peek();
    const std::size_t line = input.line();
    const auto wrong = [&](const std::string& what) {
      return at_line(path, line, {Code::kCorrupt, what});
    };
    if (first == '{') {
      auto map = from_json(input);
      if (input.last() == '\0') return at_line(path, input.line(), {Code::kCorrupt, kZeroByte});
      if (input.has_ended() && input.text_line() > line) return wrong("this event does not end");
      if (input.has_ended()) return "it is cut off within line " + std::to_string(line);
      if (!map) return at_line(path, line, map.status());
      if (Status status = take(std::move(map).value(), line); !status.is_ok()) return status;
      continue;
    }
    if (first == '\0') return wrong(kZeroByte);
    if (first == (in_array ? ']' : '[')) {
      in_array = !in_array;
    } else if (std::string_view(" \t\r\n,").find(first) == std::string_view::npos) {
      return wrong(std::string("an event begins with {, and not with ") + first);
    }
    input.advance();
  }
  return std::string(in_array ? "it is cut off: the last ] is missing" : "");
}

Result<std::string> read_edn(const std::string& path, const std::string& text,
                             const TakeMap& take) {
  if (const auto zero = std::ranges::find(text, '\0'); zero != text.end()) {
    const auto lines = static_cast<std::size_t>(std::count(text.begin(), zero, '\n'));
    return at_line(path, lines + 1, {Code::kCorrupt, kZeroByte});
  }
  EdnReader reader(text);
  reader.enter();
  while (reader.more()) {
    const std::size_t line = reader.line();
    auto value = reader.next();
    if (!value.is_ok()) return Status(Code::kCorrupt, path + ": " + value.status().detail());
    if (!value->is_map())
      return at_line(
          path, line,
          {Code::kCorrupt, "an event is no map; a history is JSON without comments, or EDN"});
    if (Status status = take(std::move(value).value(), line); !status.is_ok()) return status;
  }
  return std::string();
}

Result<std::string> read_either(const std::string& path, Pieces& file, const TakeMap& take) {
  const std::string first = file.next();
  const auto body = base::without_mark(first);
  if (!body) return Status(Code::kCorrupt, path + ": " + body.status().detail());
  std::string text(body.value());
  if (!begins_as_json(text)) {
    if (may_begin_history(text)) {
      for (std::string piece; !(piece = file.next()).empty();) text += piece;
    }
    auto plain = base::plain_text(text);
    if (!plain) return Status(Code::kCorrupt, path + ": " + plain.status().detail());
    text = std::move(plain).value();
    if (!begins_as_json(text)) return read_edn(path, text, take);
  }
  return read_json(path, std::move(text), file, take);
}

}  // namespace

Status at_line(const std::string& path, std::size_t line, const Status& status) {
  return {status.code(), path + ":" + std::to_string(line) + ": " + status.detail()};
}

Result<std::string> read_events(const std::string& path, std::istream& file,
                                const TakeEvent& take) {
  if (!file) return Status(Code::kIo, path + " cannot be read");
  CallLines calls;
  std::optional<bool> has_calls;  // the first map tells
  Pieces pieces(file);
  auto cut = read_either(path, pieces, [&](Value map, std::size_t line) {
    if (!has_calls) has_calls = CallLines::is_call(map);
    if (*has_calls) {
      const Status added = calls.add(map, line);
      return added.is_ok() ? added : at_line(path, line, added);
    }
    auto event = to_event(std::move(map));
    return event.is_ok() ? take(std::move(event).value(), line)
                         : at_line(path, line, event.status());
  });
  if (file.bad()) return Status(Code::kIo, path + " cannot be read to its end; is it a file?");
  if (pieces.is_too_long())
    return Status(Code::kTooLarge, path + " has more than 4 GiB; check a shorter history");
  if (!cut.is_ok()) return cut;
  if (Status replayed = calls.replay(take); !replayed.is_ok()) return replayed;
  return cut;
}

}  // namespace jepsen
