// Writes what watches are told into the history, as check/watches.h reads it. Loop thread.
#pragma once

#include <cstdint>
#include <string>

#include "jepsen/api.h"
#include "jepsen/recorder.h"
#include "jepsen/workload.h"

namespace jepsen {

/// What the run knows of the store's revisions. Zero: there is none yet.
struct Revisions {
  std::uint64_t first = 0;          // the feed begins here
  std::uint64_t fed = 0;            // the feed has told of all revisions up to this one
  std::uint64_t newest_delete = 0;  // of those
  std::uint64_t compacted = 0;      // by the run's own newest compaction
};

class WatchLog {
 public:
  /// `node`: the member at which the watch stays; empty: it may move.
  WatchLog(Recorder& recorder, const Workload& workload, std::string name, std::string node)
      : recorder_(recorder), workload_(workload), name_(std::move(name)), node_(std::move(node)) {}

  const std::string& name() const { return name_; }
  void began(std::uint64_t from) const;
  void told(const client::WatchBatch& batch) const;
  /// The watch need not reach the end of the run.
  void ended() const;

 private:
  Recorder& recorder_;
  const Workload& workload_;
  const std::string name_, node_;
};

}  // namespace jepsen
