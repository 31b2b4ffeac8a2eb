// For how long the page's clients got no answer, and when that is worth an entry of the story.
// Times are in ms since 1970, and do not go back. Pure.
#pragma once

#include <cstdint>
#include <optional>

#include "cli/playground/story/words.h"

namespace client::ctl::playground {

class Pauses {
 public:
  /// How things stand at one moment.
  struct State {
    bool has_clients = false;
    bool writes_go_on = true;  // by the verdict
    bool is_troubled = false;  // only then a pause counts for longest_ms()
  };

  void see(std::uint64_t at_ms, const State& state);
  /// A fault begins. `is_first`: all was well before.
  void broke(std::uint64_t at_ms, bool is_first);
  /// Somebody leads anew, after nobody did for so long.
  void elected(std::uint64_t took_ms);
  std::optional<Entry> answered(std::uint64_t at_ms);
  /// The same for the etcd cluster beside the playground. A pause is long from `long_ms` on.
  std::optional<Entry> answered_beside(std::uint64_t at_ms, std::uint64_t long_ms);

  /// Since all was well.
  std::uint64_t longest_ms() const { return longest_ms_; }
  std::uint64_t longest_beside_ms() const { return longest_beside_ms_; }

 private:
  void waited(std::uint64_t at_ms);

  State state_;
  std::uint64_t last_ms_ = 0, last_beside_ms_ = 0;  // of an answer; 0: there was none
  std::uint64_t longest_ms_ = 0, longest_beside_ms_ = 0;
  std::uint64_t gap_ms_ = 0;   // the longest pause since the last fault
  bool awaits_write_ = false;  // somebody leads anew, and no write has been answered since
  std::uint64_t told_at_ms_ = 0, told_gap_ms_ = 0;  // of the last entry
};

}  // namespace client::ctl::playground
