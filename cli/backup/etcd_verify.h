// Compares etcd with Holdfast, for `holdfast import etcd --verify-at`. It shares no code with
// `snapshot from-etcd`, whose work it judges: each store is read by its own API.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "cli/command/blocking_client.h"
#include "etcd/source/reader.h"

namespace client::ctl {

struct Verified {
  std::uint64_t keys = 0;    // that are the same, before the difference
  std::string difference{};  // the first one; empty: there is none
};
/// Compares keys, values, revisions, versions and leases of the range with those that Holdfast had
/// at `revision`. Errors: those of calls.
base::Result<Verified> verify_keys(
    etcd::source::Reader& etcd, BlockingClient& holdfast, const kv::KeyRange& range,
    base::Revision revision,
    const std::function<void(std::uint64_t done, std::uint64_t all)>& progress);

}  // namespace client::ctl
