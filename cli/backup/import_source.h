// Where `holdfast import` takes its keys from: a running etcd, or a file. Calls block.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "kv/types.h"

namespace etcd::source {
class Reader;
}
namespace schema {
class Dump;
}

namespace client::ctl {

/// Each pass over a source gives the same keys, in order.
class ImportSource {
 public:
  struct Page {
    std::vector<kv::KeyValue> items;  // some megabytes; each has only its key, value and lease
    /// The range in which the source has no other keys. Nothing: it stands for no range.
    std::optional<kv::KeyRange> covered;
    std::uint64_t all = 0;  // keys in all pages
    bool more = false;
  };

  virtual ~ImportSource() = default;
  /// For messages: "etcd" or "the file".
  virtual std::string name() const = 0;
  /// `is_first` begins a pass.
  virtual base::Result<Page> read(bool is_first) = 0;
  /// The time to live with which the lease was granted; 0 if the lease has ended.
  virtual base::Result<std::uint64_t> granted_ttl_ms(base::LeaseId lease) = 0;
  /// The highest one that clients of the source may have seen; 0: unknown.
  virtual std::uint64_t newest_revision() const = 0;
};

/// The first argument must outlive the source.
std::unique_ptr<ImportSource> etcd_source(etcd::source::Reader& etcd, kv::KeyRange range);
std::unique_ptr<ImportSource> file_source(schema::Dump& dump);

}  // namespace client::ctl
