#include "base/text.h"

#include <algorithm>
#include <cstdint>

namespace base {
namespace {

bool is_surrogate(std::uint32_t code) {
  return code >= 0xd800 && code <= 0xdfff;
}

/// Requires: `character` has a first byte of UTF-8, and as many more as that announces.
std::uint32_t code_point(std::string_view character) {
  std::uint32_t code = static_cast<unsigned char>(character[0]);
  if (character.size() > 1) code &= 0x7fU >> character.size();
  for (const char byte : character.substr(1))
    code = code << 6 | (static_cast<unsigned char>(byte) & 0x3fU);
  return code;
}

/// C0, DEL and C1; the separators of lines and paragraphs; the overrides and isolates of direction.
bool is_control(std::uint32_t code) {
  return code < 0x20 || (code >= 0x7f && code <= 0x9f) || (code >= 0x2028 && code <= 0x202e) ||
         (code >= 0x2066 && code <= 0x2069);
}

std::string hex_digits(std::uint32_t number, int count) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string digits;
  while (count-- > 0) digits += kDigits[number >> (4 * count) & 15];
  return digits;
}

}  // namespace

Result<std::string_view> without_mark(std::string_view file) {
  if (file.starts_with("\xff\xfe") || file.starts_with("\xfe\xff"))
    return Status(Code::kInvalidArgument, "it is saved as UTF-16; save it as UTF-8");
  while (file.starts_with("\xef\xbb\xbf")) file.remove_prefix(3);
  return file;
}

Result<std::string> plain_text(std::string_view file) {
  const auto body = without_mark(file);
  if (!body) return body.status();
  std::string text;
  text.reserve(file.size());
  char before = 0;
  for (const char byte : body.value()) {
    if (byte != '\n' || before != '\r') text += byte == '\r' ? '\n' : byte;
    before = byte;
  }
  return text;
}

std::size_t character_bytes(std::string_view text) {
  if (text.empty()) return 0;
  const auto first = static_cast<unsigned char>(text[0]);
  if (first < 0x80) return 1;
  const std::size_t size =
      2 + static_cast<std::size_t>(first >= 0xe0) + static_cast<std::size_t>(first >= 0xf0);
  if (first < 0xc2 || first > 0xf4 || text.size() < size) return 0;
  for (const char byte : text.substr(1, size - 1))
    if ((static_cast<unsigned char>(byte) & 0xc0) != 0x80) return 0;
  const std::uint32_t code = code_point(text.substr(0, size));
  const bool is_overlong = (size == 3 && code < 0x800) || (size == 4 && code < 0x10000);
  return is_overlong || is_surrogate(code) || code > 0x10ffff ? 0 : size;
}

bool is_utf8(std::string_view text) {
  while (const std::size_t size = character_bytes(text)) text.remove_prefix(size);
  return text.empty();
}

std::string printable(std::string_view text) {
  std::string shown;
  shown.reserve(text.size());
  while (!text.empty()) {
    const std::size_t size = character_bytes(text);
    const std::string_view first = text.substr(0, std::max<std::size_t>(size, 1));
    if (size > 0 && !is_control(code_point(first))) {
      shown += first;
    } else {
      for (const char byte : first)
        shown += "\\x" + hex_digits(static_cast<unsigned char>(byte), 2);
    }
    text.remove_prefix(first.size());
  }
  return shown;
}

std::string printable_lines(std::string_view text) {
  std::string shown;
  for (std::size_t at = 0; (at = text.find_first_of("\t\n")) != std::string_view::npos;) {
    const std::size_t end = text.substr(0, at + 1).ends_with("\r\n") ? at - 1 : at;
    shown += printable(text.substr(0, end));
    shown += text.substr(end, at + 1 - end);
    text.remove_prefix(at + 1);
  }
  return shown + printable(text);
}

std::string printable_json(std::string_view json) {
  std::string shown;
  shown.reserve(json.size());
  while (!json.empty()) {
    const std::size_t size = character_bytes(json);
    const std::string_view first = json.substr(0, std::max<std::size_t>(size, 1));
    if (size == 0) {
      shown += "\\" + printable(first);
    } else if (is_control(code_point(first))) {
      shown += "\\u" + hex_digits(code_point(first), 4);
    } else {
      shown += first;
    }
    json.remove_prefix(first.size());
  }
  return shown;
}

std::string shell_word(std::string_view text) {
  constexpr std::string_view kHarmless =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=.,:/@%";
  if (!text.empty() && text.find_first_not_of(kHarmless) == std::string_view::npos)
    return std::string(text);
  std::string word = "'";
  for (const char byte : text) word += byte == '\'' ? "'\\''" : std::string(1, byte);
  return word + "'";
}

std::string_view trimmed(std::string_view text) {
  constexpr std::string_view kWhite = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(kWhite), text.size()));
  return text.substr(0, text.find_last_not_of(kWhite) + 1);
}

std::vector<std::string> split_list(std::string_view text) {
  std::vector<std::string> items;
  while (!text.empty()) {
    const std::string_view item = text.substr(0, text.find_first_of(", \t\r\n"));
    if (!item.empty()) items.emplace_back(item);
    text.remove_prefix(std::min(item.size() + 1, text.size()));
  }
  return items;
}

std::string lower_case(std::string_view text) {
  std::string lower(text);
  for (char& byte : lower)
    if (byte >= 'A' && byte <= 'Z') byte = static_cast<char>(byte - 'A' + 'a');
  return lower;
}

}  // namespace base
