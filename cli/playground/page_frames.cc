#include "cli/playground/page_frames.h"

#include <algorithm>
#include <utility>

#include "cli/command/print.h"

namespace client::ctl::playground {
namespace {

std::string json_text(const nlohmann::ordered_json& json) {
  std::string line = json_line(json);
  line.pop_back();
  return line;
}

}  // namespace

void FrameLog::tell(const Entry& entry) {
  story_.add(json_text(entry_json(entry)));
}

void FrameLog::set_last_day(const std::vector<Happening>& happenings) {
  auto entries = nlohmann::ordered_json::array();
  for (const Happening& each : happenings) entries.push_back(entry_json(entry_of(each)));
  const std::string before = std::exchange(last_day_, json_text(entries));
  if (before != last_day_) ++last_day_version_;
}

std::string FrameLog::read(Place& place) const {
  std::string text;
  // Each frame ends with its line. An empty line ends the event.
  for (place.frame = std::max(place.frame, frames_.begin()); place.frame < frames_.end();)
    text += "data: " + frames_.at(place.frame++) + "\n";
  if (text.empty()) return text;
  text.resize(text.rfind('}'));
  if (place.entry < story_.end()) {
    text += ",\"gone\":" + std::to_string(story_.begin()) + ",\"story\":[";
    for (place.entry = std::max(place.entry, story_.begin()); place.entry < story_.end();)
      text += story_.at(place.entry++) + ",";
    text.back() = ']';
  }
  if (std::exchange(place.last_day, last_day_version_) != last_day_version_)
    text += ",\"last_day\":" + last_day_;
  return text + "}\n\n";
}

}  // namespace client::ctl::playground
