// The value of --cluster-id, by which a member or a client insists on one cluster. Any thread.
#pragma once

#include <string>

#include "base/excerpt.h"
#include "base/ids.h"
#include "base/status.h"
#include "base/text.h"

namespace base {

/// All 16 digits are needed, so that an id that was cut short is not taken for another cluster's.
/// Errors: kInvalidArgument.
inline Result<ClusterId> parse_cluster_pin(const std::string& typed) {
  const std::string text(trimmed(typed));
  ClusterId id;
  if (text.size() == 16 && from_hex(text, &id.value) && id) return id;
  return Status(Code::kInvalidArgument,
                "'" + excerpt(typed) +
                    "' is no cluster id. Give the 16 hexadecimal digits that `holdfast init` "
                    "prints; `holdfast status -w json` has them as cluster_id");
}

}  // namespace base
