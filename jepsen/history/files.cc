#include "jepsen/history/files.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>

#include "jepsen/history/edn.h"
#include "jepsen/history/event_reader.h"
#include "jepsen/history/json_lines.h"

namespace jepsen {
namespace {

using base::Code;
using base::Result;
using base::Status;

/// Holds the first events back until they have told the layout, and then builds the history.
class Intake {
 public:
  Intake(const std::string& path, std::optional<bool> keyed) : path_(path), keyed_(keyed) {}

  Status add(Event event, std::size_t line) {
    constexpr std::size_t kEventsForLayout = 10'000;
    if (builder_) return build(std::move(event), line);
    held_.push_back(std::move(event));
    lines_.push_back(line);
    return held_.size() < kEventsForLayout ? Status::ok() : release();
  }
  Result<History> take() {
    if (!builder_)
      if (Status status = release(); !status.is_ok()) return status;
    return builder_->take();
  }

 private:
  Status build(Event event, std::size_t line) {
    const Status status = builder_->add(std::move(event));
    return status.is_ok() ? status : at_line(path_, line, status);
  }
  Status release() {
    builder_.emplace(layout_of(held_, keyed_));
    for (std::size_t i = 0; i < held_.size(); ++i)
      if (Status status = build(std::move(held_[i]), lines_[i]); !status.is_ok()) return status;
    held_.clear();
    return Status::ok();
  }

  const std::string& path_;
  const std::optional<bool> keyed_;
  std::vector<Event> held_;
  std::vector<std::size_t> lines_;
  std::optional<HistoryBuilder> builder_;
};

/// One event as EDN, in the words that other checkers know: `members` becomes `read`, and a process
/// that is not a client becomes a keyword.
std::string edn_line(const Event& event, std::uint64_t index, const Value& value) {
  Event copy = event;
  copy.value = value;
  if (copy.f == "members") copy.f = "read";
  Value line = to_value(copy, index);
  for (std::size_t i = 0; i + 1 < line.items.size(); i += 2)
    if (line.items[i].text == "error") line.items[i + 1].kind = Value::Kind::kText;
  return to_edn(line);
}

/// Whether the read accepted whatever a single member has. Such a read may be old without any
/// fault.
bool is_stale_read(const Event& event) {
  return event.more.find("stale") != nullptr;
}

bool is_of_register(const Event& event) {
  return event.of_client() && (event.f == "read" || event.f == "write" || event.f == "cas") &&
         event.value.is_list() && event.value.items.size() == 2;
}

/// Writes a history for each register. It begins with a write of the initial value. These files are
/// for checkers of linearizability, so they hold no reads that may be old.
class KeyFiles {
 public:
  explicit KeyFiles(std::string folder) : folder_(std::move(folder)) {}

  void add(const Event& event) {
    if (!is_of_register(event) || is_stale_read(event)) return;
    const Value& name = event.value.items[0];
    const std::string key = name.is_int() ? std::to_string(name.number) : name.text;
    Lines& lines = lines_[key];
    if (lines.count == 0) {
      Event first;
      first.process = 0, first.type = Type::kInvoke, first.f = "write";
      first.value = Value::of(kAbsent);
      append(lines, first, first.value);
      first.type = Type::kOk;
      append(lines, first, first.value);
    }
    append(lines, event, event.value.items[1]);
  }
  Result<std::size_t> write() const {
    if (lines_.empty()) return std::size_t{0};
    std::error_code error;
    std::filesystem::create_directories(folder_, error);
    for (const auto& [key, lines] : lines_) {
      std::ofstream file(folder_ + "/" + key + ".edn", std::ios::binary);
      file << lines.text;
      if (!file.flush()) return Status(Code::kIo, folder_ + "/" + key + ".edn cannot be written");
    }
    return lines_.size();
  }

 private:
  struct Lines {
    std::uint64_t count = 0;
    std::string text;
  };
  static void append(Lines& lines, const Event& event, const Value& value) {
    lines.text += edn_line(event, lines.count++, value) + "\n";
  }
  const std::string folder_;
  std::map<std::string, Lines> lines_;
};

/// The transactions as Elle reads them: steps are keywords, an absent key is nil, and no read may
/// be stale. Elle checks either lists or registers, so a run that has both gives it the lists.
class ElleFile {
 public:
  void add(const Event& event) {
    if (!event.of_client() || event.f != "txn" || is_stale_read(event)) return;
    Event& kept = events_.emplace_back(Event{.process = event.process,
                                             .type = event.type,
                                             .f = event.f,
                                             .value = event.value,
                                             .time_ns = event.time_ns});
    for (Value& step : kept.value.items) {
      if (step.items.size() != 3) continue;
      step.items[0] = Value::word(step.items[0].text);
      if (step.items[2].is_int() && step.items[2].number == kAbsent) step.items[2] = Value::nil();
      if (step.items[0].text == "w") registers_.insert(spelling(step.items[1]));
      if (step.items[0].text == "append") lists_.insert(spelling(step.items[1]));
    }
  }
  /// Returns how many files it has written.
  Result<std::size_t> write(const std::string& path) const {
    if (events_.empty()) return std::size_t{0};
    const auto& keys = lists_.empty() ? registers_ : lists_;
    const auto is_wanted = [&](const Value& step) {
      return step.items.size() == 3 && keys.contains(spelling(step.items[1]));
    };
    std::ofstream file(path, std::ios::binary);
    std::uint64_t index = 0;
    for (const Event& event : events_) {
      if (std::ranges::any_of(event.value.items, is_wanted))
        file << edn_line(event, index++, event.value) << "\n";
    }
    if (!file.flush()) return Status(Code::kIo, path + " cannot be written");
    return std::size_t{1};
  }

 private:
  std::vector<Event> events_;
  std::set<std::string> lists_, registers_;
};

/// Writes one line for each operation. Those that did not return come last, without an end.
class Calls {
 public:
  explicit Calls(const std::string& path) : file_(path, std::ios::binary) {}
  void add(const Event& event) {
    if (!event.of_client()) return;
    if (event.type == Type::kInvoke) {
      open_[event.process] = event;
      return;
    }
    const auto found = open_.find(event.process);
    if (found == open_.end() || event.type == Type::kInfo) return;
    if (event.type == Type::kOk) write(found->second, &event);
    open_.erase(found);
  }
  bool finish() {
    for (const auto& [process, event] : open_) write(event, nullptr);
    return static_cast<bool>(file_.flush());
  }

 private:
  void write(const Event& call, const Event* end) {
    Value input = Value::map();
    input.set("f", Value::word(call.f)).set("value", call.value);
    Value line = Value::map();
    line.set("client", Value::of(call.process)).set("input", std::move(input));
    line.set("consistency", Value::word(is_stale_read(call) ? "serializable" : "linearizable"));
    line.set("call", Value::of(static_cast<std::int64_t>(call.time_ns)));
    line.set("output", end != nullptr ? end->value : Value::nil());
    line.set("return",
             end != nullptr ? Value::of(static_cast<std::int64_t>(end->time_ns)) : Value::nil());
    if (end != nullptr && end->revision != 0)
      line.set("revision", Value::of(static_cast<std::int64_t>(end->revision)));
    if (end != nullptr && end->more.find("first") != nullptr)
      line.set("first", *end->more.find("first"));
    file_ << to_json(line) << "\n";
  }
  std::ofstream file_;
  std::map<std::int64_t, Event> open_;
};

}  // namespace

Result<History> read_history(const std::string& path, std::istream& file,
                             std::optional<bool> keyed) {
  Intake intake(path, keyed);
  const auto cut = read_events(path, file, [&](Event event, std::size_t line) {
    return intake.add(std::move(event), line);
  });
  if (!cut.is_ok()) return cut.status();
  auto history = intake.take();
  if (history.is_ok() && !cut->empty()) history.value().doubts.push_back(cut.value());
  return history;
}

Result<History> read_history(const std::string& path, std::optional<bool> keyed) {
  std::ifstream file(path, std::ios::binary);
  return read_history(path, file, keyed);
}

Result<std::size_t> export_history(const std::string& path) {
  const std::string folder = std::filesystem::path(path).parent_path().string();
  const std::string base = folder.empty() ? "." : folder;
  std::ofstream edn(base + "/history.edn", std::ios::binary);
  Calls calls(base + "/calls.jsonl");
  KeyFiles keys(base + "/keys");
  ElleFile elle;
  std::uint64_t index = 0;
  std::ifstream file(path, std::ios::binary);
  const auto read = read_events(path, file, [&](const Event& event, std::size_t) {
    edn << edn_line(event, index++, event.value) << "\n";
    keys.add(event);
    calls.add(event);
    elle.add(event);
    return Status::ok();
  });
  if (!read.is_ok()) return read.status();
  const auto written = keys.write();
  if (!written.is_ok()) return written;
  if (!edn.flush() || !calls.finish()) return Status(Code::kIo, base + " cannot be written");
  const auto for_elle = elle.write(base + "/elle.edn");
  if (!for_elle.is_ok()) return for_elle;
  return written.value() + for_elle.value() + 2;
}

}  // namespace jepsen
