#include "server/threads/directory_probe.h"

#include <string>

#include "base/clock.h"
#include "base/wire_names.h"

namespace server {

DirectoryProbe::DirectoryProbe(storage::DataDirectory& directory, Shared& shared)
    : directory_(directory), shared_(shared) {
  if (shared.member_directory != shared.config.data_dir + "/member") return;
  shared.lines.write(
      LogLevel::kWarn, "cannot use /proc/self/fd",
      {{"effect", "this member would damage a volume that is mounted over its data directory"},
       {"advice", "mount /proc"}});
}

base::Status DirectoryProbe::run_if_due() {
  constexpr std::uint64_t kEveryMs = 500;
  if (base::boot_ms() < next_ms_) return base::Status::ok();
  const base::Result<bool> repaired = directory_.probe();
  next_ms_ = base::boot_ms() + kEveryMs;
  if (!repaired || !repaired.value()) return repaired.status();
  const std::string reason = "another program deleted or truncated a *.log file in " +
                             shared_.config.data_dir +
                             "/member/log, which is the Raft log. Nothing is lost. Keep jobs that "
                             "clean up logs out of the data directory";
  shared_.lines.write(LogLevel::kWarn, "the Raft log goes on in a new file", {{"reason", reason}});
  shared_.journal.add({base::wall_ms(), base::event::kLogFileLost, 0, "", reason});
  return base::Status::ok();
}

}  // namespace server
