// Asks each member for its status. Loop thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/options.h"
#include "client/verdict/verdict.h"
#include "net/loop.h"

namespace client::ctl {

/// Why no member answers: all that can be reached refuse this client. ok: that is not so.
base::Status refusal_of(const Answers& answers);

/// Asks all endpoints at the same time. Each has `timeout_ms` to answer.
Answers ask_endpoints(net::Loop& loop, const std::vector<std::string>& endpoints,
                      std::uint32_t timeout_ms);
/// The same, and then the members that their answers name.
Answers ask_members(net::Loop& loop, const std::vector<std::string>& endpoints,
                    std::uint32_t timeout_ms);
/// The same by the user's flags. One silent member must not hold up the answer, so it gets only
/// member_timeout_ms(). If all are silent, they get the rest of a --timeout that was given.
Answers ask_members(net::Loop& loop, const Options& options);
std::uint32_t member_timeout_ms(const Options& options);

}  // namespace client::ctl
