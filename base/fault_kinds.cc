#include "base/fault_kinds.h"

#include <charconv>
#include <optional>

#include "base/duration.h"
#include "base/excerpt.h"
#include "base/size.h"

namespace base {
namespace {

using enum FaultStrength::Unit;

constexpr FaultStrength kDelay = {kMilliseconds, "delay", 1, 100, 60'000};
constexpr FaultStrength kSkew = {kMilliseconds, "by", 1, 5000, 366ULL * 24 * 3'600'000};

constexpr FaultKind kFaultKinds[] = {
    {"hang-log-sync", "syncs of the log do not return"},
    {"slow-log-sync", "each sync of the log takes longer", kDelay},
    {"fail-log-sync", "syncs of the log fail with EIO"},
    {"fail-log-write", "writes to the log fail with EIO"},
    {"lose-log-unsynced", "a kill loses what the log has not synced"},
    {"tear-log-sync", "the next sync of the log ends the process half-way"},
    {"hang-state-sync", "syncs of the state do not return"},
    {"slow-state-sync", "each sync of the state takes longer", kDelay},
    {"fail-state-sync", "syncs of the state fail with EIO"},
    {"fail-state-write", "writes to the state fail with EIO"},
    {"lose-state-unsynced", "a kill loses what the state has not synced"},
    {"tear-state-sync", "the next sync of the state ends the process half-way"},
    {"hang-volume", "no call to the data directory returns"},
    {"slow-volume", "each call to the data directory takes longer", kDelay},
    {"cut-link", "nothing passes, and nobody is told", {}, true},
    {"reset-link", "connections break", {}, true},
    {"slow-link", "what is sent takes so long, and up to half as much more", kDelay, true},
    {"lossy-link",
     "packets are lost: TCP stalls and sends again",
     {kPercent, "loss", 1, 30, 99},
     true},
    {"narrow-link",
     "so many bytes pass in a second",
     {kBytesPerSecond, "rate", 100, 100'000, 1'000'000'000},
     true},
    {"drop-large", "packets above 1400 bytes are lost", {}, true},
    {"corrupt-link", "a bit flips now and then", {}, true},
    {"stall-loop", "the loop thread stands still"},
    {"stall-log", "the log thread stands still"},
    {"stall-apply", "the apply thread stands still"},
    {"slow-apply", "each piece of apply's work takes longer", kDelay},
    {"block-log-lines", "nobody reads the log lines"},
    {"clock-ahead", "the wall clock is ahead", kSkew},
    {"clock-behind", "the wall clock is behind", kSkew},
    {"clock-fast", "the wall clock gains", {kPercent, "drift", 1, 10, 1000}},
    {"fail-handshakes",
     "TLS handshakes at its ports fail now and then",
     {kPercent, "share", 1, 50, 100}},
    {"fail-dns", "no name is found"},
    {"slow-dns", "the name server answers later", {kMilliseconds, "delay", 1, 1000, 60'000}},
    {"hang-dns", "the name server does not answer"},
    {"fill-disk", "the disk has only so much space", {kBytes, "free", 0, 0, 1'000'000'000'000}},
};

Status bad_fault(const std::string& why) {
  return {Code::kInvalidArgument, why};
}

std::optional<std::uint64_t> parse_strength(FaultStrength::Unit unit, const std::string& text) {
  if (unit == kMilliseconds) {
    const auto ms = parse_age_ms(text);
    return ms.is_ok() ? std::optional<std::uint64_t>(ms.value()) : std::nullopt;
  }
  std::string_view rest = text;
  if (unit == kPercent) {
    std::uint64_t number = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    rest.remove_prefix(static_cast<std::size_t>(end - text.data()));
    return error == std::errc() && rest == "%" ? std::optional(number) : std::nullopt;
  }
  if (unit == kBytesPerSecond && rest.ends_with("/s")) rest.remove_suffix(2);
  // In a rate, Mb/s are bits.
  if (unit == kBytesPerSecond && rest.ends_with('b')) return std::nullopt;
  const auto bytes = parse_size(rest);
  return bytes.is_ok() ? std::optional(bytes.value()) : std::nullopt;
}

Status take_parameter(const FaultParameter& parameter, const std::vector<FaultPeer>& peers,
                      ParsedFault& fault) {
  const auto& [key, text] = parameter;
  const FaultKind& kind = *fault.kind;
  const FaultStrength& strength = kind.strength;
  if (strength.unit != kNone && key == strength.parameter) {
    const auto value = parse_strength(strength.unit, text);
    if (!value || *value < strength.low || *value > strength.high) {
      return bad_fault(key + "=" + excerpt(text) +
                       (value ? " is not" : " is not understood: write a number and its unit,") +
                       " within " + strength.text(strength.low) + " and " +
                       strength.text(strength.high));
    }
    fault.strength = *value;
    return Status::ok();
  }
  if (kind.is_of_links && key == "peer") {
    const std::size_t before = fault.peers.size();
    std::string all;
    for (std::size_t i = 0; i < peers.size(); ++i) {
      if ((text == "all" && peers[i].is_member) || text == peers[i].name) fault.peers.push_back(i);
      all += " " + peers[i].name;
    }
    if (fault.peers.size() > before) return Status::ok();
    return bad_fault("no peer is named '" + excerpt(text) + "'; there are all" + all);
  }
  if (kind.is_of_links && key == "direction") {
    fault.out = text == "out" || text == "both";
    fault.in = text == "in" || text == "both";
    if (fault.out || fault.in) return Status::ok();
    return bad_fault("direction=" + excerpt(text) + " is not out, in or both");
  }
  std::string has = kind.is_of_links ? " peer direction" : "";
  if (strength.unit != kNone) has += " " + std::string(strength.parameter);
  return bad_fault(std::string(kind.name) + " has no parameter '" + excerpt(key) + "'" +
                   (has.empty() ? "" : "; it has" + has));
}

}  // namespace

std::string FaultStrength::text(std::uint64_t value) const {
  if (unit == kNone) return "";
  constexpr const char* kSuffixes[] = {"", "ms", "%", "B/s", "B"};
  return std::string(parameter) + "=" + std::to_string(value) +
         kSuffixes[static_cast<std::size_t>(unit)];
}

std::span<const FaultKind> fault_kinds() {
  return kFaultKinds;
}

Result<const FaultKind*> find_fault_kind(std::string_view name) {
  std::string all;
  for (const FaultKind& kind : kFaultKinds) {
    if (kind.name == name) return &kind;
    all += " " + std::string(kind.name);
  }
  return bad_fault("no fault is named '" + excerpt(name) + "'; there are" + all);
}

Result<ParsedFault> parse_fault(std::string_view name,
                                const std::vector<FaultParameter>& parameters,
                                const std::vector<FaultPeer>& peers) {
  const auto kind = find_fault_kind(name);
  if (!kind.is_ok()) return kind.status();
  ParsedFault fault{kind.value(), kind.value()->strength.usual};
  for (const FaultParameter& each : parameters)
    if (Status status = take_parameter(each, peers, fault); !status.is_ok()) return status;
  if (fault.kind->is_of_links && fault.peers.empty())
    return bad_fault(std::string(name) + " needs peer=NAME, peer=all (members) or peer=clients");
  return fault;
}

}  // namespace base
