// Converts values to JSON and back. A run writes its history in this form while it goes on, one
// event on each line. Pure; any thread.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "jepsen/history/value.h"

namespace jepsen {

/// Errors: kCorrupt, with the cause. JSON does not distinguish words and texts.
base::Result<Value> from_json(std::string_view text);

/// A text that comes in pieces, and the line that its reader has reached.
class JsonInput {
 public:
  /// `next` gives the piece after the last; an empty one at the end.
  JsonInput(std::string first, std::function<std::string()> next)
      : piece_(std::move(first)), next_(std::move(next)) {}

  bool at_end() { return at_ == piece_.size() && !fill(); }
  /// Both require: !at_end().
  char peek() const { return piece_[at_]; }
  void advance() {
    last_ = piece_[at_++];
    if (last_ == '\n') ++line_;
    if (static_cast<unsigned char>(last_) > ' ') text_line_ = line_;
  }
  std::size_t line() const { return line_; }
  /// The line of the last byte that was no white space.
  std::size_t text_line() const { return text_line_; }
  /// The byte that advance() has passed last.
  char last() const { return last_; }
  /// Whether at_end() has been true.
  bool has_ended() const { return has_ended_; }

 private:
  bool fill();

  std::string piece_;
  const std::function<std::string()> next_;
  std::size_t at_ = 0, line_ = 1, text_line_ = 1;
  char last_ = ' ';
  bool has_ended_ = false;
};
/// Reads one object, and no byte after it. Errors: as above.
base::Result<Value> from_json(JsonInput& input);

/// The value as JSON in one line.
std::string to_json(const Value& value);

}  // namespace jepsen
