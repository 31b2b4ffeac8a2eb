// What the viewers of a page are sent: the newest frames (page_feed.h), the story, and the last day
// as `holdfast why` tells it. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/playground/story/recent.h"
#include "cli/playground/story/words.h"

namespace client::ctl::playground {

class FrameLog {
 public:
  /// A page that is loaded anew gets the last minute again, for its chart.
  static constexpr std::size_t kMostFrames = 1200;
  /// A click makes about six entries.
  static constexpr std::size_t kMostEntries = 100'000;

  /// What a viewer has got so far.
  struct Place {
    std::uint64_t frame = 0, entry = 0, last_day = 0;
  };

  /// `frame` is a line of JSON, with an object that is not empty.
  void add(std::string frame) { frames_.add(std::move(frame)); }
  /// The story and the last day stay.
  void clear_frames() { frames_.clear(); }
  void tell(const Entry& entry);
  void set_last_day(const std::vector<Happening>& happenings);

  /// Returns the frames after `place` as server-sent events, and moves `place` to their end. The
  /// last of them also has what else is new to the viewer:
  /// - story: further entries (story/words.h), and `gone`: how many older ones are not kept;
  /// - last_day: all of its entries.
  std::string read(Place& place) const;

 private:
  Recent<std::string> frames_{kMostFrames};
  Recent<std::string> story_{kMostEntries};  // as JSON
  std::string last_day_ = "[]";
  std::uint64_t last_day_version_ = 0;
};

}  // namespace client::ctl::playground
