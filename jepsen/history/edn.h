// Reads and writes EDN (edn-format.org), as far as recorded histories use it: nil, booleans,
// numbers, strings, keywords and symbols, vectors, lists, sets, maps, tags and #_. Pure; any
// thread.
#pragma once

#include <string>
#include <string_view>

#include "base/status.h"
#include "jepsen/history/value.h"

namespace jepsen {

/// Reads one value after the other.
class EdnReader {
 public:
  explicit EdnReader(std::string_view text) : text_(text) {}
  /// Whether a value or an error follows. Comments, commas and discarded values count as blanks.
  bool more();
  /// Errors: kCorrupt, naming the line.
  base::Result<Value> next();
  /// If the whole text is one vector or list, this steps into it, so that next() reads its items.
  /// Its end then counts as a blank.
  void enter();
  /// The line at which the reader stands, from 1.
  std::size_t line();

 private:
  static constexpr int kDepthMax = 64;
  base::Status wrong(const std::string& what);
  base::Result<Value> value(int depth);
  base::Result<Value> items(char end, Value::Kind kind, int depth);
  base::Result<Value> text();
  base::Result<Value> tagged(int depth);
  bool unicode_escape(std::string& to);
  std::string_view token();
  Value atom();
  base::Status skip_blanks(int depth);

  std::string_view text_;
  std::size_t at_ = 0;
  char outer_end_ = 0;    // the bracket that must close what enter() stepped into
  base::Status failure_;  // what more() met, for next() to return
  std::size_t line_ = 1, counted_ = 0;
};

std::string to_edn(const Value& value);

}  // namespace jepsen
