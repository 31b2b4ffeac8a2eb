#include "cli/keys/transaction_text.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/excerpt.h"
#include "base/text.h"
#include "cli/command/bad_argument.h"
#include "cli/command/key_words.h"

namespace client::ctl {
namespace {

std::string_view trim(std::string_view text) {
  constexpr std::string_view kSpace = " \t\r\v\f";
  const auto first = text.find_first_not_of(kSpace);
  if (first == std::string_view::npos) return {};
  return text.substr(first, text.find_last_not_of(kSpace) - first + 1);
}

/// Takes exactly `count` digits from the front of `*rest`.
std::optional<std::uint32_t> take_digits(std::string_view* rest, std::size_t count, int base) {
  std::uint32_t value = 0;
  if (rest->size() < count) return std::nullopt;
  const char* const end = rest->data() + count;
  if (std::from_chars(rest->data(), end, value, base).ptr != end) return std::nullopt;
  rest->remove_prefix(count);
  return value;
}

std::string utf8_of(std::uint32_t code) {
  if (code < 0x80) return std::string(1, static_cast<char>(code));
  int more = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  std::string bytes(1, static_cast<char>(0xff80U >> more | code >> (6 * more)));
  while (more-- > 0) bytes += static_cast<char>(0x80 | (code >> (6 * more) & 0x3f));
  return bytes;
}

/// Takes what follows a backslash from the front of `*rest`, and returns the bytes that it stands
/// for in Go. There \0 alone is an error; here it is a zero byte. Requires: `*rest` is not empty.
base::Result<std::string> take_escape(std::string_view* rest) {
  constexpr std::string_view kLetters = "abfnrtv\\\"", kBytes = "\a\b\f\n\r\t\v\\\"";
  const auto is_octal = [&](std::size_t i) {
    return i < rest->size() && (*rest)[i] >= '0' && (*rest)[i] <= '7';
  };
  const char kind = rest->front();
  if (is_octal(0) && (kind != '0' || is_octal(1))) {
    const auto byte = take_digits(rest, 3, 8);
    if (!byte || *byte > 0xff) return bad("an octal escape has three digits, \\000 to \\377");
    return std::string(1, static_cast<char>(*byte));
  }
  rest->remove_prefix(1);
  if (kind == '0') return std::string(1, '\0');
  if (const auto at = kLetters.find(kind); at != std::string_view::npos)
    return std::string(1, kBytes[at]);
  if (kind == 'x') {
    const auto byte = take_digits(rest, 2, 16);
    if (!byte) return bad("\\x without two hex digits");
    return std::string(1, static_cast<char>(*byte));
  }
  if (kind != 'u' && kind != 'U')
    return bad(std::string("an unknown escape \\") + kind + "; write \\\\ for a backslash");
  const auto code = take_digits(rest, kind == 'u' ? 4 : 8, 16);
  if (!code || *code > 0x10ffff || (*code >= 0xd800 && *code <= 0xdfff))
    return bad("\\u needs 4 hex digits and \\U needs 8, which name a character of Unicode");
  return utf8_of(*code);
}

/// Takes a string in double quotes from the front of `*rest`.
base::Result<std::string> take_quoted(std::string_view* rest) {
  std::string bytes;
  for (rest->remove_prefix(1); !rest->empty();) {
    const char c = rest->front();
    rest->remove_prefix(1);
    if (c == '"') return bytes;
    if (c != '\\' || rest->empty()) {
      bytes += c;
      continue;
    }
    auto escaped = take_escape(rest);
    if (!escaped.is_ok()) return escaped;
    bytes += escaped.value();
  }
  return bad("a quote is not closed by a straight \"");
}

/// Word processors and web pages put in signs that look like quotes, dashes or nothing. In a word
/// without quotes they would become part of a key or value, and a compare would fail.
base::Status refuse_look_alikes(const std::string& bare) {
  const auto refuse = [&](const std::string& what, const std::string& instead) {
    return bad(bare + " has " + what + "; " + instead + ", or put the word in straight quotes");
  };
  for (const char* sign : {"“", "”", "„", "‟", "‘", "’", "‚", "«", "»", "‹", "›", "″", "＂"})
    if (bare.starts_with(sign)) return refuse("a typographic quote", "write \" instead");
  for (const char* sign : {"“", "”"})
    if (bare.ends_with(sign)) return refuse("a typographic quote", "write \" instead");
  for (const char* sign : {"–", "—"})
    if (bare.starts_with(sign) && bare != sign) return refuse("a long dash", "write -- instead");
  for (const char* sign : {"\u00a0", "\u202f", "\u200b", "\ufeff"})
    if (bare.starts_with(sign) || bare.ends_with(sign))
      return refuse("a no-break or zero-width space", "remove it");
  return base::Status::ok();
}

/// Takes one word, quoted or not, from the front of `*rest`. A word without quotes ends at a space
/// or at one of the characters in `stop`. Within one of `raw_quotes` there are no escapes.
base::Result<std::string> word(std::string_view* rest, std::string_view raw_quotes,
                               std::string_view stop = "") {
  *rest = trim(*rest);
  if (rest->empty()) return bad("a word is missing");
  if (raw_quotes.find(rest->front()) != std::string_view::npos) {
    const std::size_t end = rest->find(rest->front(), 1);
    if (end == std::string_view::npos) return bad("a quote is not closed");
    std::string plain(rest->substr(1, end - 1));
    rest->remove_prefix(end + 1);
    return plain;
  }
  if (rest->front() == '"') return take_quoted(rest);
  std::string bare(rest->substr(0, rest->find_first_of(" \t" + std::string(stop))));
  rest->remove_prefix(bare.size());
  if (bare.empty()) return bad("a word is missing");
  if (base::Status status = refuse_look_alikes(bare); !status.is_ok()) return status;
  return bare;
}

base::Result<std::uint64_t> number(const std::string& text) {
  std::uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc{} || end != text.data() + text.size())
    return bad("\"" + text + "\" is not a number");
  return value;
}

std::optional<kv::CompareTarget> target_of(std::string_view name) {
  if (name == "value" || name == "val" || name == "v") return kv::CompareTarget::kValue;
  if (name == "version" || name == "ver") return kv::CompareTarget::kVersion;
  if (name == "create" || name == "c") return kv::CompareTarget::kCreateRevision;
  if (name == "lease") return kv::CompareTarget::kLease;
  if (name == "exists") return kv::CompareTarget::kExistence;
  if (name == "lock") return kv::CompareTarget::kLockToken;
  if (name == "modify" || name == "mod" || name == "m") return kv::CompareTarget::kModifyRevision;
  return std::nullopt;
}

std::optional<kv::CompareResult> take_result(std::string_view* rest) {
  *rest = trim(*rest);
  const auto take = [&](std::string_view sign) {
    if (!rest->starts_with(sign)) return false;
    rest->remove_prefix(sign.size());
    return true;
  };
  if (take("!=")) return kv::CompareResult::kNotEqual;
  if (take("==") || take("=")) return kv::CompareResult::kEqual;
  if (take("<")) return kv::CompareResult::kLess;
  if (take(">")) return kv::CompareResult::kGreater;
  return std::nullopt;
}

/// Whether the bare word behind a sign is the rest of a longer sign, as in `<=3` and `= >3`. After
/// an equality and a space, a word such as `<none>` is a value.
bool continues_sign(kv::CompareResult sign, std::string_view behind) {
  constexpr std::string_view kSigns = "=<>!~";
  const std::string_view text = trim(behind);
  if (text.starts_with("/=")) return true;
  const std::size_t end = std::min(text.find_first_not_of(kSigns), text.size());
  if (end == 0) return false;
  const bool is_equality =
      sign == kv::CompareResult::kEqual || sign == kv::CompareResult::kNotEqual;
  const bool is_word = end < text.size() && std::string_view("0123456789\"'` \t").find(text[end]) ==
                                                std::string_view::npos;
  return !(is_equality && is_word && text.data() != behind.data());
}

base::Result<kv::Compare> parse_compare(std::string_view line) {
  constexpr std::string_view kRawQuotes = "'`";  // etcdctl knows Go's backquotes only in compares
  const auto open = line.find('(');
  if (open == std::string_view::npos)
    return bad("a compare looks like value(\"key\") = \"value\"; an empty line ends the compares");
  const std::string name(trim(line.substr(0, open)));
  const auto target = target_of(name);
  if (!target.has_value())
    return bad("\"" + name +
               "\" is not one of value, version, create, modify, lease, exists, lock");
  std::string_view rest = line.substr(open + 1);
  auto key = word(&rest, kRawQuotes, ")");
  if (!key.is_ok()) return key.status();
  rest = trim(rest);
  if (!rest.starts_with(")")) return bad("the key's closing parenthesis is missing");
  rest.remove_prefix(1);
  const auto result = take_result(&rest);
  if (!result.has_value()) return bad("one of = != < > is missing");
  if (continues_sign(*result, rest)) {
    return bad(
        "there is no such compare, only = != < and >. For <= write >, and for >= write <, and swap "
        "the two lists of operations. Put a value that begins with a sign in quotes");
  }
  auto against = word(&rest, kRawQuotes);
  if (!against.is_ok()) return against.status();
  if (!trim(rest).empty())
    return bad("\"" + std::string(trim(rest)) + "\" stands after the compare");

  kv::Compare compare;
  compare.key = std::move(key).value();
  compare.target = *target;
  compare.result = *result;
  if (*target == kv::CompareTarget::kValue) {
    compare.value = std::move(against).value();
    return compare;
  }
  if (*target == kv::CompareTarget::kLease && base::from_hex(against.value(), &compare.number))
    return compare;
  auto value = number(against.value());
  if (!value.is_ok()) return value.status();
  compare.number = value.value();
  return compare;
}

/// The words of an operation. Whoever understands a flag takes it out.
struct Words {
  std::vector<std::string> plain;
  std::map<std::string, std::string> flags;  // a switch has "true"; one that is off is not here

  std::optional<std::string> take(const std::string& flag) {
    auto found = flags.extract(flag);
    return found ? std::optional(std::move(found.mapped())) : std::nullopt;
  }
  bool take_switch(const std::string& flag) { return take(flag).has_value(); }
};

bool is_among(std::string_view text, std::initializer_list<std::string_view> all) {
  return std::ranges::find(all, text) != all.end();
}

/// Adds `flag`, whose value may be the next word of `*rest`.
base::Status add_flag(const std::string& flag, std::string_view* rest, Words& words) {
  const std::size_t equals = flag.find('=');
  const std::string name = flag.substr(0, equals);
  const bool joined = equals != std::string::npos;
  const std::string value = joined ? flag.substr(equals + 1) : "true";
  if (is_among(name, {"--lease", "--limit", "--rev", "--consistency", "--order", "--sort-by"})) {
    auto next = joined ? base::Result<std::string>(value) : word(rest, "'");
    if (!next.is_ok()) return bad(name + ": " + next.status().detail());
    words.flags[name] = next.value();
    // These flags are off at 0, whichever operation has them.
    if (is_among(name, {"--lease", "--limit"}) && next.value() == "0") words.flags.erase(name);
  } else if (!is_among(name, {"--prefix", "--from-key", "--range", "--all", "--keys-only",
                              "--count-only", "--prev-kv", "--ignore-value", "--ignore-lease"})) {
    return bad("unknown flag " + flag + "; `holdfast txn --help` lists the flags");
  } else if (is_among(base::lower_case(value), {"true", "t", "1"})) {
    words.flags[name] = "true";
  } else if (is_among(base::lower_case(value), {"false", "f", "0"})) {
    words.flags.erase(name);
  } else {
    return bad(name + " is true or false, and not " + value);
  }
  return base::Status::ok();
}

/// Splits a line into words and flags. A quoted word is never a flag, nor is one after "--", so
/// that every key can be written.
base::Result<Words> split(std::string_view line) {
  Words words;
  bool flags_ended = false;
  for (std::string_view rest = trim(line); !rest.empty(); rest = trim(rest)) {
    const bool flag = !flags_ended && rest.starts_with("--");
    auto next = word(&rest, "'");
    if (!next.is_ok()) return next.status();
    if (!flag) {
      words.plain.push_back(std::move(next).value());
    } else if (next.value() == "--") {
      flags_ended = true;
    } else if (base::Status status = add_flag(next.value(), &rest, words); !status.is_ok()) {
      return status;
    }
    if (!rest.empty() && rest.front() != ' ' && rest.front() != '\t') {
      return bad("text follows a closing quote, at " + base::excerpt(rest, 40) +
                 "; put the whole word in one pair of quotes, or a space between two words");
    }
  }
  return words;
}

base::Result<KeyWords> keys_of(Words& words) {
  if (words.plain.size() < 2 || words.plain.size() > 3)
    return bad(words.plain.front() + " takes a key and perhaps an end");
  KeyWords keys{words.plain[1], words.plain.size() == 3 ? words.plain[2] : "",
                words.take_switch("--prefix"), words.take_switch("--from-key")};
  if (keys.prefix + keys.from_key + !keys.end.empty() > 1)
    return bad("--prefix, --from-key and an end exclude each other");
  return keys;
}

base::Result<kv::Operation> put_of(Words& words) {
  kv::PutOperation put;
  put.previous = words.take_switch("--prev-kv");
  put.keep_value = words.take_switch("--ignore-value");
  put.keep_lease = words.take_switch("--ignore-lease");
  if (put.keep_value && words.plain.size() != 2) return bad("put --ignore-value takes only a key");
  if (!put.keep_value && words.plain.size() != 3) return bad("put takes a key and a value");
  put.key = words.plain[1];
  if (!put.keep_value) put.value = words.plain[2];
  const std::string lease = words.take("--lease").value_or("0");
  if (!base::from_hex(lease, &put.lease.value)) return bad("--lease=" + lease + " is no lease");
  if (put.keep_lease && put.lease) return bad("--lease and --ignore-lease exclude each other");
  return kv::Operation(std::move(put));
}

base::Result<kv::Operation> get_of(Words& words) {
  const auto keys = keys_of(words);
  if (!keys.is_ok()) return keys.status();
  const auto limit = number(words.take("--limit").value_or("0"));
  if (!limit.is_ok()) return limit.status();
  const auto revision = number(words.take("--rev").value_or("0"));
  if (!revision.is_ok()) return revision.status();
  // As in etcd, a transaction is linearizable whatever its parts ask for.
  if (!is_among(words.take("--consistency").value_or("l"), {"l", "s"}))
    return bad("--consistency is l or s");
  if (base::lower_case(words.take("--order").value_or("ascend")) != "ascend" ||
      base::lower_case(words.take("--sort-by").value_or("key")) != "key")
    return bad("keys come only in their own order: --order ASCEND, --sort-by KEY");
  return kv::Operation(
      kv::RangeOperation{keys->range(), limit.value(), words.take_switch("--keys-only"),
                         words.take_switch("--count-only"), base::Revision{revision.value()}});
}

base::Result<kv::Operation> del_of(Words& words) {
  const bool means_all = words.take_switch("--all");
  if (means_all && words.plain.size() == 1) words.plain.emplace_back();
  const auto keys = keys_of(words);
  if (!keys.is_ok()) return keys.status();
  const auto range = range_to_delete(keys.value(), words.take_switch("--range"), means_all);
  if (!range.is_ok()) return range.status();
  return kv::Operation(kv::DeleteOperation{range.value(), words.take_switch("--prev-kv")});
}

base::Result<kv::Operation> parse_operation(std::string_view line) {
  auto split_line = split(line);
  if (!split_line.is_ok()) return split_line.status();
  Words& words = split_line.value();
  const std::string verb = words.plain.empty() ? "" : words.plain.front();
  if (!is_among(verb, {"put", "get", "del"})) {
    const bool compare = verb.find('(') != std::string::npos;
    return bad("\"" + verb + "\" is not one of put, get, del" +
               (compare ? "; no empty line may stand before a compare" : ""));
  }
  auto operation = verb == "put" ? put_of(words) : verb == "get" ? get_of(words) : del_of(words);
  if (operation.is_ok() && !words.flags.empty())
    return bad(verb + " does not take " + words.flags.begin()->first);
  return operation;
}

/// Where lines end with LF, a lone CR may be part of a value. So such a text stays as it is.
base::Result<std::string> lines_of_transaction(std::string_view file) {
  const auto body = base::without_mark(file);
  if (!body) return bad("standard input: " + body.status().detail());
  if (file.find('\n') == std::string_view::npos) return base::plain_text(file);
  return std::string(body.value());
}

}  // namespace

base::Result<kv::Transaction> parse_transaction(std::string_view file) {
  const auto lines = lines_of_transaction(file);
  if (!lines) return lines.status();
  std::string_view text = lines.value();
  kv::Transaction transaction;
  int section = 0;
  int line_number = 0;
  while (!text.empty()) {
    const auto end = std::min(text.find('\n'), text.size());
    const std::string_view line = trim(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    ++line_number;
    base::Status status;
    if (line.empty()) {
      ++section;
    } else if (section == 0) {
      auto compare = parse_compare(line);
      status = compare.status();
      if (compare.is_ok()) transaction.compares.push_back(std::move(compare).value());
    } else if (section == 2 && transaction.compares.empty()) {
      status = bad(
          "this is in the list for compares that fail, and there are none, so it can never run. "
          "Without compares, only the first line is empty");
    } else if (section <= 2) {
      auto operation = parse_operation(line);
      status = operation.status();
      auto& operations = section == 1 ? transaction.then : transaction.otherwise;
      if (operation.is_ok()) operations.push_back(std::move(operation).value());
    } else {
      status = bad("more than three sections (they are separated by empty lines)");
    }
    if (!status.is_ok())
      return bad("line " + std::to_string(line_number) + ": " + base::printable(status.detail()));
  }
  return transaction;
}

}  // namespace client::ctl
