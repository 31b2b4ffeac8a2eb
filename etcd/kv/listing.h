// The items that answer one range request, however many they are: filtered, sorted, and cut off at
// its limit. gRPC needs the size of a message first, so they are measured, and then sent. Runs on
// the thread of the port.
#pragma once

#include <deque>
#include <optional>
#include <string>

#include "etcd/backend/pager.h"

namespace etcd {

/// Appends the items as rpc::KeyValue, each in a field with this tag. Protobuf's own classes would
/// allocate each key and value once more, and zero the room for them first.
void encode_items(const Pager::Items& items, char tag, std::string& to);

/// Few items stay in memory between the two passes. Of others the first pass reads only the sizes.
/// To sort those takes their keys, and only a sort by values takes the values. It must outlive its
/// promises.
class Listing {
 public:
  // For all listings of an answer together.
  static constexpr std::size_t kKeptBytes = 16 << 20;
  static constexpr std::size_t kMaxSortedBytes = 256 << 20;

  Listing(Backend& backend, rpc::RangeRequest request, Pager pager);

  /// The first pass. `first`: the first page, if it was read already. `others_bytes`: what the
  /// other listings of the answer hold.
  kj::Promise<GrpcStatus> measure(std::optional<kv::RangeResult> first, std::size_t others_bytes);
  /// Keys that were read, before any filter.
  std::uint64_t visited() const { return visited_; }
  std::uint64_t size() const { return size_; }
  /// Whether the limit has left items out.
  bool has_more() const { return passed_ > size_; }
  /// Of the items as a repeated field.
  std::size_t encoded_bytes() const { return encoded_bytes_; }
  std::size_t held_bytes() const { return held_bytes_; }

  /// The second pass. A page may be empty. Requires: !is_sent().
  kj::Promise<Pager::Page> next();
  bool is_sent() const { return sent_ == size_; }

 private:
  struct Held {
    kv::KeyValue item;
    std::size_t encoded_bytes = 0;
  };

  kj::Promise<GrpcStatus> measure_rest();
  bool is_measured() const;
  void add(Pager::Items items, const Snapshot::Sizes& sizes);
  bool expects_too_much() const;
  void sort_and_cut(std::uint64_t count);
  void drop_values();
  kj::Promise<Pager::Page> next_items();
  Pager::Page sending(Pager::Page page);

  Backend& backend_;
  const rpc::RangeRequest request_;
  const std::uint64_t limit_;       // of the answer; UINT64_MAX: none
  const std::uint64_t read_limit_;  // of the keys to visit; the same
  const bool sorts_;
  Pager pager_;
  std::size_t others_bytes_ = 0;
  std::uint64_t visited_ = 0, passed_ = 0, size_ = 0, sent_ = 0;
  std::size_t encoded_bytes_ = 0;
  std::deque<Held> held_;  // all items, or the first ones, or all keys, or none
  bool holds_values_ = true;
  std::size_t held_bytes_ = 0;
  HeldBytes counted_;
};

}  // namespace etcd
