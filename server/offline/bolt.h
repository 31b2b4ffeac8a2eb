// The file format of bbolt, etcd's database: a B+ tree of pages for each bucket. Numbers are
// little-endian. Blocks.
//
//   page:   u64 id, u16 kind, u16 count of elements, u32 count of further pages; then the elements
//   leaf:   u32 flags, u32 distance from the element to its key, u32 sizes of key and value
//   branch: u32 distance, u32 size of the key, u64 page of the child
//   meta:   pages 0 and 1. u32 magic, version, size of a page, flags; u64 root page, sequence, page
//           of the free list, count of pages, transaction, FNV-1a of all that
//
// The root's values are buckets: u64 root page, u64 sequence. With root 0, a leaf follows in the
// value. `etcdctl snapshot save` appends the SHA-256 of the file.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "server/offline/output_file.h"
#include "server/offline/progress.h"

namespace server {

/// Safe on any bytes. What is wrong with them is kCorrupt.
class BoltReader {
 public:
  using Visit = std::function<base::Status(std::string_view key, std::string_view value)>;

  /// Checks the SHA-256, if there is one. Errors: also kIo; kLocked: an etcd has the file open.
  static base::Result<BoltReader> open(const std::string& path, const Progress& progress);
  /// `bytes` outlive it.
  static base::Result<BoltReader> of(std::string_view bytes, const Progress& progress);

  bool has_digest() const { return has_digest_; }
  bool has_bucket(const std::string& name) const { return buckets_.contains(name); }
  /// Visits the rows in order. A bucket that is not there has none.
  base::Status scan(const std::string& bucket, const Visit& visit) const;
  /// The bytes of all pages, and of those that scans have met so far.
  std::uint64_t size_bytes() const { return pages_.size(); }
  std::uint64_t scanned_bytes() const { return scanned_bytes_; }

 private:
  struct Walk;
  base::Status read_meta(std::uint64_t& root);
  base::Status walk_page(std::uint64_t id, int depth, Walk& walk) const;
  base::Status walk_elements(std::string_view page, int depth, Walk& walk) const;

  std::shared_ptr<void> mapping_;
  std::string_view pages_;
  std::uint64_t page_bytes_ = 0;
  bool has_digest_ = false;
  std::map<std::string, std::string_view> buckets_;
  mutable std::uint64_t scanned_bytes_ = 0;
};

/// Writes a database as `etcdctl snapshot save` does, from sorted rows. Errors: kIo, kDiskFull.
class BoltWriter {
 public:
  explicit BoltWriter(OutputFile& file) : file_(file) {}

  /// The rows of one bucket, by their keys.
  base::Status add(std::string key, std::string value);
  /// All rows since the last call are this bucket.
  base::Status end_bucket(const std::string& name);
  /// Commits the file.
  base::Status finish();

 private:
  using Rows = std::vector<std::pair<std::string, std::string>>;
  enum class Kind : std::uint8_t { kBranch, kLeaf, kBuckets };
  /// Returns the id of the page, as its parent holds it.
  base::Result<std::string> write_page(const Rows& rows, Kind kind);
  base::Status end_leaf();

  OutputFile& file_;
  Rows leaf_, leaves_;  // of the present bucket: its last leaf; the first key and id of the others
  std::size_t leaf_bytes_ = 0;
  std::map<std::string, std::string> buckets_;
};

}  // namespace server
