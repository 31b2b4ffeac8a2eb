// The metadata of the keys that were written last, packed into little memory. Each put needs the
// metadata of the version that it replaces. If this cache lacks it, the put must read and
// decompress a block of a file. The apply thread owns the cache.
#pragma once

#include <array>
#include <cstddef>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "kv/row.h"

namespace kv {

/// A hash table with buckets of a fixed size. A full bucket forgets its oldest records. A record
/// takes about 12 bytes more than its key, where a std::unordered_map would take 100 more.
///
///   bucket:  newest record | … | oldest record | zeros
///   record:  size of the record (1 byte), size of the key (1 byte), key, five varints
///
/// Invariant: find() returns what put() was last given for that key, or nothing. It returns nothing
/// after remove(). So what the cache forgets changes only the time that a put takes.
class MetadataCache {
 public:
  /// Enough for about 900,000 keys of 18 bytes.
  static constexpr std::size_t kMostBytes = 32 << 20;
  /// Longer keys are not kept.
  static constexpr std::size_t kLongestKeyBytes = 200;

  /// The cache begins empty, and grows with the keys up to `most_bytes`.
  explicit MetadataCache(std::size_t most_bytes = kMostBytes) : most_bytes_(most_bytes) {}

  std::optional<KeyMetadata> find(std::string_view key) const;
  void put(std::string_view key, const KeyMetadata& metadata);
  void remove(std::string_view key);
  void clear() { *this = MetadataCache(most_bytes_); }

  /// The memory of all buckets.
  std::size_t size_bytes() const { return buckets_ * kBucketBytes; }

 private:
  static constexpr std::size_t kBucketBytes = 512;
  static constexpr std::size_t kBucketsInChunk = 128;
  using Bucket = std::array<char, kBucketBytes>;
  using Chunk = std::array<Bucket, kBucketsInChunk>;

  Bucket& bucket(std::size_t number) const {
    return (*chunks_[number / kBucketsInChunk])[number % kBucketsInChunk];
  }
  Bucket& bucket_of(std::string_view key) const;
  void remove_from(Bucket& bucket, std::string_view key);
  void add_bucket();

  std::size_t most_bytes_;
  std::vector<std::unique_ptr<Chunk>> chunks_;  // they hold the buckets
  std::size_t buckets_ = 0;                     // how many are in use
  std::size_t records_bytes_ = 0;               // of all records in them
};

}  // namespace kv
