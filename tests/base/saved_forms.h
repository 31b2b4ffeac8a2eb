// A text as editors and shells save it, for the tests of everything that reads such files.
#pragma once

#include <string>

#include "base/random.h"

namespace base {

/// Requires: `text` has only characters below U+0800.
inline std::string as_utf16(const std::string& text, bool big_endian) {
  std::string bytes = big_endian ? "\xfe\xff" : "\xff\xfe";
  for (std::size_t i = 0; i < text.size(); ++i) {
    unsigned code = static_cast<unsigned char>(text[i]);
    if (code >= 0x80) code = (code & 0x1f) << 6 | (static_cast<unsigned char>(text[++i]) & 0x3fU);
    const char high = static_cast<char>(code >> 8), low = static_cast<char>(code);
    bytes += big_endian ? std::string{high, low} : std::string{low, high};
  }
  return bytes;
}

/// `text` with random line ends, blanks around its lines, and perhaps a byte order mark.
inline std::string saved_somehow(Random& random, const std::string& text) {
  const char* const line_end = random.chance(2) ? "\r\n" : random.chance(3) ? "\r" : "\n";
  std::string saved;
  for (const char c : text) {
    if (c != '\n') {
      saved += c;
      continue;
    }
    if (random.chance(4)) saved += random.chance(2) ? "  " : "\t";
    saved += line_end;
    if (random.chance(4)) saved += random.chance(2) ? "  " : "\t";
  }
  return random.chance(2) ? "\xef\xbb\xbf" + saved : saved;
}

}  // namespace base
