// Which accounts of this machine the ports of a process serve. A playground serves only its owner.
#pragma once

#include <sys/types.h>

#include <string_view>
#include <vector>

namespace net {

/// From now on, new listeners refuse connections of other accounts, except those that admit
/// anybody. Empty: they serve all. Call it before there are other threads.
void serve_only_accounts(std::vector<uid_t> accounts);
const std::vector<uid_t>& served_accounts();

/// The variable in which a playground tells its members those accounts, with commas between them.
inline constexpr char kOwnersVariable[] = "HOLDFAST_PLAYGROUND_OWNERS";

inline constexpr std::string_view kOtherAccount =
    "this playground serves only the account that has started it; its owner can open it to all "
    "with `holdfast playground up --shared`";
/// What a refused connection gets before kOtherAccount. Holdfast's clients understand it, too.
inline constexpr std::string_view kOtherAccountHead =
    "HTTP/1.1 403 Other Account\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\n";

}  // namespace net
