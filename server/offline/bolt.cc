#include "server/offline/bolt.h"

#include <fcntl.h>
#include <openssl/evp.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <optional>

#include "base/bytes.h"
#include "storage/volume/files.h"

namespace server {
namespace {

using base::Code;
using base::LittleEndianReader;
using base::LittleEndianWriter;
using base::Result;
using base::Status;

constexpr std::uint32_t kBoltMagic = 0xED0CDAED, kBoltVersion = 2;
constexpr std::uint16_t kBranchPage = 1, kLeafPage = 2, kMetaPage = 4;
constexpr std::size_t kPageHeadBytes = 16, kElementBytes = 16, kBucketBytes = 16, kMetaBytes = 56;
constexpr std::size_t kSectorBytes = 512, kDigestBytes = 32;
constexpr std::size_t kWrittenPageBytes = 4096;
constexpr int kMaxDepth = 64;

Status damaged(const std::string& what) {
  return {Code::kCorrupt, what + ": save the snapshot again, or take another member's"};
}

std::uint64_t fnv1a(std::string_view bytes) {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char each : bytes) hash = (hash ^ static_cast<unsigned char>(each)) * 0x100000001b3;
  return hash;
}

std::string sha256(std::string_view bytes, const Progress& progress) {
  constexpr std::size_t kStepBytes = 1 << 20;
  const std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> context(EVP_MD_CTX_new(),
                                                                   EVP_MD_CTX_free);
  CHECK(context != nullptr && EVP_DigestInit(context.get(), EVP_sha256()) == 1);
  for (std::size_t at = 0; at < bytes.size(); at += kStepBytes) {
    const std::string_view step = bytes.substr(at, kStepBytes);
    CHECK(EVP_DigestUpdate(context.get(), step.data(), step.size()) == 1);
    progress("hashing", at, bytes.size());
  }
  std::string digest(kDigestBytes, '\0');
  CHECK(EVP_DigestFinal(context.get(), reinterpret_cast<unsigned char*>(digest.data()), nullptr) ==
        1);
  return digest;
}

/// A file in memory, under a shared lock. An etcd holds an exclusive one.
struct MappedFile {
  storage::File file;
  void* at = MAP_FAILED;
  std::size_t size = 0;

  ~MappedFile() {
    if (at != MAP_FAILED) ::munmap(at, size);
  }
  std::string_view bytes() const {
    return size == 0 ? std::string_view() : std::string_view(static_cast<const char*>(at), size);
  }
  Status open(const std::string& path) {
    auto opened = storage::File::open(path, O_RDONLY | O_NONBLOCK);
    if (!opened) return opened.status();
    file = std::move(opened).value();
    struct stat facts = {};
    if (::fstat(file.descriptor(), &facts) != 0) return storage::file_error("read", path, errno);
    if (!S_ISREG(facts.st_mode)) {
      return {Code::kInvalidArgument, path +
                                          " is no regular file: name a snapshot of etcd, or the "
                                          "member/snap/db of a member that has ended"};
    }
    if (::flock(file.descriptor(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK)
      return {Code::kLocked, "an etcd has " + path + " open: use `etcdctl snapshot save`"};
    size = static_cast<std::size_t>(facts.st_size);
    if (size > 0) at = ::mmap(nullptr, size, PROT_READ, MAP_SHARED, file.descriptor(), 0);
    return size > 0 && at == MAP_FAILED ? storage::file_error("map", path, errno) : Status::ok();
  }
};

}  // namespace

// ---- Reading ----

struct BoltReader::Walk {
  const Visit& visit;
  /// A tree has each page once. So a damaged one cannot keep us for long.
  std::uint64_t bytes_left;
  std::optional<std::string_view> last_key{};
};

Result<BoltReader> BoltReader::open(const std::string& path, const Progress& progress) {
  const auto mapped = std::make_shared<MappedFile>();
  if (Status status = mapped->open(path); !status.is_ok()) return status;
  auto reader = of(mapped->bytes(), progress);
  if (!reader) return Status(reader.status().code(), path + ": " + reader.status().detail());
  reader->mapping_ = mapped;
  return reader;
}

Result<BoltReader> BoltReader::of(std::string_view bytes, const Progress& progress) {
  BoltReader reader;
  if (bytes.starts_with("HOLDFAST"))
    return Status(Code::kCorrupt, "this is a snapshot of Holdfast already");
  if (bytes.size() < kPageHeadBytes + 4 ||
      LittleEndianReader(bytes.substr(kPageHeadBytes)).u32() != kBoltMagic)
    return Status(Code::kCorrupt, "this is no database of etcd; if it is compressed, unpack it");
  reader.has_digest_ = bytes.size() % kSectorBytes == kDigestBytes;
  reader.pages_ = bytes.substr(0, bytes.size() - (reader.has_digest_ ? kDigestBytes : 0));
  if (reader.pages_.size() % kSectorBytes != 0) return damaged("the file is truncated");
  if (reader.has_digest_ && sha256(reader.pages_, progress) != bytes.substr(reader.pages_.size()))
    return damaged("the file fails the SHA-256 at its end");
  std::uint64_t root = 0;
  if (Status status = reader.read_meta(root); !status.is_ok()) return status;
  const Visit note = [&reader](std::string_view name, std::string_view bucket) {
    reader.buckets_.emplace(name, bucket);
    return bucket.size() < kBucketBytes ? damaged("a bucket has no root") : Status::ok();
  };
  Walk walk{note, reader.pages_.size()};
  if (Status status = reader.walk_page(root, 0, walk); !status.is_ok()) return status;
  return reader;
}

/// bbolt takes the older meta page if the newer one is torn, since etcd then repeats its log. Here
/// that would lose writes.
Status BoltReader::read_meta(std::uint64_t& root) {
  std::uint64_t newest = 0, pages = 0;
  for (const std::uint64_t number : {0, 1}) {
    const std::uint64_t at = number * page_bytes_ + kPageHeadBytes;
    if (at + kMetaBytes + 8 > pages_.size()) return damaged("the file is truncated");
    LittleEndianReader meta(pages_.substr(at));
    const std::uint32_t magic = meta.u32(), version = meta.u32(), page_bytes = meta.u32();
    meta.raw(4);
    const std::uint64_t its_root = meta.u64();
    meta.raw(16);
    const std::uint64_t its_pages = meta.u64(), transaction = meta.u64();
    if (magic != kBoltMagic || meta.u64() != fnv1a(pages_.substr(at, kMetaBytes)) ||
        page_bytes < kSectorBytes || !std::has_single_bit(page_bytes) ||
        (number == 1 && page_bytes != page_bytes_))
      return damaged("meta page " + std::to_string(number) + " is damaged");
    if (version != kBoltVersion)
      return {Code::kUnsupported, "version " + std::to_string(version) + " of bbolt is not known"};
    page_bytes_ = page_bytes;
    if (number == 1 && transaction < newest) continue;
    newest = transaction;
    root = its_root;
    pages = its_pages;
  }
  if (pages > pages_.size() / page_bytes_) return damaged("the file is truncated");
  pages_ = pages_.substr(0, pages * page_bytes_);
  return Status::ok();
}

Status BoltReader::scan(const std::string& bucket, const Visit& visit) const {
  const auto found = buckets_.find(bucket);
  if (found == buckets_.end()) return Status::ok();
  Walk walk{visit, pages_.size()};
  const std::uint64_t root = LittleEndianReader(found->second).u64();
  if (root != 0) return walk_page(root, 0, walk);
  return walk_elements(found->second.substr(kBucketBytes), 0, walk);
}

Status BoltReader::walk_page(std::uint64_t id, int depth, Walk& walk) const {
  const std::string name = "page " + std::to_string(id);
  if (id < 2 || id >= pages_.size() / page_bytes_) return damaged("there is no " + name);
  const std::string_view rest = pages_.substr(id * page_bytes_);
  LittleEndianReader head(rest);
  const std::uint64_t own_id = head.u64();
  head.raw(4);
  const std::uint64_t bytes = (std::uint64_t{head.u32()} + 1) * page_bytes_;
  if (own_id != id || bytes > rest.size()) return damaged(name + " is damaged");
  if (bytes > walk.bytes_left || depth > kMaxDepth) return damaged(name + " is part of a cycle");
  walk.bytes_left -= bytes;
  scanned_bytes_ += bytes;
  return walk_elements(rest.substr(0, bytes), depth, walk);
}

Status BoltReader::walk_elements(std::string_view page, int depth, Walk& walk) const {
  LittleEndianReader in(page);
  const std::uint64_t id = in.u64();
  const std::uint16_t kind = in.u16(), count = in.u16();
  in.raw(4);
  const auto wrong = [id] { return damaged("page " + std::to_string(id) + " is damaged"); };
  if (!in.ok() || (kind != kLeafPage && (kind != kBranchPage || count == 0))) return wrong();
  for (std::size_t i = 0; i < count; ++i) {
    if (kind == kBranchPage) {
      in.raw(8);
      const std::uint64_t child = in.u64();
      Status status = in.ok() ? walk_page(child, depth + 1, walk) : wrong();
      if (!status.is_ok()) return status;
      continue;
    }
    in.raw(4);
    const std::uint64_t at = kPageHeadBytes + i * kElementBytes + in.u32();
    const std::uint64_t key_bytes = in.u32(), value_bytes = in.u32();
    if (!in.ok() || at + key_bytes + value_bytes > page.size()) return wrong();
    const std::string_view key = page.substr(at, key_bytes);
    if (walk.last_key && key <= *walk.last_key) return wrong();
    walk.last_key = key;
    if (Status status = walk.visit(key, page.substr(at + key_bytes, value_bytes)); !status.is_ok())
      return status;
  }
  return Status::ok();
}

// ---- Writing ----

Result<std::string> BoltWriter::write_page(const Rows& rows, Kind kind) {
  if (file_.size() == 0) {
    if (Status status = file_.append(std::string(2 * kWrittenPageBytes, '\0')); !status.is_ok())
      return status;
  }
  LittleEndianWriter elements;
  std::string data;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const auto& [key, value] = rows[i];
    const auto distance =
        static_cast<std::uint32_t>((rows.size() - i) * kElementBytes + data.size());
    const auto key_bytes = static_cast<std::uint32_t>(key.size());
    if (kind == Kind::kBranch) {
      elements.u32(distance).u32(key_bytes).raw(value);
      data += key;
    } else {
      elements.u32(kind == Kind::kBuckets).u32(distance).u32(key_bytes);
      elements.u32(static_cast<std::uint32_t>(value.size()));
      data += key + value;
    }
  }
  const std::uint64_t id = file_.size() / kWrittenPageBytes;
  const std::size_t more =
      (kPageHeadBytes + elements.view().size() + data.size() - 1) / kWrittenPageBytes;
  LittleEndianWriter head;
  head.u64(id).u16(kind == Kind::kBranch ? kBranchPage : kLeafPage);
  head.u16(static_cast<std::uint16_t>(rows.size())).u32(static_cast<std::uint32_t>(more));
  std::string page = head.raw(elements.view()).raw(data).take();
  page.resize((more + 1) * kWrittenPageBytes);
  if (Status status = file_.append(page); !status.is_ok()) return status;
  return LittleEndianWriter().u64(id).take();
}

Status BoltWriter::end_leaf() {
  auto id = write_page(leaf_, Kind::kLeaf);
  if (!id) return id.status();
  leaves_.emplace_back(leaf_.empty() ? "" : leaf_.front().first, std::move(id).value());
  leaf_.clear();
  leaf_bytes_ = 0;
  return Status::ok();
}

Status BoltWriter::add(std::string key, std::string value) {
  // With several pages for a leaf, little of its last one is wasted.
  constexpr std::size_t kLeafBytes = 4 * kWrittenPageBytes - kPageHeadBytes;
  const std::size_t bytes = kElementBytes + key.size() + value.size();
  if (leaf_.size() >= 2 && leaf_bytes_ + bytes > kLeafBytes) {
    if (Status status = end_leaf(); !status.is_ok()) return status;
  }
  leaf_bytes_ += bytes;
  leaf_.emplace_back(std::move(key), std::move(value));
  return Status::ok();
}

Status BoltWriter::end_bucket(const std::string& name) {
  constexpr std::size_t kChildren = 100;
  if (Status status = end_leaf(); !status.is_ok()) return status;
  Rows level = std::exchange(leaves_, {});
  while (level.size() > 1) {
    // Evenly, since bbolt allows no branch with one child.
    const std::size_t pages = (level.size() + kChildren - 1) / kChildren;
    const auto begin_of = [&](std::size_t page) {
      return level.begin() + static_cast<std::ptrdiff_t>(page * level.size() / pages);
    };
    Rows above;
    for (std::size_t i = 0; i < pages; ++i) {
      auto id = write_page({begin_of(i), begin_of(i + 1)}, Kind::kBranch);
      if (!id) return id.status();
      above.emplace_back(begin_of(i)->first, std::move(id).value());
    }
    level = std::move(above);
  }
  buckets_[name] = LittleEndianWriter().raw(level.front().second).u64(0).take();
  return Status::ok();
}

Status BoltWriter::finish() {
  constexpr std::uint64_t kNoFreeList = UINT64_MAX;
  const auto root = write_page({buckets_.begin(), buckets_.end()}, Kind::kBuckets);
  if (!root) return root.status();
  for (const std::uint64_t number : {0, 1}) {
    LittleEndianWriter meta, page;
    meta.u32(kBoltMagic).u32(kBoltVersion).u32(kWrittenPageBytes).u32(0).raw(root.value()).u64(0);
    meta.u64(kNoFreeList).u64(file_.size() / kWrittenPageBytes).u64(number);
    page.u64(number).u16(kMetaPage).u16(0).u32(0).raw(meta.view()).u64(fnv1a(meta.view()));
    if (Status status = file_.overwrite(number * kWrittenPageBytes, page.view()); !status.is_ok())
      return status;
  }
  const auto written = storage::File::open(file_.partial_path(), O_RDONLY);
  if (!written) return written.status();
  MappedFile mapped;
  mapped.size = file_.size();
  mapped.at = ::mmap(nullptr, mapped.size, PROT_READ, MAP_SHARED, written->descriptor(), 0);
  if (mapped.at == MAP_FAILED) return storage::file_error("map", file_.partial_path(), errno);
  const Status status = file_.append(sha256(mapped.bytes(), [](auto...) {}));
  return status.is_ok() ? file_.commit() : status;
}

}  // namespace server
