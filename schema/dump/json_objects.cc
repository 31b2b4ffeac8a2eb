#include "schema/dump/json_objects.h"

#include <cerrno>
#include <cstring>
#include <iterator>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "base/excerpt.h"
#include "base/text.h"

namespace schema {
namespace {

using nlohmann::json;

/// The largest value fits, even if each of its bytes is written as \u0000.
constexpr std::size_t kObjectBytes = 16 << 20;
constexpr std::size_t kObjectValues = 1000;

/// The bytes of a file. After a failure it seems to end.
class TextInput {
 public:
  explicit TextInput(std::FILE* file) : file_(file) {}

  bool at_end() {
    if (at_ == text_.size() && failure_.empty()) fill();
    return at_ == text_.size();
  }
  /// Both require: !at_end().
  char peek() const { return text_[at_]; }
  void advance() {
    const char byte = text_[at_++];
    if (byte == '\r' || (byte == '\n' && before_ != '\r')) ++line_;
    if (!is_space(byte)) text_line_ = line_;
    // The parser would take a zero byte for the end of the file.
    if (byte == '\0') fail("there is a zero byte: the file is damaged, or is no JSON");
    if (++object_bytes_ > kObjectBytes) fail("an object has more than 16 MiB");
    before_ = byte;
  }
  /// Skips white space and byte order marks, which `cat` leaves between files. Returns whether
  /// anything follows.
  bool skip_to_value() {
    constexpr std::string_view kMark = "\xef\xbb\xbf";
    while (!at_end() && (is_space(peek()) || kMark.find(peek()) != kMark.npos)) {
      const std::uint64_t line = text_line_;
      advance();
      text_line_ = line;
      begin_object();
    }
    return !at_end();
  }
  void begin_object() { object_bytes_ = 0; }
  /// The line of the last byte that was no white space.
  std::uint64_t line() const { return text_line_; }
  const std::string& failure() const { return failure_; }

 private:
  static bool is_space(char byte) {
    return byte == ' ' || byte == '\t' || byte == '\r' || byte == '\n';
  }
  void fail(std::string why) {
    failure_ = std::move(why);
    at_ = text_.size();
  }
  std::string read(std::size_t size) {
    std::string bytes(size, '\0');
    bytes.resize(std::feof(file_) != 0 ? 0 : std::fread(bytes.data(), 1, size, file_));
    if (std::ferror(file_) != 0) fail(std::string("it cannot be read: ") + std::strerror(errno));
    return bytes;
  }
  void fill() {
    text_ = read(64 << 10);
    if (std::exchange(is_first_, false)) check_beginning();
    at_ = failure_.empty() ? 0 : text_.size();
  }
  void check_beginning() {
    if (text_.starts_with("HOLDFAST\r\n"))
      fail("it is a snapshot file: `holdfast export --snapshot FILE` prints its keys");
    if (text_.starts_with("\x1f\x8b")) fail("it is compressed: pipe it through zcat");
    if (const auto body = base::without_mark(text_); !body) fail(body.status().detail());
  }

  std::FILE* file_;
  bool is_first_ = true;
  std::string text_, failure_;
  std::size_t at_ = 0, object_bytes_ = 0;
  std::uint64_t line_ = 1, text_line_ = 0;
  char before_ = 0;
};

/// How the parser reads a TextInput. One without input is the end.
struct TextCursor {
  using iterator_category = std::input_iterator_tag;
  using value_type = char;
  using difference_type = std::ptrdiff_t;
  using pointer = const char*;
  using reference = char;

  char operator*() const { return input->peek(); }
  TextCursor& operator++() {
    input->advance();
    return *this;
  }
  bool operator==(const TextCursor& /*end*/) const { return input->at_end(); }

  TextInput* input = nullptr;
};

/// Takes the parser's events. It builds each object, but keeps none that it has handed on.
class ObjectBuilder final : public json::json_sax_t {
 public:
  ObjectBuilder(TextInput& input, std::string_view list, const JsonVisit& visit)
      : input_(input), list_(list), visit_(visit) {}

  const base::Status& status() const { return status_; }

  bool null() override { return add(nullptr); }
  bool boolean(bool value) override { return add(value); }
  bool number_integer(std::int64_t value) override { return add(value); }
  bool number_unsigned(std::uint64_t value) override { return add(value); }
  bool number_float(double value, const std::string& /*text*/) override { return add(value); }
  bool string(std::string& value) override { return add(value); }
  bool binary(binary_t& /*value*/) override { return false; }
  bool start_object(std::size_t /*size*/) override {
    open_.push_back({.value = json::object(), .line = input_.line()});
    return count_value();
  }
  bool key(std::string& name) override {
    open_.back().field = name;
    return !open_.back().value.contains(name) ||
           refuse("the field \"" + base::excerpt(name) + "\" comes twice");
  }
  bool end_object() override { return close(); }
  bool start_array(std::size_t /*size*/) override {
    JsonPlace place = JsonPlace::kTop;
    if (open_.empty()) {
      place = JsonPlace::kArray;
    } else if (open_.back().field == list_ &&
               open_.size() == (open_.front().value.is_array() ? 2 : 1)) {
      place = JsonPlace::kList;
    }
    open_.push_back({.value = json::array(), .line = input_.line(), .of_elements = place});
    return count_value();
  }
  bool end_array() override {
    if (open_.size() > 1) return close();
    open_.clear();
    return true;
  }
  bool parse_error(std::size_t /*position*/, const std::string& /*token*/,
                   const json::exception& error) override {
    // The rest of its text has a wrong line, and quotes what may be a secret.
    std::string why = error.what();
    why = why.substr(0, why.find("; last read"));
    if (const std::size_t at = why.find(" - "); at != std::string::npos) why.erase(0, at + 3);
    if (input_.at_end() && !open_.empty())
      return refuse("the file ends within its JSON, so it is cut: " + base::excerpt(why));
    return refuse("this is no JSON: " + base::excerpt(why));
  }

 private:
  struct Open {
    json value;
    std::uint64_t line = 0;
    std::string field{};                      // of an object: the one that is being read
    JsonPlace of_elements = JsonPlace::kTop;  // of an array; kTop: it keeps them
  };

  bool close() {
    Open closed = std::move(open_.back());
    open_.pop_back();
    if (!hands_on() || !closed.value.is_object()) return add(std::move(closed.value));
    values_ = 0;
    input_.begin_object();
    const JsonPlace place = open_.empty() ? JsonPlace::kTop : open_.back().of_elements;
    const base::Status status = visit_(closed.value, place, closed.line);
    if (!status.is_ok()) status_ = at_line(closed.line, status);
    return status.is_ok();
  }
  bool add(json value) {
    if (hands_on()) return refuse(R"(expected an object, such as {"key": "a", "value": "b"})");
    Open& parent = open_.back();
    (parent.value.is_array() ? parent.value.emplace_back() : parent.value[parent.field]) =
        std::move(value);
    return count_value();
  }
  bool hands_on() const { return open_.empty() || open_.back().of_elements != JsonPlace::kTop; }
  bool count_value() {
    return ++values_ <= kObjectValues || refuse("an object holds too much to be one key");
  }
  bool refuse(const std::string& why) {
    status_ = at_line(input_.line(), {base::Code::kInvalidArgument, why});
    return false;
  }
  static base::Status at_line(std::uint64_t line, const base::Status& status) {
    return {status.code(), "line " + std::to_string(line) + ": " + status.detail()};
  }

  TextInput& input_;
  const std::string_view list_;
  const JsonVisit& visit_;
  std::vector<Open> open_;  // the outermost first
  std::size_t values_ = 0;  // since the last object was handed on
  base::Status status_;
};

}  // namespace

base::Result<std::uint64_t> read_json_objects(std::FILE* file, std::string_view list,
                                              const JsonVisit& visit) {
  TextInput input(file);
  ObjectBuilder builder(input, list, visit);
  // Not strict: it stops after one value, and more may follow.
  while (input.skip_to_value() && json::sax_parse(TextCursor{&input}, TextCursor(), &builder,
                                                  json::input_format_t::json, false)) {
  }
  if (!input.failure().empty()) {
    const std::string line = input.line() == 0 ? "" : "line " + std::to_string(input.line()) + ": ";
    return base::Status(base::Code::kInvalidArgument, line + input.failure());
  }
  if (!builder.status().is_ok()) return builder.status();
  return input.line();
}

}  // namespace schema
