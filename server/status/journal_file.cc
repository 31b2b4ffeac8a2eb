#include "server/status/journal_file.h"

#include <fcntl.h>

#include <nlohmann/json.hpp>
#include <optional>
#include <string_view>
#include <utility>

#include "base/hash.h"
#include "base/ids.h"

namespace server {
namespace {

using base::Status;

constexpr std::size_t kChecksumBytes = 16;  // hex digits

/// Nothing if the line is not what encode_journal() has written.
std::optional<JournalEvent> event_of(std::string_view line) {
  if (line.size() <= kChecksumBytes + 1) return std::nullopt;
  const std::string_view text = line.substr(kChecksumBytes + 1);
  if (line.substr(0, kChecksumBytes) != base::to_hex(base::hash64(text))) return std::nullopt;
  const auto json = nlohmann::json::parse(text, nullptr, false);
  try {
    JournalEvent event{json.at("at_ms"), json.at("what"),   json.at("term"),
                       json.at("peer"),  json.at("reason"), json.at("ran_ms")};
    if (json.contains("condition")) {
      event.condition = {json.at("condition"), json.at("stage"), json.at("member"),
                         json.at("other")};
    }
    event.condition.stage = json.value("stage", "");
    event.last_entry_ms = json.value("last_entry_ms", std::uint64_t{0});
    return event;
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

}  // namespace

nlohmann::ordered_json json_of(const JournalEvent& event) {
  nlohmann::ordered_json json = {{"at_ms", event.wall_ms}, {"ran_ms", event.ran_ms},
                                 {"what", event.what},     {"term", event.term},
                                 {"peer", event.peer},     {"reason", event.detail}};
  const auto& [kind, stage, member, other] = event.condition;
  if (!kind.empty())
    json.update({{"condition", kind}, {"stage", stage}, {"member", member}, {"other", other}});
  if (!stage.empty()) json["stage"] = stage;
  if (event.last_entry_ms != 0) json["last_entry_ms"] = event.last_entry_ms;
  return json;
}

std::string encode_journal(const std::vector<JournalEvent>& events) {
  std::string lines;
  for (const JournalEvent& event : events) {
    nlohmann::ordered_json json = json_of(event);
    json["reason"] = event.detail.substr(0, JournalFile::kMostDetailBytes);
    const std::string text = json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
    lines += base::to_hex(base::hash64(text)) + " " + text + "\n";
  }
  return lines;
}

std::vector<JournalEvent> decode_journal(const std::string& text) {
  std::vector<JournalEvent> events;
  std::size_t begin = 0;
  for (std::size_t end; (end = text.find('\n', begin)) != std::string::npos; begin = end + 1) {
    auto event = event_of(std::string_view(text).substr(begin, end - begin));
    if (event) events.push_back(std::move(*event));
  }
  return events;
}

void JournalFile::open() {
  const auto text = storage::read_file(path_);
  if (!text.is_ok()) return complain(text.status());
  journal_.restore(decode_journal(text->value_or("")));
  const Status status = rewrite();
  if (!status.is_ok()) complain(status);
}

void JournalFile::save() {
  const std::vector<JournalEvent> events = journal_.take_new();
  if (events.empty()) return;
  const std::string text = encode_journal(events);
  // After a failure, the end of the file may be torn, and events may be missing.
  const bool anew = failed_ || size_bytes_ + text.size() > kMostBytes;
  const Status status = anew ? rewrite() : append(text);
  if (!status.is_ok()) return complain(status);
  failed_ = false;
}

Status JournalFile::append(const std::string& text) {
  Status status = storage::write_at(file_, path_, text, size_bytes_);
  if (status.is_ok()) size_bytes_ += text.size();
  return status;
}

/// Writes everything that the journal holds into a new file, which takes the place of the old one.
Status JournalFile::rewrite() {
  const std::string text = encode_journal(journal_.read());
  Status status = storage::replace_file(path_, text);
  if (!status.is_ok()) return status;
  auto file = storage::File::open(path_, O_WRONLY);
  if (!file) return file.status();
  file_ = std::move(file).value();
  size_bytes_ = text.size();
  return Status::ok();
}

/// A disk that is full may stay so for long. One line is enough.
void JournalFile::complain(const Status& status) {
  if (!std::exchange(failed_, true)) {
    lines_.write(LogLevel::kWarn, "the journal for `holdfast why` cannot be kept on the disk",
                 {{"reason", status.to_string()}});
  }
}

}  // namespace server
