// The name of a user or a role as a Text. A Text must be UTF-8, but names were stored as they came.
// So each invalid byte travels as U+FFFD and two hex digits, and so does each byte of a real
// U+FFFD. Pure.
#pragma once

#include <charconv>
#include <string>
#include <string_view>

#include "base/text.h"

namespace schema {

inline constexpr std::string_view kEscapedByte = "\xef\xbf\xbd";

inline std::string text_of_name(std::string_view name) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  while (!name.empty()) {
    const std::size_t size = name.starts_with(kEscapedByte) ? 0 : base::character_bytes(name);
    if (size == 0) {
      const auto byte = static_cast<unsigned char>(name.front());
      text.append(kEscapedByte).append({kDigits[byte / 16], kDigits[byte % 16]});
    }
    text += name.substr(0, size);
    name.remove_prefix(size == 0 ? 1 : size);
  }
  return text;
}

inline std::string name_of_text(std::string text) {
  constexpr std::size_t kSize = kEscapedByte.size() + 2;
  for (std::size_t at = 0; (at = text.find(kEscapedByte, at)) != std::string::npos; ++at) {
    if (at + kSize > text.size()) break;
    const char* end = text.data() + at + kSize;
    unsigned char byte = 0;
    if (std::from_chars(end - 2, end, byte, 16).ptr == end)
      text.replace(at, kSize, 1, static_cast<char>(byte));
  }
  return text;
}

}  // namespace schema
