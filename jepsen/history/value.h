// A value in a recorded event, read from JSON or EDN. Pure; any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace jepsen {

/// - kList has `items`. Vectors, lists and sets of EDN are all lists here. `text` is "#" for
///   a set, the tag if there is one, and otherwise empty.
/// - kMap has `items`, which are key, value, key, value… Keys of JSON are kWord.
/// - kWord is a keyword or symbol of EDN, without its colon. `number` is 1 for a symbol.
/// - kLiteral is known only by its `text`: a number that does not fit, a character, a tagged
/// string.
struct Value {
  enum class Kind : std::uint8_t { kNil, kBool, kInt, kReal, kText, kWord, kList, kMap, kLiteral };
  Kind kind = Kind::kNil;
  std::int64_t number = 0;  // kInt, kBool
  double real = 0;          // kReal
  std::string text{};       // kText, kWord
  std::vector<Value> items{};

  static Value nil() { return {}; }
  static Value of(std::int64_t number) {
    Value value;
    value.kind = Kind::kInt, value.number = number;
    return value;
  }
  static Value of_count(std::uint64_t count) { return of(static_cast<std::int64_t>(count)); }
  static Value text_of(std::string text) {
    Value value;
    value.kind = Kind::kText, value.text = std::move(text);
    return value;
  }
  static Value word(std::string text) {
    Value value;
    value.kind = Kind::kWord, value.text = std::move(text);
    return value;
  }
  static Value literal(std::string text) {
    Value value;
    value.kind = Kind::kLiteral, value.text = std::move(text);
    return value;
  }
  /// A number as JSON or EDN writes it. No digit of an integer is lost.
  static Value of_digits(std::string_view digits);
  static Value list(std::vector<Value> items = {}) {
    Value value;
    value.kind = Kind::kList, value.items = std::move(items);
    return value;
  }
  static Value map() {
    Value value;
    value.kind = Kind::kMap;
    return value;
  }
  /// Adds an entry. Requires: this is a map. Returns the map, so that calls can be chained.
  Value& set(std::string key, Value value) {
    items.push_back(word(std::move(key)));
    items.push_back(std::move(value));
    return *this;
  }

  bool is_nil() const { return kind == Kind::kNil; }
  bool is_int() const { return kind == Kind::kInt; }
  bool is_list() const { return kind == Kind::kList; }
  bool is_sequence() const { return is_list() && text.empty(); }
  bool is_pair() const { return is_sequence() && items.size() == 2; }
  bool is_map() const { return kind == Kind::kMap; }
  bool is_name() const { return kind == Kind::kText || kind == Kind::kWord; }
  /// The value of this key. Null if this is not a map, or has no such key.
  const Value* find(const std::string& key) const {
    for (std::size_t i = 0; kind == Kind::kMap && i + 1 < items.size(); i += 2)
      if (items[i].is_name() && items[i].text == key) return &items[i + 1];
    return nullptr;
  }
  bool operator==(const Value&) const = default;
};

/// A text that two values share exactly if they are equal. The order within a map or a set does not
/// count. Types do: 1, 1.0 and "1" are three values.
std::string spelling(const Value& value);

}  // namespace jepsen
