#include "cli/locks/fence_record.h"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <string_view>

namespace client::ctl {
namespace {

struct StateName {
  FenceState state;
  std::string_view name;  // these names are in the store, so they never change
};
constexpr std::array kStateNames = {
    StateName{FenceState::kUses, "uses"}, StateName{FenceState::kIntent, "intent"},
    StateName{FenceState::kFailed, "failed"}, StateName{FenceState::kOff, "off"},
    StateName{FenceState::kStopped, "stopped"}};

}  // namespace

std::string to_json(const FenceRecord& record) {
  const auto* known = std::find_if(kStateNames.begin(), kStateNames.end(),
                                   [&](const auto& each) { return each.state == record.state; });
  const nlohmann::ordered_json json = {{"state", known->name},
                                       {"machine", record.machine},
                                       {"incarnation", record.incarnation},
                                       {"by", record.by}};
  return json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

base::Result<FenceRecord> fence_record_of(const std::string& text) {
  const base::Status wrong(base::Code::kCorrupt, "\"" + text.substr(0, 80) + "\"");
  const auto json = nlohmann::json::parse(text, nullptr, false);
  if (!json.is_object()) return wrong;
  const auto string_at = [&](const char* name) {
    const auto at = json.find(name);
    return at != json.end() && at->is_string() ? at->get<std::string>() : std::string();
  };
  const auto incarnation = json.find("incarnation");
  const std::string state = string_at("state");
  const auto* known = std::find_if(kStateNames.begin(), kStateNames.end(),
                                   [&](const auto& each) { return each.name == state; });
  FenceRecord record;
  record.machine = string_at("machine");
  record.by = string_at("by");
  if (known == kStateNames.end() || record.machine.empty() || incarnation == json.end() ||
      !incarnation->is_number_unsigned())
    return wrong;
  record.state = known->state;
  record.incarnation = incarnation->get<std::uint64_t>();
  return record;
}

}  // namespace client::ctl
