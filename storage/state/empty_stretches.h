// EmptyStretches: where a space of the state holds no row, although it has held many. RocksDB keeps
// removed rows until it merges their files, and a scan walks over each of them, again and again.
// With this memory only the first scan does. So the cost of a scan depends on the rows that it
// visits, which are limited and counted the same on all members. Pure.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

namespace storage {

/// A stretch reaches from its first key up to, but without, its end. As in scans, an empty end
/// means the end of the space.
///
/// Invariants: stretches neither overlap nor touch; together they take about `most_bytes` at most.
class EmptyStretches {
 public:
  static constexpr std::size_t kMostBytes = 1 << 20;

  explicit EmptyStretches(std::size_t most_bytes = kMostBytes) : most_bytes_(most_bytes) {}

  /// No row is in [begin, end).
  void add(std::string_view begin, std::string_view end);
  /// From now on there is a row with this key.
  void put(std::string_view key);
  void clear();

  /// The end of the stretch that holds `key`. Null if none does.
  const std::string* end_of(std::string_view key) const;
  /// Where the first stretch behind `key` begins. Null if there is none.
  const std::string* next(std::string_view key) const;
  std::size_t size() const { return stretches_.size(); }
  std::size_t size_bytes() const { return size_bytes_; }

 private:
  using Stretches = std::map<std::string, std::string, std::less<>>;  // the end, by the first key

  void insert(std::string begin, std::string end);
  Stretches::iterator erase(Stretches::iterator stretch);

  std::size_t most_bytes_;
  std::size_t size_bytes_ = 0;
  Stretches stretches_;
};

}  // namespace storage
