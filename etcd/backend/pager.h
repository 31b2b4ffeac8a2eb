// Reads a range of any size, about 1 MiB at a time. Runs on the thread of the port.
#pragma once

#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "etcd/backend/backend.h"

namespace etcd {

/// It reads from a snapshot as soon as a read has given it one. Without one each page is a read of
/// its own, which a compaction may overtake. It must outlive its promises.
class Pager {
 public:
  using Items = std::vector<kv::KeyValue>;
  using Page = base::Result<Items>;

  /// `parts`: ranges that follow each other, each with the revision at which to read it.
  Pager(Backend& backend, std::vector<kv::RangeOperation> parts, std::shared_ptr<Snapshot> snapshot)
      : backend_(backend), parts_(std::move(parts)), snapshot_(std::move(snapshot)) {}

  bool is_done() const { return part_ == parts_.size(); }
  bool has_snapshot() const { return snapshot_ != nullptr && snapshot_->is_held(); }
  /// At most `limit` items, unless that is 0. There may be none. Requires: !is_done(). `sizes`: as
  /// in Snapshot::read(); it requires has_snapshot().
  kj::Promise<Page> next(std::uint64_t limit, Snapshot::Sizes sizes = nullptr);
  /// Goes on as if next() had returned this.
  void skip(const kv::RangeResult& page);
  /// rewind() goes back to this place, or else to the beginning.
  void mark() { mark_ = {part_, next_}; }
  void rewind() { std::tie(part_, next_) = mark_; }
  /// The first of these keys, at least one. Requires: next() has returned them.
  kj::Promise<Page> fetch(const std::vector<std::string>& keys);

 private:
  kj::Promise<Snapshot::Results> read(std::vector<kv::RangeOperation> ranges,
                                      Snapshot::Sizes sizes = nullptr);

  Backend& backend_;
  const std::vector<kv::RangeOperation> parts_;
  std::shared_ptr<Snapshot> snapshot_;
  std::size_t part_ = 0;
  std::string next_;  // where that part goes on; empty: at its beginning
  std::pair<std::size_t, std::string> mark_;
};

}  // namespace etcd
