// Writes bytes as text: with \xNN escapes for people, and as base64 for JSON. Any thread.
#pragma once

#include <string>
#include <string_view>

#include "base/status.h"

namespace client::ctl {

/// Leaves printable ASCII as it is, writes a backslash as \\ and every other byte as \xNN.
std::string escape(std::string_view bytes);
/// For the standard output: as escape(), but a terminal gets valid UTF-8 as it is, unless `hex`.
std::string escape_for_output(std::string_view bytes, bool hex);
/// A key on a line of the standard output. A terminal gets its line breaks as escapes, so that one
/// key does not look like two. A pipe gets it as it is, unless `hex`.
std::string key_for_output(std::string_view key, bool hex);
/// Reverses escape(). It understands \xNN, \\, \n, \r, \t, \0 and \"; every other byte stands for
/// itself. Errors: kInvalidArgument for an unknown or unfinished escape.
base::Result<std::string> unescape(std::string_view text);

/// RFC 4648 section 4, with padding.
std::string base64(std::string_view bytes);

}  // namespace client::ctl
