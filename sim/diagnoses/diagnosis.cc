#include "sim/diagnoses/diagnosis.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <map>
#include <tuple>

#include "base/check.h"
#include "sim/diagnoses/first_copy.h"
#include "sim/diagnoses/verdict_check.h"
#include "sim/member/pipeline_host.h"
#include "sim/scenarios/steps.h"

namespace sim {
namespace {

constexpr Time kSampleEvery = 100 * kMillisecond;
/// An idle cluster has one write a second to go by. A slow world adds so many of its writes.
constexpr Time kNamedUnderLoad = 3 * kSecond, kNamedWhenIdle = 7 * kSecond, kClear = 8 * kSecond;
constexpr Time kWritesToJudge = 10;
/// Beyond this round trip, members need a higher election timeout (docs/failures.md).
constexpr Time kLongestTrip = 500 * kMillisecond;

struct Recipe {
  std::string_view kind;   // as the checker calls it
  std::string_view order;  // with @ for each member; the strength and its unit follow
  std::uint64_t low = 0, high = 0;
  std::string_view unit = {};
};
constexpr auto kRecipes = std::to_array<Recipe>({
    {"kill", "kill @"},
    {"pause", "pause @"},
    {"starve", "starve @ --share ", 2, 60},
    {"skew-clock", "skew-clock @ --by ", 2, 4000, "s"},
    {"skew-clock", "skew-clock @ --by -", 2, 4000, "s"},
    {"hang-disk", "hang-disk @"},
    {"slow-disk", "slow-disk @ --delay ", 5, 1000, "ms"},
    {"fill-disk", "fill-disk @"},
    {"stall-apply", "stall @ --thread apply"},
    {"slow-apply", "fault @ slow-apply delay=", 5, 400, "ms"},
    {"isolate", "isolate @"},
    {"one-way-out", "one-way-out @"},
    {"one-way-in", "one-way-in @"},
    {"cut", "cut @ @"},
    {"slow-link", "slow-link @ --delay ", 3, 250, "ms"},
    {"slow-link", "slow-link @ @ --delay ", 10, 250, "ms"},
    {"narrow-link", "narrow-link @ --rate ", 50, 1000, "kB/s"},
    {"lossy", "lossy @ --loss ", 2, 30, "%"},
});

/// Pauses of about a heartbeat interval are the easiest to sleep through.
constexpr Recipe kLightStarving{"starve", "starve @ --share ", 30, 60};

/// Members have equal machines and equal work.
constexpr auto kSharedRecipes = std::to_array<Recipe>({
    {"shared-slow-flush", "fault @ slow-state-sync delay=", 3, 20, "s"},
    {"slow-disk", "slow-disk @ --delay ", 5, 1000, "ms"},
    {"slow-apply", "fault @ slow-apply delay=", 5, 400, "ms"},
    {"starve", "starve @ --share ", 10, 60},
});

/// Small values are as likely as large ones, by their ratio.
std::uint64_t draw_strength(base::Random& random, std::uint64_t low, std::uint64_t high) {
  std::vector<std::uint64_t> octaves{low};
  while (2 * octaves.back() < high) octaves.push_back(2 * octaves.back());
  const std::uint64_t from = octaves[random.below(octaves.size())];
  return random.between(from, std::min(2 * from, high));
}

enum class Draw : std::uint8_t {
  kFaults,
  kIdleStarved,
  kStutter,
  kFullLinks,
  kRestore,
  kNewMember
};

Draw draw_of(std::uint64_t seed) {
  const std::uint64_t lot = base::Random(seed ^ 0x73636f7265u).below(40);
  if (lot == 3 || lot == 4) return lot == 3 ? Draw::kRestore : Draw::kNewMember;
  return lot == 0 ? Draw::kFullLinks : lot <= 2 ? Draw::kStutter : Draw::kFaults;
}

Options equal_world(base::Random& random, std::size_t nodes, Draw draw) {
  Options options;
  options.nodes = nodes;
  options.clients = std::array<std::size_t, 3>{0, 2, 8}[random.below(3)];
  if (draw == Draw::kIdleStarved) options.clients = 0;
  options.holders = options.watchers = options.writers = options.readers = 0;
  options.look_into_disks = false;
  options.chunk_bytes = 64 << 10;
  if (draw == Draw::kFullLinks) {
    options.clients = options.managed_clients = 2;
    options.slowest = {kMillisecond, kMillisecond, draw_strength(random, 300'000, 1'200'000)};
    options.worlds = {World(nodes, options.slowest)};
  }
  if (draw != Draw::kFaults || random.chance(2)) return options;
  options.slowest = draw_worlds(random, 1, 1).front().front();
  options.worlds = {World(nodes, options.slowest)};
  options.client_timeout.low += 2 * options.write_time();
  options.client_timeout.high += 4 * options.write_time();
  return options;
}

class DiagnosisRun {
 public:
  DiagnosisRun(std::uint64_t seed, std::size_t nodes, Draw draw, bool trace)
      : random_(seed ^ 0x646961676e6f7365u),
        draw_(draw),
        options_(equal_world(random_, nodes, draw_)),
        simulation_(seed, options_),
        steps_(simulation_) {
    if (trace)
      simulation_.journal().print_to([](const std::string& line) { std::puts(line.c_str()); });
    result_.run.members = nodes;
    result_.about =
        std::to_string(nodes) + " members, " + std::to_string(options_.clients) + " clients, " +
        (options_.worlds.empty() ? "the fast world" : to_string(World{options_.slowest}));
    simulation_.journal().send_events_to(
        [this](client::JournalEvent event) { verdicts_.add(std::move(event)); });
  }

  DiagnosisSeed run() {
    const Time slack = kWritesToJudge * options_.write_time();
    simulation_.start();
    probe();
    simulation_.run_until(4 * kSecond + slack);
    watch(2 * kSecond);
    if (draw_ == Draw::kFaults) inject_faults();
    if (draw_ == Draw::kIdleStarved) starve();
    if (draw_ == Draw::kStutter) stutter();
    if (draw_ == Draw::kFullLinks) fill_links();
    const Time named =
        (options_.clients == 0 ? kNamedWhenIdle : kNamedUnderLoad) + slack + 3 * delays_;
    watch(named + random_.between(kSecond, 4 * kSecond));
    is_healed_ = true;
    steps_.heal_all();
    if (options_.clients > 0 && has_sound_majority()) result_.longest_pause_ms = pause_ms_;
    const bool load_ends = draw_ != Draw::kFullLinks && random_.chance(3);
    if (load_ends) {
      simulation_.set_clients(0);
      result_.about += "; the load ends";
    }
    result_.about += "; heal at " + std::to_string(now_ms());
    for (jepsen::InjectedFault& fault : result_.run.faults) fault.until_ms = now_ms();
    result_.run.has_narrow_links = options_.slowest.transmission(1'000'000) >= kSecond;  // 8 Mbit/s
    const Time clear = (result_.run.has_narrow_links ? 2 : 1) * kClear + slack;
    note_background(now_ms() + clear / kMillisecond, load_ends ? 0 : options_.clients);
    watch(clear + 2 * kSecond);
    result_.run.named_within_ms = named / kMillisecond;
    result_.run.clear_within_ms = clear / kMillisecond;
    std::ranges::copy(jepsen::check_diagnoses(result_.run), std::back_inserter(result_.violations));
    if (!verdicts_.violation().empty()) result_.violations.push_back(verdicts_.violation());
    if (const auto& other = simulation_.journal().violation()) result_.violations = {*other};
    return std::move(result_);
  }

 private:
  using Key = std::tuple<std::size_t, std::string, base::MemberId, base::MemberId>;

  static std::string name(std::size_t number) { return member_name(first_id_of(number)); }
  std::uint64_t now_ms() const { return simulation_.now() / kMillisecond; }

  static bool is_hit(const jepsen::InjectedFault& fault, std::size_t number) {
    return fault.member == name(number) || fault.other == name(number);
  }
  /// Long enough for a leadership transfer, or for a slow write to complete.
  std::uint64_t brief_ms() const { return (kSecond + 3 * options_.write_time()) / kMillisecond; }

  /// `all-slow` names the largest of four stages that take 100 ms together. It may outlast
  /// `cleared_ms` only if the world and the remaining load take half of that.
  void note_background(std::uint64_t cleared_ms, std::size_t clients_left) {
    constexpr Time kShare = 25 * kMillisecond;
    const Speeds& speeds = options_.slowest;
    auto& background = result_.run.background;
    // Each leader finds its own links narrowest, and a transfer is the trial of that.
    if (speeds.transmission(options_.max_value_bytes) >= kMillisecond)
      background["no-leader"].longest_ms = brief_ms();
    const auto network = [&](std::size_t clients) {
      return speeds.round_trip + speeds.transmission(clients * options_.max_value_bytes);
    };
    const bool stays_slow = 2 * speeds.fsync + network(clients_left) >= 2 * kShare;
    const jepsen::Background slow{.until_ms = stays_slow ? UINT64_MAX : cleared_ms};
    if (2 * speeds.fsync >= kShare) background["all-slow/disk"] = slow;
    if (network(options_.clients) >= kShare) background["all-slow/network"] = slow;
  }

  /// As in the server, a leader writes once a second. This entry changes nothing.
  void probe() {
    if (const auto leader = simulation_.cluster().leader())
      simulation_.cluster().node(*leader).call(kv::CloseSession{}, [](const auto&) {});
    simulation_.queue().after(random_.between(800, 1200) * kMillisecond, [this] { probe(); });
  }

  /// Whether the manual promises that a fault of this strength is named.
  bool is_above_threshold(const jepsen::InjectedFault& fault, std::uint64_t strength) const {
    const Time write =
        options_.write_time() + 2 * options_.sync_delay.high + 2 * options_.link_delay.high;
    const Time delay = strength * kMillisecond;
    // A successor whose links are as bad as its predecessor's cannot tell a fault from the load.
    const auto is_of_links = [](const jepsen::InjectedFault& each) {
      return each.other.empty() && (each.kind.ends_with("lossy") || each.kind.ends_with("-link"));
    };
    if (fault.kind == "lossy" && std::ranges::any_of(result_.run.faults, is_of_links)) return false;
    if (fault.kind == "slow-link" && !fault.other.empty())
      return 2 * delay > 20 * kMillisecond + 8 * options_.slowest.round_trip;
    if (fault.kind.starts_with("slow-")) return delay > write;
    if (fault.kind == "starve") return (80 - strength) * kMillisecond > 2 * write;
    // Loss and bandwidth show only in what is sent.
    if (fault.kind == "lossy")
      return strength >= 15 && options_.clients > 0 && write < 10 * kMillisecond;
    return fault.kind != "narrow-link";
  }

  void inject_faults() {
    const std::uint64_t faults = random_.chance(10) ? 0 : random_.chance(3) ? 2 : 1;
    for (std::uint64_t i = 0; i < faults; ++i) {
      watch(random_.below(2 * kSecond));
      inject(kRecipes[random_.below(kRecipes.size())]);
    }
    if (faults == 0 && !random_.chance(3))
      share(kSharedRecipes[random_.below(kSharedRecipes.size())]);
  }

  void starve() {
    watch(random_.below(2 * kSecond));
    inject(kLightStarving);
  }

  /// A member stands still again and again, as on an overbooked host.
  void stutter() {
    constexpr Time kToLearn = 25 * kSecond, kLearnt = 10 * kSecond;
    const std::size_t victim = random_.below(options_.nodes);
    const Time longest = draw_strength(random_, 400, 1800) * kMillisecond;
    result_.kind = "stutter";
    result_.about += "; " + name(victim) + " stands still for up to " +
                     std::to_string(longest / kMillisecond) + " ms, from " +
                     std::to_string(now_ms());
    result_.run.faults.push_back({.kind = "stutter",
                                  .member = name(victim),
                                  .other = "",
                                  .from_ms = now_ms(),
                                  .comes_and_goes = true,
                                  .hits_leader = simulation_.cluster().leader() == victim});
    delays_ += longest;
    stand_still(victim, longest);
    watch(kToLearn);
    const std::uint64_t learnt_ms = now_ms();
    watch(kLearnt);
    for (const jepsen::Diagnosis& said : result_.run.diagnoses) {
      result_.false_deaths += said.cause == "dead" && said.until_ms > learnt_ms &&
                              said.observer == name((victim + 1) % options_.nodes);
    }
    if (result_.false_deaths > 1)
      result_.violations.push_back("after 25 s, " + name(victim) + " still dies again and again");
  }
  void stand_still(std::size_t victim, Time longest) {
    if (is_healed_) return;
    take("pause " + name(victim));
    const Time still = random_.between(longest / 6, longest);
    simulation_.queue().after(still, [=, this] { take("resume " + name(victim)); });
    simulation_.queue().after(still + random_.between(200, 600) * kMillisecond,
                              [=, this] { stand_still(victim, longest); });
  }

  /// Nothing is broken. An import at one member keeps the leader's links full.
  void fill_links() {
    const std::size_t at = random_.below(options_.nodes);
    const std::uint64_t bytes = draw_strength(random_, 4000, 50'000);
    result_.kind = "full links";
    result_.about += "; puts of " + std::to_string(bytes) + " bytes at " + name(at) + " from " +
                     std::to_string(now_ms());
    for (int writer = 0; writer < 32; ++writer) put_again(at, bytes);
    watch(15 * kSecond);
  }
  void put_again(std::size_t at, std::uint64_t bytes) {
    if (is_healed_) return;
    std::string value = std::to_string(++bulk_puts_);  // the checks want each value only once
    value.resize(bytes, 'v');
    simulation_.cluster().node(at).pipeline()->call(
        importer_, kv::Write{.transaction = {.then = {kv::PutOperation{"bulk", value}}}},
        [=, this](server::Answer&&) {
          simulation_.queue().after(kMillisecond, [=, this] { put_again(at, bytes); });
        });
  }

  void inject(const Recipe& recipe) {
    const std::size_t nodes = options_.nodes;
    const auto leader = simulation_.cluster().leader();
    const std::size_t victim = leader && random_.chance(3) ? *leader : random_.below(nodes);
    jepsen::InjectedFault fault{std::string(recipe.kind), name(victim), "", now_ms()};
    std::string text(recipe.order);
    text.replace(text.find('@'), 1, fault.member);
    if (const std::size_t at = text.find('@'); at != std::string::npos) {
      fault.other = name((victim + random_.between(1, nodes - 1)) % nodes);
      text.replace(at, 1, fault.other);
    }
    if (recipe.high != 0) {
      std::uint64_t strength = draw_strength(random_, recipe.low, recipe.high);
      if (fault.kind == "slow-link")
        strength =
            std::min(strength, (kLongestTrip - options_.slowest.round_trip) / 2 / kMillisecond);
      if (recipe.unit == "ms") delays_ += strength * kMillisecond;
      fault.above_threshold = is_above_threshold(fault, strength);
      if (fault.kind == "lossy" && strength < 10) fault.kind = "slightly-lossy";
      text += std::to_string(strength) + std::string(recipe.unit);
    }
    // The limit of a stall follows the last writes. A new process has had none, and one that ends
    // during a pause seems fast.
    if ((fault.kind == "pause" || fault.kind == "kill") &&
        options_.slowest.fsync >= 300 * kMillisecond)
      result_.run.background["stalled/disk"].longest_ms = brief_ms();
    fault.hits_leader = !leader || is_hit(fault, *leader);
    take(text);
    result_.about +=
        "; " + text + (victim == leader ? " (the leader)" : "") + " at " + std::to_string(now_ms());
    result_.run.faults.push_back(std::move(fault));
  }

  void take(const std::string& text) {
    const auto order = lab::parse_order(text);
    const base::Status taken = order.is_ok() ? steps_.take(order.value()) : order.status();
    CHECK(taken.is_ok(), taken.to_string());
  }

  /// No other leader would do better. So the leader may change twice, or once if only background
  /// work is slow, and some member stays ready but for these elections.
  void share(const Recipe& recipe) {
    is_shared_ = true;
    const std::uint64_t strength = draw_strength(random_, recipe.low, recipe.high);
    if (recipe.unit == "ms") delays_ += strength * kMillisecond;
    const auto order_at = [&](const std::string& member) {
      return std::string(recipe.order).replace(recipe.order.find('@'), 1, member) +
             std::to_string(strength) + std::string(recipe.unit);
    };
    result_.about += "; " + order_at("all") + " at " + std::to_string(now_ms());
    for (std::size_t i = 0; i < options_.nodes; ++i) {
      take(order_at(name(i)));
      result_.run.faults.push_back({std::string(recipe.kind), name(i), "", now_ms(), 0, false});
      watch(random_.below(kSampleEvery));  // machines are not in step
    }
    auto leader = simulation_.cluster().leader();
    std::uint64_t changes = 0, unready_ms = 0;
    for (Time passed = 0; passed < 20 * kSecond; passed += kSampleEvery) {
      watch(kSampleEvery);
      if (const auto now = simulation_.cluster().leader(); now && std::exchange(leader, now) != now)
        ++changes;
      if (!is_any_ready()) unready_ms += kSampleEvery / kMillisecond;
    }
    if (changes > (recipe.kind == "shared-slow-flush" ? 1 : 2))
      result_.violations.push_back("the leader changed " + std::to_string(changes) + " times");
    if (unready_ms > changes * (brief_ms() + 6 * delays_ / kMillisecond))
      result_.violations.push_back("no member was ready for " + std::to_string(unready_ms) + " ms");
  }
  bool is_any_ready() {
    for (std::size_t i = 0; i < options_.nodes; ++i) {
      const Node& node = simulation_.cluster().node(i);
      if (health::hindering(node.conditions(), node.id(), health::Purpose::kWrite).empty())
        return true;
    }
    return false;
  }

  void watch(Time duration) {
    for (Time at = simulation_.now(), end = at + duration; at < end;) {
      at = std::min(end, at + kSampleEvery);
      simulation_.run_until(at);
      const auto before = std::exchange(listed_, {});
      for (std::size_t i = 0; i < options_.nodes; ++i) sample(i, before);
      follow_leader();
      verdicts_.sample(simulation_.cluster().ask_members(), now_ms());
    }
  }

  bool has_sound_majority() const { return 2 * result_.run.faults.size() < options_.nodes; }

  void follow_leader() {
    const auto leader = simulation_.cluster().leader();
    if (leader && leader_ && leader != leader_) {
      const auto hit_it = [&](const auto& fault) { return is_hit(fault, *leader_); };
      result_.needless_transfers +=
          is_shared_ || (has_sound_majority() && std::ranges::none_of(result_.run.faults, hit_it));
    }
    if (leader) leader_ = leader;
    if (committed_ms_ != 0) pause_ms_ = std::max(pause_ms_, now_ms() - committed_ms_);
    const auto commit = leader ? simulation_.cluster().node(*leader).summary().commit : commit_;
    if (commit <= commit_) return;
    commit_ = commit;
    committed_ms_ = now_ms();
  }

  void sample(std::size_t observer, const std::map<Key, std::size_t>& before) {
    for (jepsen::InjectedFault& fault : result_.run.faults)
      fault.hits_leader |= is_hit(fault, observer) && simulation_.cluster().node(observer).leads();
    std::vector<jepsen::Diagnosis>& all = result_.run.diagnoses;
    for (const health::Condition& each : simulation_.cluster().node(observer).conditions()) {
      const std::string cause =
          jepsen::cause_of(health::name_of(each.kind), health::name_of(each.stage));
      const Key key{observer, cause, each.subject, each.other};
      const auto known = before.find(key);
      if (known == before.end()) {
        all.push_back({name(observer), cause, member_name(each.subject), member_name(each.other),
                       now_ms(), 0, each.reason});
      }
      const std::size_t place = listed_[key] =
          known == before.end() ? all.size() - 1 : known->second;
      all[place].until_ms = now_ms();
    }
  }

  base::Random random_;
  const Draw draw_;
  const Options options_;
  Simulation simulation_;
  Steps steps_;
  DiagnosisSeed result_;
  VerdictCheck verdicts_{result_.run};
  bool is_healed_ = false, is_shared_ = false;
  std::optional<std::size_t> leader_;
  base::Index commit_;
  std::uint64_t committed_ms_ = 0, pause_ms_ = 0, bulk_puts_ = 0;
  server::CallerPtr importer_ = std::make_shared<server::Caller>();
  Time delays_ = 0;                    // that faults add to a stage
  std::map<Key, std::size_t> listed_;  // in the last sample, with their places in the diagnoses
};

}  // namespace

DiagnosisSeed run_diagnosis(std::uint64_t seed, std::size_t nodes, bool trace) {
  const Draw draw = draw_of(seed);
  if (draw == Draw::kRestore || draw == Draw::kNewMember) {
    return run_first_copy(draw == Draw::kRestore ? FirstCopy::kRestore : FirstCopy::kNewMember,
                          seed, nodes, trace);
  }
  return DiagnosisRun(seed, nodes, draw, trace).run();
}

DiagnosisSeed run_idle_starving(std::uint64_t seed, std::size_t nodes) {
  return DiagnosisRun(seed, nodes, Draw::kIdleStarved, false).run();
}

}  // namespace sim
