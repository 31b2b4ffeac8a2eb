#include "jepsen/history/edn.h"

#include <algorithm>

#include "jepsen/history/json_lines.h"

namespace jepsen {
namespace {

using base::Result;

bool is_blank(char c) {
  return c == ' ' || c == '\n' || c == '\t' || c == '\r' || c == ',';
}
bool ends_atom(char c) {
  return is_blank(c) || std::string_view("()[]{}\";").find(c) != std::string_view::npos;
}

}  // namespace

std::size_t EdnReader::line() {
  for (; counted_ < at_; ++counted_) line_ += text_[counted_] == '\n' ? 1 : 0;
  return line_;
}

base::Status EdnReader::wrong(const std::string& what) {
  return {base::Code::kCorrupt, "line " + std::to_string(line()) + ": " + what};
}

base::Status EdnReader::skip_blanks(int depth) {
  if (depth > kDepthMax) return wrong("nested too deeply");
  while (at_ < text_.size()) {
    if (text_[at_] == ';') {
      at_ = std::min(text_.find('\n', at_), text_.size());
    } else if (is_blank(text_[at_])) {
      ++at_;
    } else if (text_.substr(at_).starts_with("#_")) {
      at_ += 2;
      if (const auto discarded = value(depth + 1); !discarded.is_ok()) return discarded.status();
    } else {
      break;
    }
  }
  return base::Status::ok();
}

bool EdnReader::more() {
  if (failure_.is_ok()) failure_ = skip_blanks(0);
  if (!failure_.is_ok()) return true;
  if (outer_end_ == 0) return at_ < text_.size();
  if (at_ == text_.size()) {
    failure_ =
        wrong(std::string("the text is cut off: its last \"") + outer_end_ + "\" is missing");
    return true;
  }
  if (text_[at_] != outer_end_) return true;
  ++at_, outer_end_ = 0;
  return more();
}

void EdnReader::enter() {
  if (!more() || !failure_.is_ok() || (text_[at_] != '[' && text_[at_] != '(')) return;
  outer_end_ = text_[at_++] == '[' ? ']' : ')';
}

Result<Value> EdnReader::next() {
  if (!failure_.is_ok()) return failure_;
  return value(0);
}

Result<Value> EdnReader::value(int depth) {
  if (auto status = skip_blanks(depth); !status.is_ok()) return status;
  if (at_ >= text_.size()) return wrong("the text ends inside a value");
  const char c = text_[at_];
  if (c == '[' || c == '(') return items(c == '[' ? ']' : ')', Value::Kind::kList, depth);
  if (c == '{') return items('}', Value::Kind::kMap, depth);
  if (c == '"') return text();
  if (c == '#') return tagged(depth);
  if (ends_atom(c)) return wrong(std::string("an unexpected \"") + c + "\"");
  return atom();
}

Result<Value> EdnReader::tagged(int depth) {
  const std::string tag(token());
  if (tag.starts_with("##")) return Value::literal(tag);  // ##Inf, ##NaN
  const bool set = tag == "#" && text_.substr(at_).starts_with('{');
  auto read = set ? items('}', Value::Kind::kList, depth) : value(depth + 1);
  if (!read.is_ok()) return read;
  Value& inner = read.value();
  if ((!inner.is_list() && !inner.is_map()) || !inner.text.empty())
    return Value::literal(tag + " " + spelling(inner));
  inner.text = tag;
  return read;
}

Result<Value> EdnReader::items(char end, Value::Kind kind, int depth) {
  Value all;
  all.kind = kind;
  ++at_;
  for (;;) {
    if (auto status = skip_blanks(depth); !status.is_ok()) return status;
    if (at_ >= text_.size()) return wrong(std::string("a \"") + end + "\" is missing");
    if (text_[at_] == end) break;
    auto item = value(depth + 1);
    if (!item.is_ok()) return item;
    all.items.push_back(std::move(item).value());
  }
  ++at_;
  if (kind == Value::Kind::kMap && all.items.size() % 2 != 0) return wrong("a key without a value");
  return all;
}

/// These escapes are those of JSON. A row of them is read at once, since two may be one character.
bool EdnReader::unicode_escape(std::string& to) {
  constexpr std::size_t kEscapeBytes = 6;
  const std::size_t begin = at_;
  while (text_.substr(at_).starts_with("\\u")) at_ = std::min(at_ + kEscapeBytes, text_.size());
  const auto read = from_json("\"" + std::string(text_.substr(begin, at_ - begin)) + "\"");
  if (read.is_ok()) to += read->text;
  return read.is_ok();
}

Result<Value> EdnReader::text() {
  constexpr std::string_view kEscaped = "ntrbf\\\"/'", kMeant = "\n\t\r\b\f\\\"/'";
  Value value = Value::text_of("");
  for (++at_; at_ < text_.size() && text_[at_] != '"';) {
    if (text_[at_] != '\\' || at_ + 1 == text_.size()) {
      value.text += text_[at_++];
    } else if (text_[at_ + 1] == 'u') {
      if (!unicode_escape(value.text)) return wrong("a \\u in a string names no character");
    } else {
      const std::size_t known = kEscaped.find(text_[at_ + 1]);
      if (known == std::string_view::npos)
        value.text += text_.substr(at_, 2);
      else
        value.text += kMeant[known];
      at_ += 2;
    }
  }
  if (at_ >= text_.size()) return wrong("a string does not end");
  ++at_;
  return value;
}

std::string_view EdnReader::token() {
  const std::size_t begin = at_;
  // After a backslash even a bracket or a quote is a character.
  if (text_[at_] == '\\') at_ = std::min(at_ + 2, text_.size());
  while (at_ < text_.size() && !ends_atom(text_[at_])) ++at_;
  return text_.substr(begin, at_ - begin);
}

Value EdnReader::atom() {
  const std::string_view word = token();
  if (word == "nil") return Value::nil();
  if (word == "true" || word == "false") {
    Value value;
    value.kind = Value::Kind::kBool, value.number = word == "true";
    return value;
  }
  if (word.starts_with('\\')) return Value::literal(std::string(word));
  const char first = word[word.size() > 1 && (word[0] == '-' || word[0] == '+') ? 1 : 0];
  if (first >= '0' && first <= '9') return Value::of_digits(word);
  const bool keyword = word.starts_with(':');
  Value value = Value::word(std::string(word.substr(keyword ? 1 : 0)));
  value.number = keyword ? 0 : 1;
  return value;
}

std::string to_edn(const Value& value) {
  const auto joined = [&](const char* open, const char* close) {
    std::string text = open;
    for (std::size_t i = 0; i < value.items.size(); ++i) {
      if (i > 0) text += value.kind == Value::Kind::kMap && i % 2 == 0 ? ", " : " ";
      text += to_edn(value.items[i]);
    }
    return text + close;
  };
  if (value.is_map()) return joined("{", "}");
  return value.is_list() ? joined("[", "]") : spelling(value);
}

}  // namespace jepsen
