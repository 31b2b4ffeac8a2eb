// What a pipeline is told when its member starts. Plain data.
#pragma once

#include <cstdint>
#include <string>

#include "kv/types.h"
#include "server/pipeline/admission.h"
#include "server/replica/replay_point.h"

namespace server {

struct PipelineOptions {
  // As in Config.
  base::MemberId self;
  std::string cluster_token;
  std::uint32_t election_ms = 300;
  std::uint32_t time_scale = 1;

  std::uint32_t managed_timeout_ms = 7000;
  kv::Limits limits;
  AdmissionLimits admission;
  bool turns = true;  // false: calls that may take long do not take turns
  ReplayPoint recovered_rights;
  /// At the start, the log did not hold all that the cluster had when this member got its place.
  bool began_empty = false;
  bool has_ack_flag = false;  // at the start (ack_flag.h)
  /// For so long after the last write the flag stays.
  std::uint64_t ack_flag_ms = 10'000;
};

}  // namespace server
