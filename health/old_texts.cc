#include "health/old_texts.h"

namespace health {

std::optional<Stage> stage_in_old_reason(std::string_view kind, std::string_view reason) {
  if (kind == "stalled") {
    if (reason.starts_with("no log write") || reason.starts_with("the disk")) return Stage::kDisk;
    if (reason.starts_with("no entry")) return Stage::kApply;
  }
  if (kind != "slow" && kind != "all-slow") return std::nullopt;
  if (reason.starts_with("its log syncs")) return Stage::kDisk;  // 0.1.0
  // The last word before the first colon.
  reason = reason.substr(0, reason.find(':'));
  return stage_of(reason.substr(reason.rfind(' ') + 1));
}

ConditionKey key_of_old_event(std::string_view peer, std::string_view text) {
  constexpr std::string_view kAnd = " and ";
  const std::size_t at = peer.find(kAnd);
  ConditionKey key;
  key.kind = text.substr(0, text.find(':'));
  key.member = peer.substr(0, at);
  if (at != std::string_view::npos) key.other = peer.substr(at + kAnd.size());
  return key;
}

}  // namespace health
