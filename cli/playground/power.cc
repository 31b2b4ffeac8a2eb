#include "cli/playground/power.h"

#include <sstream>

#include "cli/command/bad_argument.h"
#include "lab/act.h"

namespace client::ctl::playground {

base::Result<std::string> Power::carry_out(const std::string& line) {
  std::istringstream words(line.substr(sizeof kPowerWord - 1));
  std::string action, name;
  std::uint64_t incarnation = 0, revision = 0;
  if (!(words >> action >> name >> incarnation >> revision))
    return bad("write power ACTION NODE INCARNATION REVISION");
  const auto node = lab::resolve_node(name, cluster_.names(), "");
  if (!node.is_ok()) return node.status();
  const std::size_t i = node.value();
  const bool runs = cluster_.runs(i);
  const lab::ProcessId process = cluster_.node(i).process;
  if (action == "on") {
    if (!runs) return bad(name + " does not run; `restart` starts it");
    lives_[i] = {incarnation, process};
    return name + " is on, as incarnation " + std::to_string(incarnation);
  }
  const auto life = lives_.find(i);
  if (life == lives_.end()) return bad(name + " has never said that it is on");
  if (action == "off") return turn_off(i, life->second, incarnation, revision);
  if (action != "is-off") return bad("\"" + action + "\" is not on, off or is-off");
  if (!runs || process != life->second.process || incarnation != life->second.incarnation)
    return "incarnation " + std::to_string(incarnation) + " of " + name + " has ended";
  return base::Status(base::Code::kUnavailable, name + " runs");
}

base::Result<std::string> Power::turn_off(std::size_t i, const Life& life,
                                          std::uint64_t incarnation, std::uint64_t revision) {
  const std::string& name = cluster_.name(i);
  const auto outdated = [&](const std::string& why) {
    return base::Status(base::Code::kFenced,
                        "intent " + std::to_string(revision) + " is outdated: " + name + " " + why);
  };
  if (incarnation != life.incarnation)
    return outdated("has come back as incarnation " + std::to_string(life.incarnation));
  if (!cluster_.runs(i)) return name + " was off";
  if (cluster_.node(i).process != life.process) return outdated("was started again since");
  const auto killed = troubles_.carry_out(lab::parse_order("kill " + name).value());
  return killed.is_ok() ? base::Result<std::string>(name + " is off") : killed.status();
}

}  // namespace client::ctl::playground
