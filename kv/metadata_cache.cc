#include "kv/metadata_cache.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <span>
#include <utility>

#include "base/hash.h"

namespace kv {
namespace {

constexpr std::size_t kHeadBytes = 2;  // the two sizes at the beginning of a record
constexpr std::size_t kLongestVarintBytes = 10;
constexpr std::size_t kLongestRecordBytes =
    kHeadBytes + MetadataCache::kLongestKeyBytes + 5 * kLongestVarintBytes;
static_assert(kLongestRecordBytes <= UINT8_MAX, "the size of a record must fit into one byte");

/// The table grows until it is so many times as large as its records. Some buckets get twice as
/// many keys as others (see bucket_of()), and those should not overflow either.
constexpr std::size_t kTimesTheRecords = 3;

/// Writes seven bits into each byte, the lowest first. The eighth bit says that more bytes follow.
void write_varint(std::uint64_t number, char*& to) {
  for (; number >= 0x80; number >>= 7) *to++ = static_cast<char>(number | 0x80);
  *to++ = static_cast<char>(number);
}

std::uint64_t read_varint(const char*& from) {
  std::uint64_t number = 0;
  for (int shift = 0;; shift += 7) {
    const auto byte = static_cast<std::uint8_t>(*from++);
    number |= std::uint64_t{byte & 0x7fu} << shift;
    if (byte < 0x80) return number;
  }
}

/// The record that begins `at` bytes into the bucket. Empty: the records end there.
std::string_view record_at(std::span<const char> bucket, std::size_t at) {
  if (at == bucket.size()) return {};
  return {&bucket[at], static_cast<std::uint8_t>(bucket[at])};
}

std::string_view key_in(std::string_view record) {
  return {record.data() + kHeadBytes, static_cast<std::uint8_t>(record[1])};
}

/// Empty: the bucket has no record of `key`.
std::string_view record_of(std::span<const char> bucket, std::string_view key) {
  std::size_t at = 0;
  std::string_view record = record_at(bucket, at);
  while (!record.empty() && key_in(record) != key) record = record_at(bucket, at += record.size());
  return record;
}

/// The size of as many of the newest records as fit into `room_bytes`.
std::size_t newest_bytes(std::span<const char> bucket, std::size_t room_bytes) {
  for (std::size_t at = 0;;) {
    const std::size_t size = record_at(bucket, at).size();
    if (size == 0 || at + size > room_bytes) return at;
    at += size;
  }
}

/// Returns the record, which lies in `buffer`.
std::string_view write_record(std::string_view key, const KeyMetadata& metadata,
                              std::array<char, kLongestRecordBytes>& buffer) {
  char* end = std::copy(key.begin(), key.end(), buffer.data() + kHeadBytes);
  write_varint(metadata.create_revision.value, end);
  write_varint(metadata.modify_revision.value - metadata.create_revision.value, end);
  write_varint(metadata.sub_index, end);
  write_varint(metadata.version, end);
  write_varint(metadata.lease.value, end);
  const auto size_bytes = static_cast<std::size_t>(end - buffer.data());
  buffer[0] = static_cast<char>(size_bytes);
  buffer[1] = static_cast<char>(key.size());
  return {buffer.data(), size_bytes};
}

KeyMetadata read_record(std::string_view record) {
  const char* from = record.data() + kHeadBytes + key_in(record).size();
  KeyMetadata metadata;
  metadata.create_revision = Revision(read_varint(from));
  metadata.modify_revision = Revision(metadata.create_revision.value + read_varint(from));
  metadata.sub_index = static_cast<std::uint32_t>(read_varint(from));
  metadata.version = read_varint(from);
  metadata.lease = LeaseId(read_varint(from));
  return metadata;
}

}  // namespace

std::optional<KeyMetadata> MetadataCache::find(std::string_view key) const {
  if (buckets_ == 0) return std::nullopt;
  const std::string_view record = record_of(bucket_of(key), key);
  if (record.empty()) return std::nullopt;
  return read_record(record);
}

void MetadataCache::put(std::string_view key, const KeyMetadata& metadata) {
  if (key.size() > kLongestKeyBytes) return;
  while (size_bytes() <= kTimesTheRecords * records_bytes_ &&
         size_bytes() + kBucketBytes <= most_bytes_) {
    add_bucket();
  }
  if (buckets_ == 0) return;
  Bucket& into = bucket_of(key);
  remove_from(into, key);
  std::array<char, kLongestRecordBytes> buffer;
  const std::string_view record = write_record(key, metadata, buffer);
  const std::size_t kept_bytes = newest_bytes(into, kBucketBytes - record.size());
  records_bytes_ += record.size() + kept_bytes - newest_bytes(into, kBucketBytes);
  char* const end = into.data() + record.size() + kept_bytes;
  std::copy_backward(into.data(), into.data() + kept_bytes, end);
  std::fill(end, into.data() + kBucketBytes, '\0');
  std::copy(record.begin(), record.end(), into.data());
}

void MetadataCache::remove(std::string_view key) {
  if (buckets_ > 0) remove_from(bucket_of(key), key);
}

void MetadataCache::remove_from(Bucket& bucket, std::string_view key) {
  const std::string_view record = record_of(bucket, key);
  if (record.empty()) return;
  records_bytes_ -= record.size();
  char* const begin = bucket.data() + (record.data() - bucket.data());
  char* const end = bucket.data() + kBucketBytes;
  std::fill(std::copy(begin + record.size(), end, begin), end, '\0');
}

/// This is linear hashing: the lowest bits of the hash name the bucket. If that bucket does not
/// exist yet, the highest of these bits is dropped. With 5 buckets, the hash 110 leads to 010.
MetadataCache::Bucket& MetadataCache::bucket_of(std::string_view key) const {
  const std::size_t numbers = std::bit_ceil(buckets_);
  const auto number = static_cast<std::size_t>(base::hash64(key) & (numbers - 1));
  return bucket(number < buckets_ ? number : number - numbers / 2);
}

/// The new bucket takes its records from a single old one. A table that doubled at once would hold
/// up all writes while it moves its records.
void MetadataCache::add_bucket() {
  if (buckets_ % kBucketsInChunk == 0) chunks_.push_back(std::make_unique<Chunk>());
  const std::size_t added = buckets_++;
  if (added == 0) return;
  const Bucket old = std::exchange(bucket(added - std::bit_floor(added)), {});
  std::size_t at = 0;
  for (auto record = record_at(old, at); !record.empty();
       record = record_at(old, at += record.size())) {
    Bucket& into = bucket_of(key_in(record));
    std::copy(record.begin(), record.end(), into.data() + newest_bytes(into, kBucketBytes));
  }
}

}  // namespace kv
