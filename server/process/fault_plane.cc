#include "server/process/fault_plane.h"

namespace server {
namespace {

using base::Status;
using net::Direction;
using net::LinkFault;

LinkFault link_fault_of(const base::FaultKind& kind) {
  static const std::map<std::string_view, LinkFault> kFaults = {
      {"cut-link", LinkFault::kCut},        {"reset-link", LinkFault::kReset},
      {"slow-link", LinkFault::kDelay},     {"lossy-link", LinkFault::kLoss},
      {"narrow-link", LinkFault::kRate},    {"drop-large", LinkFault::kLargeLost},
      {"corrupt-link", LinkFault::kCorrupt}};
  return kFaults.at(kind.name);
}

/// schema::Fault has 0 for a fault that stays on until it is cleared.
std::uint64_t shown_ms(std::uint64_t left_ms) {
  return left_ms == base::FaultSwitch::kForever ? 0 : left_ms;
}

std::string name_of(base::MemberId id, const FaultPeers& peers) {
  for (const auto& [name, its_id] : peers) {
    if (its_id == id) return name;
  }
  return base::to_hex(id.value);
}

}  // namespace

FaultPlane::FaultPlane()
    : switches_{{"hang-log-sync", &storage_.log.hang_sync},
                {"slow-log-sync", &storage_.log.slow_sync},
                {"fail-log-sync", &storage_.log.fail_sync},
                {"fail-log-write", &storage_.log.fail_write},
                {"lose-log-unsynced", &storage_.log.lose_unsynced},
                {"tear-log-sync", &storage_.log.tear_sync},
                {"hang-state-sync", &storage_.state.hang_sync},
                {"slow-state-sync", &storage_.state.slow_sync},
                {"fail-state-sync", &storage_.state.fail_sync},
                {"fail-state-write", &storage_.state.fail_write},
                {"lose-state-unsynced", &storage_.state.lose_unsynced},
                {"tear-state-sync", &storage_.state.tear_sync},
                {"hang-volume", &storage_.hang_volume},
                {"slow-volume", &storage_.slow_volume},
                {"stall-loop", &process_.stall_loop},
                {"stall-log", &process_.stall_log},
                {"stall-apply", &process_.stall_apply},
                {"slow-apply", &process_.slow_apply},
                {"block-log-lines", &process_.block_lines},
                {"clock-ahead", &process_.clock_ahead},
                {"clock-behind", &process_.clock_behind},
                {"clock-fast", &process_.clock_fast},
                {"fail-handshakes", &process_.fail_handshakes},
                {"fail-dns", &process_.names.fail},
                {"slow-dns", &process_.names.slow},
                {"hang-dns", &process_.names.hang},
                {"fill-disk", &process_.fill_disk}} {}

Status FaultPlane::set(std::string_view name, const std::vector<FaultParameter>& parameters,
                       std::uint64_t for_ms, const FaultPeers& peers) {
  std::vector<base::FaultPeer> names;
  for (const auto& [peer, id] : peers) names.push_back({peer, id != net::kClients});
  const auto fault = base::parse_fault(name, parameters, names);
  if (!fault.is_ok()) return fault.status();
  if (!fault->kind->is_of_links) switches_.at(name)->set(fault->strength, for_ms);
  for (const std::size_t i : fault->peers) {
    const LinkFault link = link_fault_of(*fault->kind);
    if (fault->out) links_.set(link, peers[i].second, Direction::kOut, fault->strength, for_ms);
    if (fault->in) links_.set(link, peers[i].second, Direction::kIn, fault->strength, for_ms);
  }
  return Status::ok();
}

Status FaultPlane::clear(std::string_view name) {
  for (const base::FaultKind& kind : base::fault_kinds()) {
    if (!name.empty() && kind.name != name) continue;
    if (kind.is_of_links) {
      links_.clear(link_fault_of(kind));
    } else {
      switches_.at(kind.name)->clear();
    }
  }
  return name.empty() ? Status::ok() : base::find_fault_kind(name).status();
}

void FaultPlane::list_links(const base::FaultKind& kind, const FaultPeers& peers,
                            std::vector<schema::Fault>& to) const {
  const std::size_t before = to.size();
  for (const net::LinkFaults::State& each : links_.list()) {
    if (each.fault != link_fault_of(kind)) continue;
    std::string parameter = "peer=" + name_of(each.peer, peers) +
                            " direction=" + (each.direction == Direction::kOut ? "out" : "in");
    const bool on = each.left_ms > 0;
    if (!kind.strength.parameter.empty())
      parameter += " " + kind.strength.text(on ? each.strength : kind.strength.usual);
    to.push_back({std::string(kind.name), on, each.hits, std::move(parameter),
                  shown_ms(each.left_ms), std::string(kind.what)});
  }
  if (to.size() == before) {
    to.push_back({std::string(kind.name), false, 0, kind.strength.text(kind.strength.usual), 0,
                  std::string(kind.what)});
  }
}

std::vector<schema::Fault> FaultPlane::list(const FaultPeers& peers) const {
  std::vector<schema::Fault> states;
  for (const base::FaultKind& kind : base::fault_kinds()) {
    if (kind.is_of_links) {
      list_links(kind, peers, states);
      continue;
    }
    const base::FaultSwitch& its = *switches_.at(kind.name);
    const bool on = its.on();
    states.push_back({std::string(kind.name), on, its.hits(),
                      kind.strength.text(on ? its.strength() : kind.strength.usual),
                      shown_ms(its.left_ms()), std::string(kind.what)});
  }
  return states;
}

}  // namespace server
