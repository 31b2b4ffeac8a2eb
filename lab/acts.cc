// The list of acts (act.h). A new act is a row here. It names a fault that members can inject into
// themselves (`holdfast fault` lists them, server/process/fault_plane.cc has them). If no such
// fault does it, the row names a function that makes an Effect (effect.h). The act also needs its
// row in the table of docs/failures.md, and a place in the nightly suite (jepsen/suite.cc). Tests
// fail until it has both.
#include "lab/act.h"
#include "lab/effect.h"

namespace lab {
namespace {

/// Five times the lowest election timeout. When one member fails, writes must succeed again within
/// this time.
constexpr std::uint32_t kBoundMs = 1500;

const Option kOther = {
    .name = "OTHER", .what = "the other end of the link, or all (default)", .usual = "all"};
const Option kOneWay = {
    .name = "--one-way", .what = "only what NODE sends", .kind = Option::Kind::kFlag};

/// Cuts the link between each two members for which `is_parted(a, b, size)` is true. `a` and `b`
/// are the places of the two members, counted from the victim on. `size` is the number of members.
template <class IsParted>
std::vector<Injection> cut_where(const Aim& aim, const IsParted& is_parted) {
  const std::size_t size = aim.names.size(), first = aim.victims.front();
  std::vector<Injection> all;
  for (std::size_t a = 0; a < size; ++a) {
    for (std::size_t b = a + 1; b < size; ++b) {
      if (!is_parted(a, b, size)) continue;
      const std::string& peer = aim.names[(first + b) % size];
      all.push_back(
          {(first + a) % size, {client::FaultChange::Kind::kSet, "cut-link", {{"peer", peer}}, 0}});
    }
  }
  return all;
}

/// All members are victims here, so the places are counted from the first member on, as in
/// Aim::group_of.
std::vector<Injection> part_groups(const Order&, const Aim& aim) {
  return cut_where(aim, [&](std::size_t a, std::size_t b, std::size_t) {
    return aim.group_of[a] != aim.group_of[b];
  });
}
std::vector<Injection> part_halves(const Order&, const Aim& aim) {
  return cut_where(aim, [](std::size_t a, std::size_t b, std::size_t size) {
    return a < size / 2 && b >= size / 2;
  });
}
/// Each member keeps only the links to its two neighbours. Of three members each two are
/// neighbours, so there one link is cut.
std::vector<Injection> make_ring(const Order&, const Aim& aim) {
  return cut_where(aim, [](std::size_t a, std::size_t b, std::size_t size) {
    return size > 3 ? b - a > 1 && b - a + 1 < size : a == 0 && b == 1;
  });
}
/// Two groups that cannot reach each other, and the last member, which reaches both.
std::vector<Injection> make_bridge(const Order&, const Aim& aim) {
  return cut_where(aim, [](std::size_t a, std::size_t b, std::size_t size) {
    return b + 1 < size && a < (size - 1) / 2 && b >= (size - 1) / 2;
  });
}
std::vector<Injection> make_chain(const Order&, const Aim& aim) {
  return cut_where(aim, [](std::size_t a, std::size_t b, std::size_t) { return b - a > 1; });
}

std::vector<Injection> at_victims(const Aim& aim, const std::string& fault,
                                  const std::vector<std::pair<std::string, std::string>>& how) {
  std::vector<Injection> all;
  for (const std::size_t i : aim.victims)
    all.push_back({i, {client::FaultChange::Kind::kSet, fault, how, 0}});
  return all;
}
std::vector<Injection> stall_thread(const Order& order, const Aim& aim) {
  return at_victims(aim, "stall-" + order.value("--thread"), {});
}
std::vector<Injection> skew_clock(const Order& order, const Aim& aim) {
  const std::string by = order.value("--by");
  const bool is_behind = by.starts_with('-');
  return at_victims(aim, is_behind ? "clock-behind" : "clock-ahead",
                    {{"by", is_behind ? by.substr(1) : by}});
}
std::vector<Injection> any_fault(const Order& order, const Aim& aim) {
  std::vector<std::pair<std::string, std::string>> parameters;
  for (const auto& [option, word] : order.said) {
    if (option != "PARAMETER") continue;
    const std::size_t at = word.find('=');
    parameters.emplace_back(word.substr(0, at), word.substr(at + 1));
  }
  return at_victims(aim, order.value("NAME"), parameters);
}

using enum Reach;

/// Makes a row. As a function call, a row fits on two lines.
Act row(const char* name, const char* what, Reach reach, std::vector<Option> more,
        std::uint32_t bound_ms, Deed deed) {
  return {name, what, reach, std::move(more), bound_ms, deed};
}

const std::vector<Act> kActs = {
    // Processes and machines
    row("kill", "its process is killed (SIGKILL)", kMember, {}, kBoundMs, make_kill),
    row("kill-all", "all processes are killed at the same moment", kCluster, {}, 0, make_kill),
    row("stop", "it is told to end (SIGTERM): it hands over, drains and ends", kMember, {},
        kBoundMs, make_stop),
    row("pause", "its process stands still (SIGSTOP)", kMember, {}, kBoundMs, make_pause),
    row("starve", "its process gets little CPU time", kMember,
        {{"--share", "percent of a CPU (default 5)", "5"}}, 0, make_starve),
    row("stall", "one of its threads stands still", kMember,
        {{"--thread", "loop (default), log or apply", "loop", {"loop", "log", "apply"}, true}},
        kBoundMs, stall_thread),
    row("block-logs", "nobody reads its log lines", kMember, {}, kBoundMs, "block-log-lines"),
    row("skew-clock", "its wall clock is wrong", kMember,
        {{"--by", "how far ahead, such as 5s, 1h or -5s (default 5s)", "5s", {"10s", "-10s"}}}, 0,
        skew_clock),
    row("clock-drift", "its wall clock gains a tenth", kMember, {}, 0, "clock-fast drift=10%"),
    row("clock-jump", "its wall clock jumps by an hour, to and fro", kMember, {}, 0,
        make_clock_jumps),

    // Links
    row("cut", "nothing passes on the link, and nobody is told", kLink,
        {{"OTHER", "the other end of the link"}, kOneWay}, 0, "cut-link"),
    row("isolate", "nothing passes between it and the other members", kMember, {}, kBoundMs,
        "cut-link peer=all"),
    row("one-way-out", "no other member hears it", kMember, {}, kBoundMs,
        "cut-link peer=all direction=out"),
    row("one-way-in", "it hears no other member", kMember, {}, kBoundMs,
        "cut-link peer=all direction=in"),
    row("partition", "the groups do not hear each other", kGroups, {}, 0, part_groups),
    row("halves", "the cluster is parted in two, and it is in the smaller part", kMember, {},
        kBoundMs, part_halves),
    row("ring", "each member hears two neighbours only; of three members, two hear only the third",
        kMember, {}, kBoundMs, make_ring),
    row("bridge", "one member hears everybody, and the others are parted in two", kMember, {},
        kBoundMs, make_bridge),
    row("chained", "each member hears only the one before it and the one after it", kMember, {},
        kBoundMs, make_chain),
    row("slow-link", "what passes its links takes longer", kLink,
        {kOther, kOneWay, {"--delay", "each way (default 100ms)", "100ms"}}, 0, "slow-link"),
    row("narrow-link", "its links let few bytes pass in a second", kLink,
        {kOther, kOneWay, {"--rate", "how much passes (default 100kB/s)", "100kB/s"}}, 0,
        "narrow-link"),
    row("lossy", "its links lose packets", kLink,
        {kOther, kOneWay, {"--loss", "the share that is lost (default 30%)", "30%"}}, 0,
        "lossy-link"),
    row("corrupt-link", "bits flip on its links", kLink, {kOther, kOneWay}, 0, "corrupt-link"),
    row("reset-link", "its connections to other members break", kLink, {kOther, kOneWay}, kBoundMs,
        "reset-link"),
    row("flaky-handshakes", "TLS handshakes at its ports fail now and then", kMember,
        {{"--share", "how many of them fail (default 50%)", "50%"}}, 0, "fail-handshakes"),
    row("client-cut", "nothing passes between it and its clients", kMember, {}, 0,
        "cut-link peer=clients"),
    row("client-loss", "a fifth of the packets between it and its clients is lost", kMember, {}, 0,
        "lossy-link peer=clients loss=20%"),
    row("client-reset", "its connections to clients break", kMember, {}, 0,
        "reset-link peer=clients"),

    // Disks
    row("hang-disk", "log syncs hang", kMember, {}, kBoundMs, "hang-log-sync"),
    row("slow-disk", "log syncs take longer", kMember,
        {{"--delay", "how much longer (default 100ms)", "100ms"}}, 0, "slow-log-sync"),
    row("hang-volume", "each call to its volume hangs, also reads", kMember, {}, kBoundMs,
        "hang-volume"),
    row("slow-volume", "each call to its volume takes longer", kMember,
        {{"--delay", "how much longer (default 100ms)", "100ms"}}, 0, "slow-volume"),
    row("fail-disk", "log syncs fail, so that its process ends", kMember, {}, kBoundMs,
        {"fail-log-sync", make_failing_disk}),
    row("fill-disk", "its disk seems full, so that it takes only deletes and reads", kFollower, {},
        0, "fill-disk"),
    row("power-loss", "its process is killed, and what was not synced is lost", kMember, {},
        kBoundMs, make_power_loss),
    row("power-loss-all", "all processes are killed, and what was not synced is lost", kCluster, {},
        0, make_power_loss),
    row("torn-write", "its process is killed in the middle of a log sync", kMember, {}, kBoundMs,
        make_torn_write),
    row("bit-flip", "a bit of its log flips while it is down", kFollower, {}, kBoundMs,
        make_bit_flip),
    row("truncate", "half of its newest log file is lost while it is down", kFollower, {}, kBoundMs,
        make_truncation),
    row("wipe", "its data directory is lost, and a new one replaces it", kFollower, {}, kBoundMs,
        make_wipe),
    row("lose-volume", "its data directory is lost, and it returns with --auto-join", kFollower, {},
        kBoundMs, make_lost_volume),
    row("old-copy", "an old copy of its data directory is put back", kFollower, {}, kBoundMs,
        make_old_copy),

    // What operators do
    row("transfer", "leadership is handed over, again and again", kCluster, {}, kBoundMs,
        make_transfer),
    row("membership", "it is removed from the cluster, and added again in the end", kFollower, {},
        kBoundMs, make_membership),
    row("compact", "old versions are compacted, again and again", kCluster, {}, kBoundMs,
        make_compaction),
    row("lag", "it is down until it needs a snapshot", kFollower, {}, kBoundMs, make_lag),

    // Everything else
    row("fault", "it has a fault that `holdfast fault` lists", kMember,
        {{"NAME", "such as drop-large"},
         {"PARAMETER", "such as peer=all", "", {}, false, Option::Kind::kMany}},
        0, any_fault),
    row("heal", "everything that was done to it ends", kAnybody, {}, 0, {}),
    row("restart", "it is started again; if it runs, it ends first", kMember, {}, 0, {}),
    row("resume", "it goes on after `pause` or `starve`", kMember, {}, 0, {}),
};

}  // namespace

const std::vector<Act>& acts() {
  return kActs;
}

const Act& load_act() {
  static const Act kLoad = row("clients", "so many clients write", Reach::kCluster,
                               {{"COUNT", "how many, from 1 to 4096"}}, 0, {});
  return kLoad;
}

}  // namespace lab
