#include "server/door/answer_backlog.h"

#include <algorithm>

namespace server {

/// The socket gets an answer only in a later turn of the loop, so its own count would lag.
bool AnswerBacklog::admits(Share& share, std::size_t bytes, std::uint64_t sent) {
  end_ = std::max(end_, sent);
  if (end_ - sent <= kSmallBytes) full_bytes_ = kFullBytes;
  if (share.end <= sent) share.bytes = 0;
  if (bytes > kSmallBytes) {
    const bool is_modest = share.bytes + bytes <= kModestBytes;
    if (end_ - sent + bytes > (is_modest ? 3 * full_bytes_ : full_bytes_)) return false;
    share = {share.bytes + bytes, end_ + bytes};
  }
  end_ += bytes;
  return true;
}

}  // namespace server
