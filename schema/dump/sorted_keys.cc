#include "schema/dump/sorted_keys.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <sstream>
#include <tuple>
#include <utility>

#include "base/bytes.h"

namespace schema {
namespace {

/// Lease, line, and the sizes of key and value. These two follow.
constexpr std::size_t kHeadBytes = 4 * sizeof(std::uint64_t);

base::Status temporary_file_failed() {
  const std::string why = std::strerror(errno);
  return {base::Code::kInvalidArgument, "cannot sort the keys in " + temporary_folder() + ": " +
                                            why + "; set TMPDIR to a folder with space for them"};
}

/// Only this user can read it, and it goes with the process. Null after an error.
std::unique_ptr<std::iostream> open_nameless_file() {
  std::string path = temporary_folder() + "/holdfast-XXXXXX";
  const int descriptor = ::mkstemp(path.data());
  if (descriptor < 0) return nullptr;
  auto file = std::make_unique<std::fstream>(path, std::ios::in | std::ios::out | std::ios::binary);
  ::unlink(path.c_str());
  ::close(descriptor);
  return file;
}

std::string read_bytes(std::istream& from, std::size_t size) {
  std::string bytes(size, '\0');
  from.read(bytes.data(), static_cast<std::streamsize>(size));
  return bytes;
}

bool is_before(const DumpedKey& a, const DumpedKey& b) {
  return std::tie(a.key, a.line) < std::tie(b.key, b.line);
}

}  // namespace

std::string temporary_folder() {
  const char* named = std::getenv("TMPDIR");
  return named != nullptr && *named != '\0' ? named : "/tmp";
}

/// Keys in order. Of the next one, the value is read only when it is due.
struct SortedKeys::Run {
  std::unique_ptr<std::iostream> bytes;
  std::string last_key;
  std::uint64_t keys = 0, keys_left = 0;
  DumpedKey next;
  std::size_t next_value_bytes = 0;
};

SortedKeys::SortedKeys(std::size_t memory_bytes) : memory_bytes_(memory_bytes) {}
SortedKeys::~SortedKeys() = default;

base::Status SortedKeys::add(DumpedKey item) {
  unsorted_bytes_ += sizeof item + item.key.capacity() + item.value.capacity();
  unsorted_.push_back(std::move(item));
  return unsorted_bytes_ < memory_bytes_ ? base::Status() : spill(false);
}

base::Status SortedKeys::spill(bool is_last) {
  if (unsorted_.empty()) return {};
  std::ranges::sort(unsorted_, is_before);
  // Input that is sorted already makes one run.
  if (runs_.empty() || unsorted_.front().key <= runs_.back()->last_key) {
    auto bytes = is_last ? std::make_unique<std::stringstream>() : open_nameless_file();
    if (bytes == nullptr) return temporary_file_failed();
    runs_.emplace_back(std::make_unique<Run>())->bytes = std::move(bytes);
  }
  Run& run = *runs_.back();
  run.last_key = unsorted_.back().key;
  run.keys += unsorted_.size();
  for (const DumpedKey& item : std::exchange(unsorted_, {})) {
    base::LittleEndianWriter head;
    head.u64(item.lease.value).u64(item.line).u64(item.key.size()).u64(item.value.size());
    *run.bytes << head.view() << item.key << item.value;
  }
  unsorted_bytes_ = 0;
  return run.bytes->flush() ? base::Status() : temporary_file_failed();
}

base::Status SortedKeys::rewind() {
  base::Status status = spill(true);
  heap_.clear();
  for (const auto& run : runs_) {
    run->bytes->seekg(0);
    run->keys_left = run->keys;
    if (status.is_ok()) status = advance(*run);
  }
  return status;
}

base::Result<std::optional<DumpedKey>> SortedKeys::next() {
  if (heap_.empty()) return std::optional<DumpedKey>();
  std::ranges::pop_heap(heap_, is_later);
  Run& run = *heap_.back();
  heap_.pop_back();
  DumpedKey item = std::move(run.next);
  item.value = read_bytes(*run.bytes, run.next_value_bytes);
  if (base::Status status = advance(run); !status.is_ok()) return status;
  return std::optional(std::move(item));
}

base::Status SortedKeys::advance(Run& run) {
  if (run.keys_left > 0) {
    --run.keys_left;
    const std::string bytes = read_bytes(*run.bytes, kHeadBytes);
    base::LittleEndianReader head(bytes);
    run.next.lease = base::LeaseId(head.u64());
    run.next.line = head.u64();
    run.next.key = read_bytes(*run.bytes, head.u64());
    run.next_value_bytes = head.u64();
    heap_.push_back(&run);
    std::ranges::push_heap(heap_, is_later);
  }
  return *run.bytes ? base::Status() : temporary_file_failed();
}

bool SortedKeys::is_later(const Run* a, const Run* b) {
  return is_before(b->next, a->next);
}

}  // namespace schema
