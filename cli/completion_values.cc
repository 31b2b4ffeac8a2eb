#include "cli/completion_values.h"

#include <cstdlib>

#include "base/clock.h"
#include "base/text.h"
#include "cli/command/ask_members.h"
#include "cli/command/blocking_client.h"
#include "cli/command/folders.h"
#include "cli/command/login.h"
#include "cli/command/scenarios.h"

namespace client::ctl {
namespace {

constexpr std::uint32_t kCompletionMs = 800;

/// One level of them, as `ls` has it.
std::vector<std::string> keys_to_offer(const std::string& typed, Global& global) {
  const std::uint64_t end_ms = base::boot_ms() + kCompletionMs;
  if (!global.user.empty()) {
    const char* password = std::getenv("HOLDFAST_PASSWORD");
    const bool is_told = global.password_file.empty() ? password != nullptr && *password != '\0'
                                                      : global.password_file != "-";
    if (!is_told || !log_in_user(global).is_ok()) return {};
  }
  const auto client = BlockingClient::open(global);
  if (!client.is_ok()) return {};
  std::vector<std::string> names;
  const auto add = [&](const kv::KeyValue& item) {
    const std::string folder(folder_of(item.key, typed.size()));
    names.push_back(folder == typed ? item.key : folder);
    return base::boot_ms() < end_ms ? base::Status() : base::Status(base::Code::kTimeout, "");
  };
  // With a part of the names, the shell would insert a beginning that only these share.
  const auto walked = walk_prefix(client.value()->reader(Consistency::kSerializable),
                                  {.prefix = typed, .keys_only = true, .skips_folders = true}, add);
  return walked.is_ok() ? names : std::vector<std::string>();
}

}  // namespace

std::vector<std::string> complete_values(Completions::Values kind, const std::string& typed,
                                         Global global) {
  using enum Completions::Values;
  global.client.timeout_ms = kCompletionMs;
  global.client.waits_for_leader = false;
  std::vector<std::string> names;
  if (kind == kKeys) names = keys_to_offer(typed, global);
  if (kind == kScenarios)
    for (const auto& [name, path] : shipped_scenarios()) names.push_back(name);
  if (kind == kNodes) names = {"leader", "follower", "healthy", "broken"};
  if (kind == kMembers || kind == kNodes) {
    net::Loop loop;
    const ClusterStatus cluster =
        combine(ask_members(loop, global.client.endpoints, kCompletionMs / 2));
    for (const MemberRow& row : cluster.members)
      if (row.belongs) names.push_back(row.name);
    for (const PeerStatus& peer : cluster.unasked) names.push_back(peer.name);
  }
  std::erase_if(names, [&](const std::string& name) {
    return name.empty() || !name.starts_with(typed) || base::printable(name) != name;
  });
  return names;
}

}  // namespace client::ctl
