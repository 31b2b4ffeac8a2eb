#include "base/cause.h"

#include <string_view>

namespace base {

std::string cause_of(const Status& status) {
  const std::string& detail = status.detail();
  const std::string text(traits(status.code()).text);
  // A member that refuses without a detail leaves only its address.
  if (detail.empty() || detail.ends_with(": ")) return detail + text;
  const auto says = [&](std::string_view words) { return detail.find(words) != detail.npos; };
  bool is_whole = says(text);
  switch (status.code()) {
    case Code::kInvalidArgument:
    case Code::kUnavailable:
    case Code::kIo:
    case Code::kLocked:
    case Code::kDiskFull:
      return detail;
    case Code::kTooLarge:
      return "too large: " + detail;
    case Code::kFenced:
      return "stale fencing token: " + detail;
    case Code::kUnauthenticated:
      return "not authenticated: " + detail;
    case Code::kPermissionDenied:
      return "permission denied: " + detail;
    case Code::kStalled:
      is_whole = is_whole || says("the check said no");  // of a lock's holder, and not of a member
      break;
    case Code::kNoLeader:
      is_whole = is_whole || says("no quorum");
      break;
    case Code::kTimeout:
    case Code::kTimeoutBeforeSend:
      is_whole = is_whole || says(" within ") || says(" in time") || says("the last attempt: ");
      break;
    default:
      break;
  }
  return is_whole ? detail : status.to_string();
}

}  // namespace base
