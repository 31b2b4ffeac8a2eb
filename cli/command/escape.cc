#include "cli/command/escape.h"

#include <kj/encoding.h>
#include <unistd.h>

#include <cstdint>

#include "base/text.h"

namespace client::ctl {
namespace {

constexpr char kHexDigits[] = "0123456789abcdef";

int hex_value(char digit) {
  if (digit >= '0' && digit <= '9') return digit - '0';
  if (digit >= 'a' && digit <= 'f') return digit - 'a' + 10;
  if (digit >= 'A' && digit <= 'F') return digit - 'A' + 10;
  return -1;
}

base::Status malformed(std::string_view text, const char* why) {
  return base::Status(base::Code::kInvalidArgument,
                      std::string(why) + " in \"" + std::string(text) + "\"");
}

}  // namespace

std::string escape(std::string_view bytes) {
  std::string text;
  for (const char c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '\\') {
      text += "\\\\";
    } else if (byte >= 0x20 && byte < 0x7f) {
      text += c;
    } else {
      text += "\\x";
      text += kHexDigits[byte >> 4];
      text += kHexDigits[byte & 15];
    }
  }
  return text;
}

std::string escape_for_output(std::string_view bytes, bool hex) {
  if (hex || ::isatty(STDOUT_FILENO) == 0) return escape(bytes);
  std::string text;
  for (const char c : bytes) text.append(c == '\\' ? 2 : 1, c);
  return base::printable(text);
}

std::string key_for_output(std::string_view key, bool hex) {
  if (hex) return escape(key);
  const bool breaks = key.find('\n') != std::string_view::npos && ::isatty(STDOUT_FILENO) != 0;
  return breaks ? base::printable(key) : std::string(key);
}

base::Result<std::string> unescape(std::string_view text) {
  std::string bytes;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '\\') {
      bytes += text[i];
      continue;
    }
    if (++i == text.size()) return malformed(text, "a lone backslash at the end");
    switch (text[i]) {
      case '\\':
        bytes += '\\';
        break;
      case '"':
        bytes += '"';
        break;
      case 'n':
        bytes += '\n';
        break;
      case 'r':
        bytes += '\r';
        break;
      case 't':
        bytes += '\t';
        break;
      case '0':
        bytes += '\0';
        break;
      case 'x': {
        const int high = i + 1 < text.size() ? hex_value(text[i + 1]) : -1;
        const int low = i + 2 < text.size() ? hex_value(text[i + 2]) : -1;
        if (high < 0 || low < 0) return malformed(text, "\\x without two hex digits");
        bytes += static_cast<char>(high << 4 | low);
        i += 2;
        break;
      }
      default:
        return malformed(text, "an unknown escape");
    }
  }
  return bytes;
}

std::string base64(std::string_view bytes) {
  return kj::encodeBase64(kj::arrayPtr(bytes.data(), bytes.size()).asBytes()).cStr();
}

}  // namespace client::ctl
