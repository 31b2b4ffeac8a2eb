// The words that name a key or a range of keys, on the command line and in the text of `txn`. Pure.
#pragma once

#include <string>
#include <string_view>

#include "base/status.h"
#include "kv/types.h"

namespace client::ctl {

struct KeyWords {
  std::string key{}, end{};
  bool prefix = false, from_key = false;

  bool is_range() const { return prefix || from_key || !end.empty(); }
  kv::KeyRange range() const;
};

/// The end of the range of all keys that begin with `prefix`. It is the prefix up to its last byte
/// below 0xff, with that byte raised by one. If there is no such byte, it is "\0", which stands for
/// the end of all keys.
std::string prefix_end(std::string_view prefix);

/// All keys that begin with `prefix`, which may be empty.
kv::KeyRange range_of_prefix(const std::string& prefix);

/// What a `del` deletes, if it has these words, and perhaps --range and --all. A variable that is
/// empty, or that has lost its quotes, must never name more keys than were meant.
/// Errors: kInvalidArgument, which says how to write what was probably meant.
base::Result<kv::KeyRange> range_to_delete(const KeyWords& words, bool means_range, bool means_all);

}  // namespace client::ctl
