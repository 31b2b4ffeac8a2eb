#include "base/size.h"

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <limits>
#include <string>

#include "base/excerpt.h"
#include "base/text.h"

namespace base {
namespace {

/// 0: `unit` is none. Requires: lower case.
std::uint64_t bytes_of_unit(std::string_view unit) {
  if (unit.ends_with('b')) unit.remove_suffix(1);
  if (unit.empty()) return 1;
  const std::size_t power = std::string_view("kmgtp").find(unit[0]);
  if (power == std::string_view::npos || (unit.size() > 1 && unit.substr(1) != "i")) return 0;
  std::uint64_t bytes = 1;
  for (std::size_t i = 0; i <= power; ++i) bytes *= unit.size() > 1 ? 1024U : 1000U;
  return bytes;
}

}  // namespace

Result<std::uint64_t> parse_size(std::string_view text) {
  const auto refused = [text](const char* why) {
    return Status(Code::kInvalidArgument, "\"" + printable(excerpt(text)) + "\" " + why);
  };
  std::string_view rest = trimmed(text);
  std::uint64_t whole = 0;
  const auto read = std::from_chars(rest.data(), rest.data() + rest.size(), whole);
  rest.remove_prefix(static_cast<std::size_t>(read.ptr - rest.data()));
  std::string_view fraction;
  if (rest.starts_with('.')) {
    fraction = rest.substr(1, std::min(rest.find_first_not_of("0123456789", 1), rest.size()) - 1);
    rest.remove_prefix(1 + fraction.size());
  }
  const std::uint64_t unit = bytes_of_unit(lower_case(trimmed(rest)));
  // "1.000" is a thousand in some countries, so bytes have no fraction.
  const bool has_number = read.ec != std::errc::invalid_argument || !fraction.empty();
  if (!has_number || unit == 0 || (unit == 1 && !fraction.empty()))
    return refused("is not a size such as 4096, 100kB, 1.5GB or 8GiB");
  std::uint64_t part = 0;
  for (std::size_t i = fraction.size(); i-- > 0;)
    part = (part + static_cast<std::uint64_t>(fraction[i] - '0') * unit) / 10;
  if (read.ec == std::errc::result_out_of_range ||
      whole > (std::numeric_limits<std::uint64_t>::max() - part) / unit)
    return refused("is too large a size");
  return whole * unit + part;
}

std::string format_mebibytes(std::uint64_t bytes) {
  char text[32];
  std::snprintf(text, sizeof text, "%.1f MiB", static_cast<double>(bytes) / (1 << 20));
  return text;
}

std::string tidy_unsigned(std::string& text) {
  text = std::string(trimmed(text));
  if (text.starts_with('-')) return text + " is negative";
  if (text.starts_with('+')) text.erase(0, 1);
  const bool is_hex = text.starts_with("0x") || text.starts_with("0X");
  const std::string_view digits = std::string_view(text).substr(is_hex ? 2 : 0);
  std::uint64_t number = 0;
  const auto read =
      std::from_chars(digits.data(), digits.data() + digits.size(), number, is_hex ? 16 : 10);
  if (read.ec == std::errc::result_out_of_range) return text + " is too large";
  if (read.ec != std::errc() || read.ptr != digits.data() + digits.size())
    return "\"" + text + "\" is not a whole number";
  text = std::to_string(number);
  return "";
}

}  // namespace base
