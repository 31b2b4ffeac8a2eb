#include "cli/history/undo_file.h"

#include <kj/encoding.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/bytes.h"
#include "base/hash.h"
#include "cli/command/bad_argument.h"

namespace client::ctl {
namespace {

/// The value in the next line of an export. Empty if there is none.
std::string next_exported_value(std::FILE* file) {
  std::string line;
  for (int byte = 0; (byte = ::getc_unlocked(file)) != EOF && byte != '\n';)
    line += static_cast<char>(byte);
  auto object = nlohmann::json::parse(line, nullptr, false);
  if (!object.is_object()) return "";
  if (object["value"].is_string()) return object["value"];
  if (!object["value_base64"].is_string()) return "";
  const std::string text = object["value_base64"];
  const auto bytes = kj::decodeBase64(kj::arrayPtr(text.data(), text.size()));
  return {bytes.begin(), bytes.end()};
}

}  // namespace

base::Status UndoFile::open() {
  const std::string suffix = ".jsonl";
  std::string path = schema::temporary_folder() + "/holdfast-undo-XXXXXX" + suffix;
  const int descriptor = ::mkstemps(path.data(), static_cast<int>(suffix.size()));
  if (descriptor < 0) return bad(std::strerror(errno));
  path_ = std::move(path);
  file_ = ::fdopen(descriptor, "w+");
  if (file_ == nullptr) return bad(std::strerror(errno));
  // A member may have its data on the same volume.
  struct statvfs volume = {};
  const bool is_known = ::fstatvfs(descriptor, &volume) == 0 && volume.f_blocks != 0;
  max_bytes_ = is_known ? volume.f_bavail * volume.f_frsize / 2 : UINT64_MAX;
  writer_.emplace(file_, to_, nullptr);
  return {};
}

base::Status UndoFile::write(const UndoChange& change) {
  base::LittleEndianWriter row;
  row.u8(static_cast<std::uint8_t>(change.fate))
      .u64(change.modified.value)
      .u64(change.bytes)
      .u64(base::hash64(change.value));
  base::Status status = index_.add({.key = change.key, .value = row.take()});
  if (change.fate == UndoFate::kDelete) return status;
  if (status.is_ok() && file_ == nullptr) status = open();
  if (status.is_ok()) status = writer_->add(change.key, change.value, {}, 0);
  if (status.is_ok() && std::cmp_greater(std::ftell(file_), max_bytes_))
    return bad("they would take more than half of the free space");
  return status;
}

void UndoFile::add(const UndoChange& change) {
  if (status_.is_ok()) status_ = write(change);
  if (!status_.is_ok()) discard();
}

base::Status UndoFile::finish() {
  if (status_.is_ok()) status_ = index_.rewind();
  if (status_.is_ok() && writer_) status_ = writer_->finish();
  if (status_.is_ok() && writer_ && ::fsync(::fileno(file_)) != 0)
    status_ = bad(std::strerror(errno));
  if (status_.is_ok()) return {};
  discard();
  return bad("the old values cannot be saved in " + schema::temporary_folder() + ": " +
             status_.detail());
}

base::Status UndoFile::read(std::uint64_t skipped,
                            const std::function<base::Status(UndoChange)>& visit) {
  if (file_ != nullptr && std::fseek(file_, 0, SEEK_SET) == 0)
    next_exported_value(file_);  // the header
  base::Status status = index_.rewind();
  for (std::uint64_t i = 0; status.is_ok(); ++i) {
    auto next = index_.next();
    if (!next || !next.value()) return next.status();
    base::LittleEndianReader row(next.value()->value);
    UndoChange change{static_cast<UndoFate>(row.u8()), next.value()->key, "",
                      base::Revision(row.u64()), row.u64()};
    if (change.fate != UndoFate::kDelete) change.value = next_exported_value(file_);
    if (row.u64() != base::hash64(change.value))
      return bad(path_ + " was changed, or cannot be read");
    if (i >= skipped) status = visit(std::move(change));
  }
  return status;
}

std::string UndoFile::keep() {
  return std::exchange(path_, {});
}

void UndoFile::discard() {
  writer_.reset();
  if (file_ != nullptr) (void)std::fclose(std::exchange(file_, nullptr));
  if (!path_.empty()) ::unlink(path_.c_str());
  path_.clear();
}

}  // namespace client::ctl
