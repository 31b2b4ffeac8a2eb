// Parses the text of a transaction, in the format of etcdctl's `txn`. Any thread.
//
//   value("config") = "v1"          compares, one a line; all must hold
//   version("lock") = "0"
//                                   an empty line
//   put config "v2"                 what to do if they hold
//   get config
//                                   an empty line
//   get config                      what to do otherwise; may be missing
//
// Compares: value|val|v, version|ver, create|c, modify|mod|m, lease, exists or lock of a key, then
// = != < > and a value. Operations: put KEY VALUE, get KEY [END] and del KEY [END], with the flags
// that `holdfast txn --help` lists. Words may be "quoted", with the escapes of Go, or 'quoted',
// without escapes. The text may be saved in any form that base::plain_text() knows.
#pragma once

#include <string_view>

#include "base/status.h"
#include "kv/types.h"

namespace client::ctl {

/// Errors: kInvalidArgument, naming the line. This does not check the limits; kv::validate() does.
base::Result<kv::Transaction> parse_transaction(std::string_view file);

}  // namespace client::ctl
