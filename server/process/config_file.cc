#include "server/process/config_file.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <sstream>

#include "base/excerpt.h"
#include "base/suggestion.h"
#include "base/text.h"
#include "server/process/etcd_settings.h"

namespace server {
namespace {

constexpr std::size_t kMostConfigBytes = 1 << 20;

base::Status bad_config(const std::string& why) {
  return {base::Code::kInvalidArgument, why};
}

std::string cited(std::string_view text) {
  return "'" + base::excerpt(text, 80) + "'";
}

base::Result<std::string> config_text(const std::string& path) {
  std::string bytes(kMostConfigBytes + 1, '\0');
  std::FILE* file = std::fopen(path.c_str(), "rbe");
  if (file != nullptr) bytes.resize(std::fread(bytes.data(), 1, bytes.size(), file));
  const int error = file == nullptr || std::ferror(file) != 0 ? errno : 0;
  if (file != nullptr) std::fclose(file);
  if (error != 0)
    return bad_config("the config file '" + path + "' cannot be read: " + strerror(error));
  if (bytes.size() > kMostConfigBytes)
    return bad_config(path + ": a config file has at most 1 MiB");
  auto read = base::plain_text(bytes);
  if (!read) return bad_config(path + ": " + read.status().detail());
  std::string text = std::move(read).value();
  if (text.find('\0') != std::string::npos)
    return bad_config(path + ": this is no text; save the config file as UTF-8");
  // What is copied from a web page has spaces that do not break, and spaces without a width.
  for (const auto& [unseen, plain] :
       {std::pair{"\u00a0", " "}, std::pair{"\u200b", ""}, std::pair{"\ufeff", ""}}) {
    for (std::size_t at = 0; (at = text.find(unseen, at)) != std::string::npos;)
      text.replace(at, std::strlen(unseen), plain);
  }
  return text;
}

bool is_comment(std::string_view text) {
  return text.starts_with('#') || text.starts_with(';');
}

/// A comment begins only behind white space, so a value may have a # in it.
std::string_view without_comment(std::string_view text) {
  for (std::size_t at = 0; at + 1 < text.size(); ++at) {
    if ((text[at] == ' ' || text[at] == '\t') && is_comment(text.substr(at + 1)))
      return text.substr(0, at);
  }
  return text;
}

/// Also takes the key as a flag or an environment variable spells it.
std::string plain_key(std::string_view typed) {
  std::string key = base::lower_case(base::trimmed(typed));
  std::replace(key.begin(), key.end(), '_', '-');
  for (const std::string_view before : {"--", "holdfast-"}) {
    if (key.starts_with(before)) key.erase(0, before.size());
  }
  return key;
}

/// `text` begins with the quote.
base::Result<std::string> quoted_value(std::string_view text) {
  const char quote = text.front();
  std::string value;
  for (std::size_t at = 1; at < text.size(); ++at) {
    if (text[at] == quote) {
      const std::string_view rest = base::trimmed(text.substr(at + 1));
      if (rest.empty() || is_comment(rest)) return value;
      return bad_config(cited(rest) + " stands behind the closing quote");
    }
    if (quote == '"' && text[at] == '\\') {
      if (++at == text.size() || (text[at] != '"' && text[at] != '\\'))
        return bad_config("between double quotes, a backslash stands only before \" or \\");
    }
    value += text[at];
  }
  return bad_config("the closing quote is missing");
}

/// `text` is all of the line behind the equals sign.
base::Result<std::string> plain_value(std::string_view text) {
  const std::string_view all = base::trimmed(text);
  if (all.starts_with('"') || all.starts_with('\'')) return quoted_value(all);
  const std::string_view value = base::trimmed(without_comment(text));
  for (const char* quote : {"“", "”", "„", "‘", "’", "«"}) {
    if (value.starts_with(quote))
      return bad_config(cited(value) + " has typographic quotes: write \" or none");
  }
  if (value == "[" || (value.starts_with('[') && value.ends_with(']')))
    return bad_config("write a list with commas and without brackets");
  if (value.ends_with('\\'))
    return bad_config("a backslash joins no lines: end the line with a comma, and indent the next");
  return std::string(value);
}

base::Result<ConfigEntry> config_entry(std::string_view line,
                                       const std::vector<std::string>& keys) {
  if (line.starts_with('['))
    return bad_config(cited(line) + ": there are no sections; remove this line");
  const std::size_t sign = without_comment(line).find_first_of("=:");
  const std::string key = plain_key(line.substr(0, sign));
  if (sign == std::string_view::npos || key.empty() || key.find(' ') != std::string::npos)
    return bad_config(cited(line) + " is not KEY = VALUE; a comment begins with #");
  if (std::find(keys.begin(), keys.end(), key) == keys.end()) {
    const std::string meant = base::closest(key, keys);
    std::string advice = advice_on_etcd_setting(key);
    if (advice.empty())
      advice = meant.empty() ? "holdfastd --example-config lists all keys"
                             : "did you mean " + meant + "?";
    return bad_config("unknown key " + cited(base::trimmed(line.substr(0, sign))) + "; " + advice);
  }
  auto value = plain_value(line.substr(sign + 1));
  if (!value) return bad_config(key + ": " + value.status().detail());
  return ConfigEntry{key, std::move(value).value(), ""};
}

}  // namespace

base::Result<std::vector<ConfigEntry>> read_config_file(const std::string& path,
                                                        const std::vector<std::string>& keys) {
  const auto text = config_text(path);
  if (!text) return text.status();
  std::vector<ConfigEntry> entries;
  std::istringstream lines(text.value());
  std::size_t number = 0, key_column = 0;
  for (std::string whole; std::getline(lines, whole);) {
    const std::string place = path + ":" + std::to_string(++number);
    const std::string_view line = base::trimmed(whole);
    if (line.empty() || is_comment(line) || line == "---") continue;
    const std::size_t column = whole.find_first_not_of(" \t");
    if (!entries.empty() && entries.back().value.ends_with(',') && column > key_column) {
      const auto more = plain_value(line);
      if (!more) return bad_config(place + ": " + more.status().detail());
      entries.back().value += more.value();
    } else {
      auto entry = config_entry(line, keys);
      if (!entry) return bad_config(place + ": " + entry.status().detail());
      for (const ConfigEntry& earlier : entries) {
        if (earlier.key == entry->key)
          return bad_config(place + ": " + earlier.key + " is already set at " + earlier.place);
      }
      entries.push_back({entry->key, entry->value, place});
      key_column = column;
    }
    if (base::printable(entries.back().value) != entries.back().value) {
      return bad_config(place + ": " + entries.back().key +
                        " has a control character, or the file is not saved as UTF-8");
    }
  }
  return entries;
}

std::string config_value(std::string_view value) {
  const auto read = plain_value(" " + std::string(value));
  if (read && read.value() == value) return std::string(value);
  std::string text = "\"";
  for (const char each : value) {
    if (each == '"' || each == '\\') text += '\\';
    text += each;
  }
  return text + '"';
}

}  // namespace server
