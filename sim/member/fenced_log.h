// The log as a simulated replica sees it. Each write is first shown to the generation fence, which
// decides which messages the member may hear, and then passed on. The server's loop thread does the
// same. Part of a Node (node.h). Runs on the thread of the simulation.
#pragma once

#include <string>
#include <utility>

#include "server/detector/write_meter.h"
#include "server/replica/generation_fence.h"
#include "server/replica/ports.h"

namespace sim {

class FencedLog final : public server::LogPort {
 public:
  FencedLog(server::LogPort& log, server::GenerationFence& fence) : log_(log), fence_(fence) {}

  /// From now on each write is also shown to the meter.
  void measure(server::WriteMeter& meter) { meter_ = &meter; }

  void append(raft::PersistRequest request) override {
    fence_.observe(request);
    if (meter_ != nullptr) meter_->logging(request);
    log_.append(std::move(request));
  }
  void load(raft::LoadRequest request) override { log_.load(std::move(request)); }
  void cut(const raft::EntryId& through) override { log_.cut(through); }
  void quarantine(std::string reason) override { log_.quarantine(std::move(reason)); }
  void reopen(raft::Reopening reopening) override { log_.reopen(std::move(reopening)); }
  std::uint64_t size_bytes() const override { return log_.size_bytes(); }

 private:
  server::LogPort& log_;
  server::GenerationFence& fence_;
  server::WriteMeter* meter_ = nullptr;
};

}  // namespace sim
