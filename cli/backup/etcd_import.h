// Copies keys into Holdfast, for `holdfast import`.
//
// It walks over the keys three times. Each time it reads a page from the source, and holds it
// against the same keys in Holdfast:
//
//   compare   Is there a key that must not or cannot be written? Then nothing is written at all.
//   copy      Write each key that is missing or different.
//   check     Now no key may be missing or different.
//
// So an import that was interrupted can simply be run again. Memory holds one page at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/backup/import_source.h"
#include "cli/command/blocking_client.h"

namespace client::ctl {

struct ImportOptions {
  bool overwrite = false;          // replace keys that are different in Holdfast
  bool with_leases = false;        // also copy keys that have a lease, and their leases
  bool revisions_go_back = false;  // copy even then
  /// Called after each page, with the keys that this step has done.
  std::function<void(std::string_view step, std::uint64_t done, std::uint64_t all)> progress;
  bool force = false;          // copy in spite of all doubts
  bool moves_clients = false;  // so they must not see a revision go back, whatever their keys
  /// What may be lost or shown to others, each with what to do about it.
  std::vector<std::string> doubts{};
};

/// Numbers of keys, except for the last three.
struct ImportCounts {
  std::uint64_t written = 0;
  std::uint64_t unchanged = 0;         // were the same in Holdfast already
  std::uint64_t left_out = 0;          // have a lease that is not copied
  std::uint64_t only_in_holdfast = 0;  // are in the range, but not in etcd; they stay
  std::uint64_t written_bytes = 0;
  std::uint64_t leases = 0;
  std::uint64_t holdfast_revision = 0;  // at the last read
};

/// If this succeeds, Holdfast had each key of the source with the same value and lease during the
/// check, except for those that are left out. After an error `counts` says what was written before.
base::Status import_keys(ImportSource& from, BlockingClient& to, const ImportOptions& options,
                         ImportCounts& counts);

}  // namespace client::ctl
