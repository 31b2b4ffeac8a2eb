#include "storage/log/evidence.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>
#include <vector>

#include "storage/log/wal_scan.h"
#include "storage/volume/files.h"
#include "storage/volume/volume_gate.h"

namespace storage {
namespace {

namespace fs = std::filesystem;
using base::Status;

Status error_of(std::string_view what, const fs::path& path, const std::error_code& error) {
  return file_error(what, path.string(), error.value());
}

/// The paths of RocksDB's write-ahead files in `directory`; none if it does not exist.
template <class Iterator>
base::Result<std::vector<fs::path>> write_ahead_logs(const std::string& directory) {
  std::vector<fs::path> files;
  std::error_code error;
  for (Iterator file(directory, error), end; !error && file != end; file.increment(error)) {
    if (file->path().extension() == ".log") files.push_back(file->path());
  }
  if (error && error != std::errc::no_such_file_or_directory) {
    return error_of("list", directory, error);
  }
  return files;
}

/// The highest claim in the write-ahead files below `directory`. A file that cannot be read proves
/// nothing. If it still belongs to the log, the log cannot be opened either, which is a loss.
base::Result<std::optional<Claim>> highest_claim_in(const std::string& directory) {
  auto files = write_ahead_logs<fs::recursive_directory_iterator>(directory);
  if (!files) return files.status();
  std::optional<Claim> highest;
  for (const fs::path& file : files.value()) {
    const auto bytes = read_file(file);
    if (!bytes.is_ok()) continue;
    const auto claim = highest_claim_in_wal(bytes.value().value_or(""));
    if (claim && (!highest || highest->ordinal < claim->ordinal)) highest = claim;
  }
  return highest;
}

/// The number of the opening that has collected a folder; 0 if the name is none.
std::uint64_t epoch_of(const fs::path& folder) {
  return std::strtoull(folder.filename().c_str(), nullptr, 10);
}

std::string quarantine_path(const std::string& member_directory) {
  return member_directory + "/QUARANTINE";
}

}  // namespace

EvidenceFolder::EvidenceFolder(std::string member_directory, std::uint64_t epoch)
    : kept_(std::move(member_directory) + "/evidence"),
      undecided_(kept_ + ".undecided"),
      folder_(undecided_ + "/" + std::to_string(epoch)) {}

Status EvidenceFolder::make_folder() {
  if (Status status = make_directory(undecided_); !status.is_ok()) return status;
  return make_directory(folder_);
}

/// If the member fails at each start, each leaves a folder with files that RocksDB would have
/// deleted. Only two of them matter: the oldest shows the log as it was, and the one with the
/// highest claim proves the loss.
Status EvidenceFolder::forget_repetitions() {
  std::vector<fs::path> folders;
  std::error_code error;
  for (fs::directory_iterator at(undecided_, error), end; !error && at != end;
       at.increment(error)) {
    if (epoch_of(at->path()) != 0) folders.push_back(at->path());
  }
  if (error) return error_of("list", undecided_, error);
  std::sort(folders.begin(), folders.end(), [](const fs::path& one, const fs::path& other) {
    return epoch_of(one) < epoch_of(other);
  });
  std::size_t best = 0;
  std::optional<Claim> highest;
  for (std::size_t i = 0; i < folders.size(); ++i) {
    auto claim = highest_claim_in(folders[i]);
    if (!claim) return claim.status();
    if (!claim.value() || (highest && claim.value()->ordinal <= highest->ordinal)) continue;
    highest = claim.value();
    best = i;
  }
  for (std::size_t i = 1; i < folders.size(); ++i) {
    if (i == best) continue;
    if (Status status = remove_directory(folders[i]); !status.is_ok()) return status;
  }
  return Status::ok();
}

Status EvidenceFolder::collect(const std::string& log_directory) {
  if (Status status = make_directory(undecided_); !status.is_ok()) return status;
  if (Status status = forget_repetitions(); !status.is_ok()) return status;
  if (Status status = make_folder(); !status.is_ok()) return status;
  auto files = write_ahead_logs<fs::directory_iterator>(log_directory);
  if (!files) return files.status();
  for (const fs::path& file : files.value()) {
    const fs::path link = fs::path(folder_) / file.filename();
    std::error_code error;
    fs::create_hard_link(file, link, error);
    // Some file systems have no hard links.
    if (error) fs::copy_file(file, link, fs::copy_options::overwrite_existing, error);
    if (error) return error_of("keep a copy of", file, error);
  }
  return sync_directory(folder_);
}

base::Result<std::optional<Claim>> EvidenceFolder::highest_claim() const {
  return highest_claim_in(undecided_);
}

Status EvidenceFolder::keep_copy(const std::string& path) {
  if (Status status = make_folder(); !status.is_ok()) return status;
  auto bytes = read_file(path);
  if (!bytes) return bytes.status();
  if (!bytes.value()) return Status::ok();
  return replace_file(folder_ + "/" + fs::path(path).filename().string(), *bytes.value());
}

base::Result<std::string> EvidenceFolder::place_for_replacement() {
  if (Status status = make_folder(); !status.is_ok()) return status;
  std::string place = folder_ + "/replaced";
  if (Status status = remove_directory(place); !status.is_ok()) return status;
  return place;
}

Status EvidenceFolder::replace(const std::string& path, const std::string& replacement) {
  // Only what exists can be swapped, and the damaged directory may be missing.
  if (Status status = make_directory(path); !status.is_ok()) return status;
  Status status = exchange_directories(path, replacement);
  return status.is_ok() ? sync_directory(folder_) : status;
}

Status EvidenceFolder::keep(const std::string& reason) {
  std::error_code error;
  if (!on_volume(undecided_, Io::kMetadata, [&] { return fs::exists(undecided_, error); })) {
    return error ? error_of("look for", undecided_, error) : Status::ok();
  }
  Status status = replace_file(undecided_ + "/REASON", reason + "\n");
  if (status.is_ok()) status = remove_directory(kept_);
  if (!status.is_ok()) return status;
  on_volume(kept_, Io::kMetadata, [&] { return fs::rename(undecided_, kept_, error); });
  if (error) return error_of("rename", undecided_, error);
  return sync_directory(fs::path(kept_).parent_path());
}

Status EvidenceFolder::discard() {
  return remove_directory(undecided_);
}

base::Result<std::optional<std::string>> read_quarantine(const std::string& member_directory) {
  auto reason = read_file(quarantine_path(member_directory));
  if (!reason || !reason.value()) return reason;
  std::string& text = *reason.value();
  while (!text.empty() && text.back() == '\n') text.pop_back();
  if (text.empty()) text = "the file QUARANTINE is there, but gives no reason";
  return reason;
}

Status remove_quarantine(const std::string& member_directory) {
  const std::string path = quarantine_path(member_directory);
  if (Status status = remove_file(path); !status.is_ok()) return status;
  return sync_directory(member_directory);
}

Status write_quarantine(const std::string& member_directory, const std::string& reason) {
  auto earlier = read_quarantine(member_directory);
  if (!earlier) return earlier.status();
  if (earlier.value()) return Status::ok();
  return replace_file(quarantine_path(member_directory), reason + "\n");
}

}  // namespace storage
