#include "server/detector/copy_progress.h"

#include <utility>

#include "base/duration.h"
#include "base/size.h"
#include "server/detector/own_conditions.h"

namespace server {

std::string CopyProgress::follow(std::uint64_t now_ms, const raft::CoreStatus& core,
                                 const std::string& leader) {
  if (!core.incoming && !is_being_filled(core)) {
    moved_ms_ = 0;
    return "";
  }
  const std::uint64_t bytes = core.incoming ? core.incoming->bytes : 0;
  const std::uint64_t mark = bytes + core.last.value;
  if (std::exchange(mark_, mark) != mark || moved_ms_ == 0) moved_ms_ = now_ms;
  const std::string size = base::format_mebibytes(bytes);
  if (core.incoming && core.incoming->complete)
    return "it has received " + size + " from " + leader + ", and installs them";
  const std::string so_far =
      core.incoming || !core.last ? size : std::to_string(core.last.value) + " entries";
  const std::string text = "it receives its data from " + leader + ": " + so_far + " so far";
  if (now_ms < moved_ms_ + still_ms_) return text;
  return text + ", and the copy has stood still for " +
         base::format_duration(now_ms - moved_ms_, 1000);
}

}  // namespace server
