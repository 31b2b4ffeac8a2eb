// Text from outside: files as editors save them, and names on their way to a terminal or a shell.
// Any thread.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace base {

/// A user's file, or the first piece of one, without its byte order mark. Text is UTF-8. Other
/// bytes stay as they are, since keys, values and passwords may have them. Errors:
/// kInvalidArgument, if the mark is that of another encoding.
Result<std::string_view> without_mark(std::string_view file);
/// The same for a whole file, in which each line then ends with LF.
Result<std::string> plain_text(std::string_view file);

/// Text that a terminal shows on one line, and does not obey. Valid UTF-8 stays. Each byte of a
/// control character, of a mark that reorders text, or of no character at all becomes \xNN.
/// A backslash stays, so a second call changes nothing.
std::string printable(std::string_view text);

/// The same for a text of several lines: LF, CRLF and tabs stay.
std::string printable_lines(std::string_view text);

/// The same for JSON whose quotes and backslashes are escaped already. What printable() would
/// escape becomes \uNNNN, and a byte that is no UTF-8 becomes the text \xNN.
std::string printable_json(std::string_view json);

/// The size in bytes of the first character; 0: `text` does not begin with valid UTF-8.
std::size_t character_bytes(std::string_view text);
bool is_utf8(std::string_view text);

/// One word for a POSIX shell. It is in quotes only if it needs them.
std::string shell_word(std::string_view text);

/// Without the white space at both ends.
std::string_view trimmed(std::string_view text);

/// The items of a list that commas or white space part. None of them is empty.
std::vector<std::string> split_list(std::string_view text);

/// "a, b, c", of what `show` makes of each item.
template <class Items, class Show = std::identity>
std::string with_commas(const Items& items, Show show = {}) {
  std::string text;
  for (const auto& each : items) (text += text.empty() ? "" : ", ") += show(each);
  return text;
}

/// Changes only the letters of ASCII.
std::string lower_case(std::string_view text);

}  // namespace base
