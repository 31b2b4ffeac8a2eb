// Writes keys as JSON lines, for `holdfast export`. docs/client.md has the format. One thread.
#pragma once

#include <cstdint>
#include <cstdio>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/status.h"
#include "schema/dump/progress_lines.h"

namespace schema {

/// The first line of an export has this field, and its last line the other.
inline constexpr char kDumpFormatField[] = "holdfast_export";
inline constexpr char kDumpCountField[] = "exported_keys";
inline constexpr std::uint64_t kDumpFormat = 1;

/// What it writes is safe for a terminal. Errors: kInvalidArgument, if `to` cannot be written.
class DumpWriter {
 public:
  /// `notes` gets the progress and a summary, unless it is null.
  DumpWriter(std::FILE* to, base::Revision revision, std::FILE* notes);

  /// `ttl_ms`: with which the lease was granted; 0: it has expired or was revoked.
  base::Status add(std::string_view key, std::string_view value, base::LeaseId lease,
                   std::uint64_t ttl_ms);
  /// Writes the last line. Without it, a reader knows that the export is not whole.
  base::Status finish();

 private:
  base::Status flush();

  std::FILE* to_;
  std::FILE* notes_;
  const base::Revision revision_;
  ProgressLines progress_{notes_};
  std::string unwritten_;
  std::uint64_t keys_ = 0;
};

}  // namespace schema
