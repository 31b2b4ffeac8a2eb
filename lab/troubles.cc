#include "lab/troubles.h"

#include <algorithm>

#include "base/clock.h"

namespace lab {
namespace {

std::string names_of(const Aim& aim) {
  std::string text;
  for (const std::size_t i : aim.victims) text += (text.empty() ? "" : ", ") + aim.names[i];
  return text;
}

/// Whether the members must be asked who leads, to tell which of them the order means.
bool needs_leader(const Order& order) {
  return std::any_of(order.said.begin(), order.said.end(), [](const auto& word) {
    return word.second.find("leader") != std::string::npos ||
           word.second.find("follower") != std::string::npos ||
           word.second.find("healthy") != std::string::npos;
  });
}

bool is_partition(const Order& order) {
  return order.act->reach == Reach::kGroups;
}

bool damages_files(const Act& act) {
  return act.is("bit-flip") || act.is("truncate") || act.is("wipe") || act.is("lose-volume") ||
         act.is("old-copy");
}

/// Whether a majority of the voters works without the victims. Only that can repair them.
bool spares_majority(const Statuses& statuses, const Aim& aim) {
  const auto leader = leader_of(statuses);
  if (!leader) return false;
  std::vector<std::string> voters = {aim.names[*leader]};
  for (const client::PeerStatus& peer : statuses[*leader]->peers)
    if (!peer.learner) voters.push_back(peer.name);
  std::size_t spared = 0;
  for (std::size_t i = 0; i < statuses.size(); ++i) {
    if (statuses[i] && statuses[i]->ready && std::ranges::count(aim.victims, i) == 0)
      spared += std::ranges::count(voters, aim.names[i]);
  }
  return 2 * spared > voters.size();
}

}  // namespace

base::Result<std::string> Troubles::carry_out(const Order& said, Order* named) {
  if (said.is_load())
    return base::Status(base::Code::kInvalidArgument, "there is no load here that could change");
  look();
  Cluster& cluster = scene_.cluster;
  const auto leader = needs_leader(said) ? leader_of(cluster.statuses()) : std::nullopt;
  const std::string led_by = leader ? cluster.name(*leader) : "";
  const Order order = with_broken(said, cluster.names(), led_by, broken());
  const auto aimed = aim(order, cluster.names(), led_by);
  if (!aimed.is_ok()) return aimed.status();
  const std::vector<std::size_t>& victims = aimed.value().victims;
  const std::string names = names_of(aimed.value());
  if (named != nullptr) *named = with_names(order, cluster.names(), led_by);
  base::Status status;
  if (order.act->is("heal")) {
    status = heal(victims);
    const bool is_parted = std::ranges::any_of(troubles_, is_partition, &Trouble::order);
    if (status.is_ok()) {
      return "every fault of " + names + " has ended" +
             (is_parted ? ". The partition stays; `heal` without a name ends it" : "");
    }
  } else if (order.act->ends_others()) {
    for (std::size_t i = 0; i < victims.size() && status.is_ok(); ++i)
      status = order.act->is("restart") ? restart(victims[i]) : cluster.resume(victims[i]);
    if (status.is_ok()) return names + (order.act->is("restart") ? " runs" : " goes on");
  } else {
    status = begin(with_names(order, cluster.names(), led_by), aimed.value());
  }
  if (!status.is_ok()) return status;
  const std::string what = order.act->is("fault") ? order.value("NAME") : order.act->what;
  return names + ": " + what + "; `heal` ends it";
}

base::Status Troubles::begin(const Order& order, const Aim& aim) {
  if (order.act->is("wipe") && aim.victims.size() == aim.names.size())
    return {
        base::Code::kInvalidArgument,
        "no member would keep the data: wipe one at a time, or begin anew with `down` and `up`"};
  if (keeps_data_ && damages_files(*order.act) && !spares_majority(scene_.cluster.statuses(), aim))
    return {base::Code::kInvalidArgument,
            "this could destroy the kept data, since no healthy majority would be left to repair " +
                names_of(aim) +
                ": damage fewer members, `heal` first, or use a playground that is not kept"};
  // Each member gets an act of its own, so that it can be healed alone.
  const bool is_shared = order.act->reach == Reach::kCluster || order.act->reach == Reach::kGroups;
  for (const std::size_t i : aim.victims) {
    Aim one = aim;
    if (!is_shared) one.victims = {i};
    Trouble trouble{make_effect(order, one), one, order, base::wall_ms()};
    const base::Status begun = trouble.effect->begin(scene_);
    if (!begun.is_ok()) return begun;
    for (const std::size_t victim : trouble.aim.victims) {
      const Node& node = scene_.cluster.node(victim);
      trouble.left.push_back({node.process, node.state});
    }
    trouble.next_ms = Cluster::now_ms();
    troubles_.push_back(std::move(trouble));
    if (is_shared) break;
  }
  return base::Status::ok();
}

void Troubles::go_on() {
  for (Trouble& trouble : troubles_) {
    if (trouble.next_ms == 0 || trouble.next_ms > Cluster::now_ms()) continue;
    const std::uint64_t wait_ms = trouble.effect->go_on(scene_);
    trouble.next_ms = wait_ms == 0 ? 0 : Cluster::now_ms() + wait_ms;
  }
}

void Troubles::look() {
  for (Trouble& trouble : troubles_)
    for (std::size_t i = 0; i < trouble.aim.victims.size(); ++i)
      if (!is_as_left(scene_.cluster.node(trouble.aim.victims[i]), trouble.left[i]))
        trouble.left[i].is_over = true;
}

std::vector<Standing> Troubles::standing() const {
  std::vector<Standing> all;
  for (const Trouble& trouble : troubles_) {
    for (std::size_t i = 0; i < trouble.aim.victims.size(); ++i) {
      const std::size_t victim = trouble.aim.victims[i];
      if (!trouble.left[i].is_over && is_as_left(scene_.cluster.node(victim), trouble.left[i]))
        all.push_back({trouble.order.act, trouble.order.text(), victim, trouble.since_ms});
    }
  }
  return all;
}

std::vector<std::string> Troubles::broken() const {
  std::vector<std::string> names;
  for (const Standing& each : standing()) {
    const std::string& name = scene_.cluster.name(each.member);
    if (std::find(names.begin(), names.end(), name) == names.end()) names.push_back(name);
  }
  return names;
}

bool Troubles::is_as_left(const Node& node, const Left& left) {
  const bool is_held = left.state == "paused" || left.state == "starved";
  return node.process == left.process && (!is_held || node.state == left.state);
}

base::Status Troubles::restart(std::size_t victim) {
  constexpr std::uint64_t kStopMs = 5000;
  scene_.cluster.stop({victim}, kStopMs);
  return scene_.cluster.start(victim);
}

/// First each member is healed by itself, so that it runs and has no faults. Then those acts end
/// that reached none but these members. Some acts have more to do at their end, such as adding a
/// member again, and that needs healthy members.
base::Status Troubles::heal(const std::vector<std::size_t>& victims) {
  base::Status status;
  const auto note = [&](const base::Status& one) {
    if (!one.is_ok()) status = one;
  };
  for (const std::size_t i : victims) note(scene_.cluster.heal(i));
  const auto is_over = [&](const Trouble& trouble) {
    if (is_partition(trouble.order)) return ends_partition(trouble.aim, victims);
    return std::includes(victims.begin(), victims.end(), trouble.aim.victims.begin(),
                         trouble.aim.victims.end());
  };
  bool has_joined = false;
  for (Trouble& trouble : troubles_) {
    if (!is_over(trouble)) continue;
    note(trouble.effect->end(scene_));
    has_joined = has_joined || is_partition(trouble.order);
  }
  std::erase_if(troubles_, is_over);
  note(keep_partitions(victims));
  if (has_joined) note(keep_cuts());
  return status;
}

base::Status Troubles::keep_partitions(const std::vector<std::size_t>& healed) {
  for (Trouble& trouble : troubles_) {
    if (!is_partition(trouble.order)) continue;
    for (const std::size_t i : healed) {
      // A process that has only just started does not listen yet.
      const bool is_new = scene_.cluster.node(i).process != trouble.left[i].process;
      base::Status status = is_new ? scene_.cluster.await_listening(i) : base::Status();
      if (status.is_ok()) status = trouble.effect->cut_again(scene_, i);
      if (!status.is_ok()) return status;
      trouble.left[i] = {scene_.cluster.node(i).process, scene_.cluster.node(i).state};
    }
  }
  return {};
}

/// A member ends all its cuts together. So the end of a partition has ended other cuts, too.
base::Status Troubles::keep_cuts() {
  for (Trouble& trouble : troubles_) {
    for (std::size_t i = 0; i < trouble.left.size(); ++i) {
      const std::size_t victim = trouble.aim.victims[i];
      if (trouble.left[i].is_over || scene_.cluster.node(victim).state == "paused") continue;
      if (base::Status status = trouble.effect->cut_again(scene_, victim); !status.is_ok())
        return status;
    }
  }
  return {};
}

}  // namespace lab
