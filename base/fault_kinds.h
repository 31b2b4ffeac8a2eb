// The faults that a member can inject into itself, and the parser of their parameters. Members
// (server/process/fault_plane.h) and the simulator (sim/scenarios/steps.h) share them. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"

namespace base {

/// A parameter as the user wrote it: "delay" and "100ms".
using FaultParameter = std::pair<std::string, std::string>;

struct FaultStrength {
  enum class Unit : std::uint8_t { kNone, kMilliseconds, kPercent, kBytesPerSecond, kBytes };
  Unit unit = Unit::kNone;  // kNone: the fault is only on or off
  std::string_view parameter = {};
  std::uint64_t low = 0, usual = 0, high = 0;  // the bounds, and the default between them

  /// "delay=100ms"; empty without a unit.
  std::string text(std::uint64_t value) const;
};

struct FaultKind {
  std::string_view name;
  std::string_view what;
  FaultStrength strength = {};
  bool is_of_links = false;
};
std::span<const FaultKind> fault_kinds();
/// Errors: kInvalidArgument, naming all kinds.
Result<const FaultKind*> find_fault_kind(std::string_view name);

struct FaultPeer {
  std::string name;
  bool is_member = true;  // false: it stands for the clients
};

struct ParsedFault {
  const FaultKind* kind = nullptr;
  std::uint64_t strength = 0;
  std::vector<std::size_t> peers = {};  // indices into those that parse_fault() was given
  bool out = true, in = true;
};
/// A fault of links needs peer=NAME, or peer=all for all members. It affects both directions unless
/// direction=out or direction=in is given. Errors: kInvalidArgument, naming what is wrong and what
/// is allowed.
Result<ParsedFault> parse_fault(std::string_view name,
                                const std::vector<FaultParameter>& parameters,
                                const std::vector<FaultPeer>& peers);

}  // namespace base
