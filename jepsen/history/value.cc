#include "jepsen/history/value.h"

#include <algorithm>
#include <array>
#include <charconv>

namespace jepsen {
namespace {

/// Whether a double can stand for the number. With more digits, two numbers could become one.
bool fits_a_double(std::string_view digits) {
  constexpr std::ptrdiff_t kDigitsOfADouble = 17;
  digits = digits.substr(0, digits.find_first_of("eE"));
  const std::size_t first = digits.find_first_of("123456789");
  if (first == std::string_view::npos) return true;
  digits = digits.substr(first, digits.find_last_of("123456789") - first + 1);
  return std::ranges::count_if(digits, [](char c) { return c != '.'; }) <= kDigitsOfADouble;
}

std::string spelling_of_real(double real) {
  std::array<char, 32> digits{};
  std::string text(digits.data(),
                   std::to_chars(digits.data(), digits.data() + digits.size(), real).ptr);
  return text.find_first_of(".e") == std::string::npos ? text + ".0" : text;
}

std::string spelling_of_text(const std::string& text) {
  std::string quoted = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\' || c == '\n') quoted += '\\';
    quoted += c == '\n' ? 'n' : c;
  }
  return quoted + "\"";
}

std::string spelling_of_items(const Value& value) {
  std::vector<std::string> parts;
  for (std::size_t i = 0; i < value.items.size(); ++i) {
    if (value.is_map() && i % 2 == 1)
      parts.back() += " " + spelling(value.items[i]);
    else
      parts.push_back(spelling(value.items[i]));
  }
  const bool unordered = value.is_map() || value.text == "#";
  if (unordered) std::ranges::sort(parts);
  std::string text = value.text + (unordered ? "{" : "[");
  for (std::size_t i = 0; i < parts.size(); ++i) text += (i > 0 ? " " : "") + parts[i];
  return text + (unordered ? "}" : "]");
}

}  // namespace

Value Value::of_digits(std::string_view digits) {
  if (digits.starts_with('+')) digits.remove_prefix(1);
  if (digits.ends_with('N')) digits.remove_suffix(1);
  const char* const first = digits.data();
  const char* const last = first + digits.size();
  Value value;
  if (const auto read = std::from_chars(first, last, value.number); read.ptr == last) {
    value.kind = Kind::kInt;
    return read.ec == std::errc() ? value : literal(std::string(digits));
  }
  value.kind = Kind::kReal, value.number = 0;
  const auto read = std::from_chars(first, last, value.real);
  const bool exact = read.ec == std::errc() && read.ptr == last && fits_a_double(digits);
  return exact ? value : literal(std::string(digits));
}

std::string spelling(const Value& value) {
  switch (value.kind) {
    case Value::Kind::kNil:
      return "nil";
    case Value::Kind::kBool:
      return value.number != 0 ? "true" : "false";
    case Value::Kind::kInt:
      return std::to_string(value.number);
    case Value::Kind::kReal:
      return spelling_of_real(value.real);
    case Value::Kind::kText:
      return spelling_of_text(value.text);
    case Value::Kind::kWord:
      return value.number != 0 ? value.text : ":" + value.text;
    case Value::Kind::kLiteral:
      return value.text;
    case Value::Kind::kList:
    case Value::Kind::kMap:
      break;
  }
  return spelling_of_items(value);
}

}  // namespace jepsen
