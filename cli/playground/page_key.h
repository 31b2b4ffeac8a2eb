// The key that a visitor of the page puts and gets, at a member of their choice. The call stays at
// that member, so one sees what a client on its side of a partition would see. Loop thread.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <kj/async.h>

#include "client/client.h"

namespace client::ctl::playground {

struct KeyCall {
  std::size_t member = 0;            // from 0
  std::optional<std::string> value;  // nothing: a get
  Consistency consistency = Consistency::kLinearizable;
};

/// Reads JSON such as {"member":0,"put":"blue"} or {"member":2,"serializable":true}. Errors:
/// kInvalidArgument.
base::Result<KeyCall> parse_key_call(const std::string& text, std::size_t members);

class PageKey {
 public:
  /// `options`: with an endpoint for each member.
  PageKey(net::Loop& loop, const Options& options);

  /// Returns a line of JSON. `outcome` is "ok", "failed", or "unknown" for a put that may be
  /// applied. It comes with `error`, or with `revision` and, if a get has found one, `value`.
  kj::Promise<std::string> call(const KeyCall& call);

 private:
  std::vector<std::unique_ptr<Client>> clients_;  // of each member
  std::vector<kj::Promise<void>> openings_;
};

}  // namespace client::ctl::playground
