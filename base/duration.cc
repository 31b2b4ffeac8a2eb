#include "base/duration.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <optional>
#include <string_view>
#include <utility>

#include "base/excerpt.h"
#include "base/text.h"

namespace base {
namespace {

constexpr double kDayMs = 24.0 * 3600 * 1000;
constexpr double kYearMs = 366 * kDayMs;
/// Lower numbers are seconds since 1970, up to the year 5138. Higher ones are milliseconds, from
/// 1973 on.
constexpr std::uint64_t kFirstMs = 100'000'000'000;

constexpr std::string_view kDecimalDigits = "0123456789";

/// Removes from the front of `text` all characters that are among `these`, and returns them.
std::string_view take_all(std::string_view& text, std::string_view these) {
  const std::string_view taken = text.substr(0, text.find_first_not_of(these));
  text.remove_prefix(taken.size());
  return taken;
}

/// 0: `unit` is none.
double unit_ms(std::string_view unit) {
  // It is a minute to some and a month to others.
  if (unit == "M") return 0;
  constexpr std::pair<std::string_view, double> kUnits[] = {{" ns ", 1e-6},
                                                            {" us µs ", 1e-3},
                                                            {" ms msec ", 1},
                                                            {" s sec secs second seconds ", 1000},
                                                            {" m min mins minute minutes ", 60'000},
                                                            {" h hr hrs hour hours ", 3'600'000},
                                                            {" d day days ", kDayMs},
                                                            {" w week weeks ", 7 * kDayMs}};
  const std::string word = " " + lower_case(unit) + " ";
  for (const auto& [words, ms] : kUnits)
    if (words.find(word) != std::string_view::npos) return ms;
  return 0;
}

/// The duration in whole milliseconds. Nothing: `text` is no duration, or one that is neither 0 nor
/// from 1 to `most_ms`.
std::optional<std::uint64_t> duration_ms(std::string_view text, double most_ms) {
  text = trimmed(text);
  double ms = 0;
  for (bool first = true; first || !text.empty(); first = false) {
    const std::string digits(take_all(text, "0123456789."));
    char* end = nullptr;
    const double number = std::strtod(digits.c_str(), &end);
    const std::string_view unit = text.substr(0, text.find_first_of("0123456789."));
    text.remove_prefix(unit.size());
    const double factor = first && unit.empty() ? 1000 : unit_ms(trimmed(unit));
    if (digits.empty() || *end != '\0' || factor == 0) return std::nullopt;
    ms += number * factor;
  }
  if (ms != 0 && (ms < 1 || ms > most_ms)) return std::nullopt;
  return static_cast<std::uint64_t>(ms + 1e-4);  // 1.001 times 1000 is a little less than 1001
}

Status refuse(const std::string& text, const char* what) {
  return {Code::kInvalidArgument, "\"" + printable(excerpt(text)) + "\" is not " + what};
}

/// Takes the fraction of a second from the front of `text`, if there is one.
std::int64_t take_fraction_ms(std::string_view& text) {
  if (!text.starts_with('.') && !text.starts_with(',')) return 0;
  text.remove_prefix(1);
  std::string digits(take_all(text, kDecimalDigits));
  digits.resize(3, '0');
  return std::strtoll(digits.c_str(), nullptr, 10);
}

/// How many minutes "z", "utc", "+01:00", "-0330" or "+01" is ahead of UTC.
std::optional<std::int64_t> zone_minutes(std::string_view zone) {
  if (zone == "z" || zone == "utc" || zone == "gmt") return 0;
  if (!zone.starts_with('+') && !zone.starts_with('-')) return std::nullopt;
  std::string digits(zone.substr(1, zone.find(' ') - 1));
  if (digits.size() == 5 && digits[2] == ':') digits.erase(2, 1);
  if (digits.size() == 2) digits += "00";
  // Go writes the name of the zone behind its offset.
  const std::string_view name = zone.substr(std::min(zone.find(' '), zone.size()));
  if (digits.size() != 4 || digits.find_first_not_of(kDecimalDigits) != std::string::npos ||
      name.find_first_not_of(" abcdefghijklmnopqrstuvwxyz") != std::string_view::npos)
    return std::nullopt;
  const std::int64_t number = std::strtoll(digits.c_str(), nullptr, 10);
  if (number / 100 > 23 || number % 100 > 59) return std::nullopt;
  return (zone[0] == '-' ? -1 : 1) * (number / 100 * 60 + number % 100);
}

constexpr const char* kSomeTime = "a time such as 2026-11-30T05:00:00Z, -5m or seconds since 1970";

/// Reads RFC 3339, also without seconds, or with a space before the time or the zone.
Result<std::uint64_t> date_ms(const std::string& typed) {
  const std::string text = lower_case(trimmed(typed));
  std::tm date{};
  const char* end = nullptr;
  for (const char* form :
       {"%Y-%m-%dt%H:%M:%S", "%Y-%m-%d %H:%M:%S", "%Y-%m-%dt%H:%M", "%Y-%m-%d %H:%M"}) {
    if (end == nullptr) end = ::strptime(text.c_str(), form, &date);
  }
  if (end == nullptr) return refuse(typed, kSomeTime);
  std::string_view rest = end;
  const std::int64_t fraction_ms = take_fraction_ms(rest);
  if (rest.empty()) return refuse(typed, "a time with a zone: add Z for UTC, or +HH:MM");
  const auto ahead = zone_minutes(trimmed(rest));
  if (!ahead) return refuse(typed, kSomeTime);
  const int day = date.tm_mday;
  const int second = std::exchange(date.tm_sec, 0);  // a leap second may change the day
  const std::int64_t seconds = ::timegm(&date) + second - *ahead * 60;
  if (date.tm_mday != day) return refuse(typed, "a time: the month has no such day");
  const std::int64_t ms = seconds * 1000 + fraction_ms;
  if (ms <= 0) return refuse(typed, "a time after 1970 began");
  return static_cast<std::uint64_t>(ms);
}

}  // namespace

Result<std::uint32_t> parse_duration_ms(const std::string& text) {
  const std::uint64_t ms = duration_ms(text, kDayMs).value_or(0);
  if (ms == 0) return refuse(text, "a duration such as 500ms, 5s or 2m, from 1 ms to 24 h");
  return static_cast<std::uint32_t>(ms);
}

Result<std::uint64_t> parse_age_ms(const std::string& text) {
  const auto ms = duration_ms(text, 100 * kYearMs);
  if (!ms) return refuse(text, "an age such as 30s, 2h or 7d, or 0");
  return *ms;
}

Result<std::uint64_t> parse_moment_ms(const std::string& text, std::uint64_t now_ms) {
  std::string_view rest = trimmed(text);
  if (rest.starts_with('-')) {
    const std::uint64_t ago = duration_ms(rest.substr(1), 100 * kYearMs).value_or(0);
    if (ago > 0 && ago < now_ms) return now_ms - ago;
    return refuse(text, kSomeTime);
  }
  const std::string digits(take_all(rest, kDecimalDigits));
  if (rest.starts_with('-')) return date_ms(text);
  const auto fraction_ms =
      static_cast<std::uint64_t>(rest.starts_with('.') ? take_fraction_ms(rest) : 0);
  // With fewer than 15 digits, neither the number nor a thousand times the number overflows.
  if (digits.empty() || digits.size() >= 15 || !rest.empty()) return refuse(text, kSomeTime);
  const std::uint64_t number = std::strtoull(digits.c_str(), nullptr, 10);
  return number < kFirstMs ? number * 1000 + fraction_ms : number;
}

std::string format_moment(std::uint64_t ms) {
  const auto seconds = static_cast<std::time_t>(ms / 1000);
  std::tm date{};
  char day[32];
  if (::gmtime_r(&seconds, &date) == nullptr ||
      std::strftime(day, sizeof day, "%Y-%m-%dT%H:%M:%S", &date) == 0)
    return std::to_string(ms);
  char text[48];
  std::snprintf(text, sizeof text, "%s.%03uZ", day, static_cast<unsigned>(ms % 1000));
  return text;
}

std::string format_duration(std::uint64_t ms, std::uint64_t seconds_from_ms) {
  const std::uint64_t minutes = ms / 60'000;
  if (ms < seconds_from_ms) return std::to_string(ms) + " ms";
  if (minutes < 60) return std::to_string(ms / 1000) + " s";
  return std::to_string(minutes / 60) + " h " + std::to_string(minutes % 60) + " min";
}

}  // namespace base
