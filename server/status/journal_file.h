// Keeps the journal on the disk, so that `holdfast why` also knows what happened before a restart.
// The file is DIR/member/journal. Each line is one event in JSON, after a checksum.
//
// Nobody depends on this file. If it cannot be written, the member goes on. It is not synced,
// because that would delay the syncs of the log. So after a power cut, the last half minute may be
// missing. Disk thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>
#include "base/status.h"
#include "server/process/log_sink.h"
#include "server/status/journal.h"
#include "storage/volume/files.h"

namespace server {

/// As the file and /health have it.
nlohmann::ordered_json json_of(const JournalEvent& event);

/// Invariant: the file is never larger than kMostBytes. The journal holds at most 1,024 events, so
/// it fits when the file is written anew.
class JournalFile {
 public:
  static constexpr std::uint64_t kMostBytes = 2 << 20;
  static constexpr std::size_t kMostDetailBytes = 500;

  /// `journal` and `lines` outlive this object.
  JournalFile(std::string path, Journal& journal, LogSink& lines)
      : path_(std::move(path)), journal_(journal), lines_(lines) {}

  /// Gives the journal what the file holds, and writes the file anew without what is damaged or
  /// old. Call it before the threads start.
  void open();
  /// Writes what the journal has taken since the last call. Does nothing if that is nothing.
  void save();

 private:
  base::Status append(const std::string& text);
  base::Status rewrite();
  void complain(const base::Status& status);

  const std::string path_;
  Journal& journal_;
  LogSink& lines_;
  storage::File file_;
  std::uint64_t size_bytes_ = 0;
  bool failed_ = false;  // the last write has failed
};

/// The lines of these events.
std::string encode_journal(const std::vector<JournalEvent>& events);
/// The events in these lines. Lines that are damaged or cut short are left out.
std::vector<JournalEvent> decode_journal(const std::string& text);

}  // namespace server
