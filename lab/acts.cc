// The list of acts (act.h). A new act is a row here. It names a fault that members can inject into
// themselves (`holdfast fault` lists them, base/fault_kinds.cc has them). If no such
// fault does it, the row names a function that makes an Effect (effect.h). The act also needs its
// row in the table of docs/playground.md, and a place in the nightly suite (jepsen/suite.cc). Tests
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

/// Makes a row. As a function call, a row takes few lines.
Act row(const char* name, const char* summary, const char* what, Reach reach,
        std::vector<Option> more, std::uint32_t bound_ms, Deed deed) {
  return {name, what, reach, std::move(more), bound_ms, deed, summary};
}

const std::vector<Act> kProcessActs = {
    row("kill", "kill a member (SIGKILL)", "its process is killed (SIGKILL)", kMember, {}, kBoundMs,
        make_kill),
    row("kill-all", "kill all members at once", "all processes are killed at the same moment",
        kCluster, {}, 0, make_kill),
    row("stop", "stop a member (SIGTERM)", "it transfers leadership, drains and exits (SIGTERM)",
        kMember, {}, kBoundMs, make_stop),
    row("pause", "pause a member (SIGSTOP)", "its process stands still (SIGSTOP)", kMember, {},
        kBoundMs, make_pause),
    row("starve", "starve a member of CPU time", "its process gets little CPU time", kMember,
        {{"--share", "percent of a CPU (default 5)", "5"}}, 0, make_starve),
    row("stall", "stall one thread of a member", "one of its threads stands still", kMember,
        {{"--thread", "loop (default), log or apply", "loop", {"loop", "log", "apply"}, true}},
        kBoundMs, stall_thread),
    row("block-logs", "stop reading a member's log output", "nobody reads its log lines", kMember,
        {}, kBoundMs, "block-log-lines"),
    row("skew-clock", "set a member's wall clock wrong", "its wall clock is wrong", kMember,
        {{"--by", "how far ahead, such as 5s, 1h or -5s (default 5s)", "5s", {"10s", "-10s"}}}, 0,
        skew_clock),
    row("clock-drift", "let a member's wall clock run fast", "its wall clock gains a tenth",
        kMember, {}, 0, "clock-fast drift=10%"),
    row("clock-jump", "let a member's wall clock jump",
        "its wall clock jumps by an hour, to and fro", kMember, {}, 0, make_clock_jumps),
};

const std::vector<Act> kLinkActs = {
    row("cut", "cut the link between two members", "nothing passes on the link, and nobody is told",
        kLink, {{"OTHER", "the other end of the link"}, kOneWay}, 0, "cut-link"),
    row("isolate", "cut a member off from its peers",
        "nothing passes between it and the other members", kMember, {}, kBoundMs,
        "cut-link peer=all"),
    row("one-way-out", "drop what a member sends to its peers", "no other member hears it", kMember,
        {}, kBoundMs, "cut-link peer=all direction=out"),
    row("one-way-in", "drop what its peers send to a member", "it hears no other member", kMember,
        {}, kBoundMs, "cut-link peer=all direction=in"),
    row("partition", "partition the cluster into groups", "the groups do not hear each other",
        kGroups, {}, 0, part_groups),
    row("halves", "put a member into a minority partition",
        "the cluster is parted in two, and it is in the smaller part", kMember, {}, kBoundMs,
        part_halves),
    row("ring", "keep only the links of a ring",
        "each member hears two neighbours only; of three members, two hear only the third", kMember,
        {}, kBoundMs, make_ring),
    row("bridge", "split the cluster, but for one member",
        "one member hears everybody, and the others are parted in two", kMember, {}, kBoundMs,
        make_bridge),
    row("chained", "keep only the links of a chain",
        "each member hears only the one before it and the one after it", kMember, {}, kBoundMs,
        make_chain),
    row("slow-link", "delay a member's links", "what passes its links takes longer", kLink,
        {kOther, kOneWay, {"--delay", "each way (default 100ms)", "100ms"}}, 0, "slow-link"),
    row("narrow-link", "limit the bandwidth of a member's links",
        "its links let few bytes pass in a second", kLink,
        {kOther, kOneWay, {"--rate", "how much passes (default 100kB/s)", "100kB/s"}}, 0,
        "narrow-link"),
    row("lossy", "lose packets on a member's links", "its links lose packets", kLink,
        {kOther, kOneWay, {"--loss", "the share that is lost (default 30%)", "30%"}}, 0,
        "lossy-link"),
    row("corrupt-link", "flip bits on a member's links", "bits flip on its links", kLink,
        {kOther, kOneWay}, 0, "corrupt-link"),
    row("reset-link", "reset a member's peer connections", "its connections to other members break",
        kLink, {kOther, kOneWay}, kBoundMs, "reset-link"),
    row("flaky-handshakes", "fail some TLS handshakes of a member",
        "TLS handshakes at its ports fail now and then", kMember,
        {{"--share", "how many of them fail (default 50%)", "50%"}}, 0, "fail-handshakes"),
    row("client-cut", "cut a member off from its clients",
        "nothing passes between it and its clients", kMember, {}, 0, "cut-link peer=clients"),
    row("client-loss", "lose packets of a member's clients",
        "a fifth of the packets between it and its clients is lost", kMember, {}, 0,
        "lossy-link peer=clients loss=20%"),
    row("client-reset", "reset a member's client connections", "its connections to clients break",
        kMember, {}, 0, "reset-link peer=clients"),
};

const std::vector<Act> kDiskActs = {
    row("hang-disk", "hang a member's log syncs", "log syncs hang", kMember, {}, kBoundMs,
        "hang-log-sync"),
    row("slow-disk", "delay a member's log syncs", "log syncs take longer", kMember,
        {{"--delay", "how much longer (default 100ms)", "100ms"}}, 0, "slow-log-sync"),
    row("hang-volume", "hang each call to a member's volume",
        "each call to its volume hangs, also reads", kMember, {}, kBoundMs, "hang-volume"),
    row("slow-volume", "delay each call to a member's volume",
        "each call to its volume takes longer", kMember,
        {{"--delay", "how much longer (default 100ms)", "100ms"}}, 0, "slow-volume"),
    row("fail-disk", "fail a member's log syncs", "log syncs fail, so that its process ends",
        kMember, {}, kBoundMs, {"fail-log-sync", make_failing_disk}),
    row("fill-disk", "make a member's disk seem full",
        "its disk seems full, so that it takes only deletes and reads", kFollower, {}, 0,
        "fill-disk"),
    row("power-loss", "cut the power of a member",
        "its process is killed, and what was not synced is lost", kMember, {}, kBoundMs,
        make_power_loss),
    row("power-loss-all", "cut the power of all members",
        "all processes are killed, and what was not synced is lost", kCluster, {}, 0,
        make_power_loss),
    row("torn-write", "kill a member within a log sync",
        "its process is killed in the middle of a log sync", kMember, {}, kBoundMs,
        make_torn_write),
    row("bit-flip", "flip a bit in a member's log", "a bit of its log flips while it is down",
        kFollower, {}, kBoundMs, make_bit_flip),
    row("truncate", "truncate a member's newest log file",
        "half of its newest log file is lost while it is down", kFollower, {}, kBoundMs,
        make_truncation),
    row("wipe", "wipe a member's data directory",
        "its data directory is lost, and a new one replaces it", kFollower, {}, kBoundMs,
        make_wipe),
    row("lose-volume", "wipe a member, and let it --auto-join",
        "its data directory is lost, and it returns with --auto-join", kFollower, {}, kBoundMs,
        make_lost_volume),
    row("old-copy", "roll a member's data directory back",
        "an old copy of its data directory is put back", kFollower, {}, kBoundMs, make_old_copy),
};

const std::vector<Act> kOtherActs = {
    row("transfer", "keep transferring leadership", "leadership is handed over, again and again",
        kCluster, {}, kBoundMs, make_transfer),
    row("membership", "remove a member, until `heal` adds it",
        "it is removed from the cluster, and added again in the end", kFollower, {}, kBoundMs,
        make_membership),
    row("compact", "keep compacting the history", "old versions are compacted, again and again",
        kCluster, {}, kBoundMs, make_compaction),
    row("lag", "keep a member down until it needs a snapshot",
        "it is down until it needs a snapshot", kFollower, {}, kBoundMs, make_lag),
    row("fault", "inject any fault that `holdfast fault` lists",
        "it has a fault that `holdfast fault` lists", kMember,
        {{"NAME", "such as drop-large"},
         {"PARAMETER", "such as peer=all", "", {}, false, Option::Kind::kMany}},
        0, any_fault),
};

const std::vector<Act> kHealingActs = {
    row("heal", "end the faults of a member, or of all", "all its faults end", kAnybody, {}, 0, {}),
    row("restart", "start a member again", "it starts again; if it runs, it stops first", kMember,
        {}, 0, {}),
    row("resume", "resume a paused or starved member", "it goes on after `pause` or `starve`",
        kMember, {}, 0, {}),
};

}  // namespace

const std::vector<Act>& acts() {
  static const std::vector<Act> kActs = [] {
    std::vector<Act> all;
    for (const auto& [group, rows] : {std::pair{"Break processes and clocks", &kProcessActs},
                                      {"Break the network", &kLinkActs},
                                      {"Break disks", &kDiskActs},
                                      {"Disturb in other ways", &kOtherActs},
                                      {"Heal", &kHealingActs}})
      for (const Act& act : *rows) all.emplace_back(act).group = group;
    return all;
  }();
  return kActs;
}

const Act& load_act() {
  static const Act kLoad = row("clients", "set the number of clients", "so many clients write",
                               Reach::kCluster, {{"COUNT", "how many, from 1 to 4096"}}, 0, {});
  return kLoad;
}

const Act& offer_act() {
  static const Act kOffer =
      row("load", "offer puts at a rate", "puts are offered at a fixed rate", Reach::kCluster,
          {{"--rate", "new puts a second", "100"},
           {"--duration", "how long", "10s"},
           {"--burst-rate", "the rate of a burst that begins after 2 s", "N"},
           {"--burst-duration", "how long it lasts", "3s"},
           {"--value-size", "bytes in each value", "256"},
           {"--patience", "the timeout of an attempt", "1s"},
           {"--attempts", "how often a put is tried", "3"}},
          0, {});
  return kOffer;
}

}  // namespace lab
