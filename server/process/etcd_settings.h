// What to use in place of etcd's flags and config keys. Any thread.
#pragma once

#include <string>
#include <string_view>

namespace server {

/// `key`: in lower case, without dashes before it. Empty if it is not known as one of etcd's.
std::string advice_on_etcd_setting(std::string_view key);

}  // namespace server
