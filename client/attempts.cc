#include "client/attempts.h"

namespace client {

bool is_recorded_outcome(base::Code code) {
  switch (code) {
    case base::Code::kSealed:
    case base::Code::kSequenceReused:
    case base::Code::kFenced:
    case base::Code::kLeaseNotFound:
    case base::Code::kLeaseExists:
    case base::Code::kKeyNotFound:
    case base::Code::kCompacted:
    case base::Code::kFutureRevision:
      return true;
    default:
      return false;
  }
}

}  // namespace client
