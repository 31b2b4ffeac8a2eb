#include "tests/fuzz/ports/trial.h"

#include <algorithm>
#include <cstdio>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "client/client.h"
#include "net/loop.h"
#include "tests/cluster/command.h"
#include "tests/cluster/nodes.h"
#include "tests/fuzz/ports/absurd.h"
#include "tests/fuzz/ports/attack.h"
#include "tests/fuzz/ports/etcd_calls.h"
#include "tests/fuzz/ports/innocent.h"
#include "tests/fuzz/ports/members_health.h"
#include "tests/fuzz/ports/mutator.h"
#include "tests/fuzz/ports/permitted.h"
#include "tests/fuzz/ports/recorder.h"

namespace fuzz {
namespace {

constexpr const char* kPrefix = "innocent/";
constexpr std::uint64_t kLongestCallMs = 60'000;
constexpr std::uint32_t kInnocentTimeoutMs = 20'000;

/// Two clusters, each with an innocent client. Only one is attacked.
class Trial {
 public:
  Trial(const char* what, const TrialOptions& options) : what_(what), options_(options) {
    say("starting two clusters of three, seed " + std::to_string(options.seed));
    const auto prepare = [&](cluster::Nodes& made) {
      made.members().options().etcd = true;
      made.members().options().server = options.server;
    };
    // The second cluster chooses free ports. So the first must listen by then, or both could choose
    // the same ones.
    for (auto* const each : {&attacked_, &control_}) {
      *each = std::make_unique<cluster::Nodes>(3, flags(), prepare);
      const bool ready = (*each)->wait_ready(60'000 * cluster::time_scale());
      check(ready, "a cluster is not ready");
      if (!ready) std::fprintf(stderr, "%s\n", (*each)->last_words(40).c_str());
    }
  }

  cluster::Nodes& nodes() { return *attacked_; }
  bool good() const { return good_; }
  void say(const std::string& text) const {
    std::printf("fuzz: %s: %s\n", what_, text.c_str());
    std::fflush(stdout);
  }
  void check(bool holds, const std::string& otherwise) {
    if (holds) return;
    good_ = false;
    say("FAILED: " + otherwise);
  }
  void note_missing(const std::vector<std::string>& missing) const {
    for (const auto& each : missing) say("not recorded, made from the schema only: " + each);
  }

  /// Starts the innocent clients. Returns what the attack must not harm.
  Protected begin_innocents() {
    innocent_ = innocent(*attacked_);
    beside_ = innocent(*control_);
    check(innocent_->session() != 0, "the innocent client got no session");
    Protected kept{.prefix = kPrefix, .session = innocent_->session(), .members = {}, .faults = {}};
    for (std::size_t i = 0; i < attacked_->size(); ++i) {
      const auto status = attacked_->status(i).value_or(client::MemberStatus());
      kept.members.insert(attacked_->name(i));
      kept.members.insert(base::to_hex(status.header.member.value));
      for (const auto& fault : status.faults) kept.faults.insert(fault.name);
    }
    return kept;
  }

  /// Runs the attack and judges its effects. The first tenth of the time only warms up, so that
  /// buffers and caches which fill once do not look like a leak.
  void run(std::vector<std::uint16_t> ports, const NextConversation& next, bool strict) {
    const std::uint64_t warm_ms = std::clamp<std::uint64_t>(options_.seconds * 100, 2000, 60'000);
    storm(ports, next, warm_ms);
    fill_caches();
    const std::vector<std::uint64_t> bytes_before = fill_buffers();
    settle("after warming up", nullptr);
    const auto before = look_at(*attacked_), beside = look_at(*control_);
    const AttackCounts counts = storm(ports, next, options_.seconds * std::uint64_t{1000});
    say(std::to_string(counts.messages) + " messages over " + std::to_string(counts.connections) +
        " connections, " + std::to_string(counts.closed_by_member) + " closed by the members");
    check(counts.messages > options_.seconds, "hardly anything could be sent");
    settle("after the attack", &before);
    const auto now = look_at(*attacked_), beside_now = look_at(*control_);
    judge_innocents(strict);
    if (strict) judge_leaders(before, now, beside, beside_now);
    judge_memory(bytes_before, fill_buffers());
    if (!good_) std::fprintf(stderr, "%s\n", attacked_->last_words(150).c_str());
  }

 private:
  static std::vector<std::string> flags() { return {"--log-bytes-max", "65536"}; }
  static std::unique_ptr<Innocent> innocent(cluster::Nodes& nodes) {
    return std::make_unique<Innocent>(nodes.endpoints(), kPrefix,
                                      kInnocentTimeoutMs * cluster::time_scale());
  }
  bool all_run() {
    for (std::size_t i = 0; i < attacked_->size(); ++i) {
      if (!attacked_->runs(i)) return false;
    }
    return true;
  }

  AttackCounts storm(const std::vector<std::uint16_t>& ports, const NextConversation& next,
                     std::uint64_t for_ms) {
    AttackOptions options;
    options.ports = ports;
    options.seed = options_.seed;
    options.messages_per_s = options_.messages_per_s;
    return attack(options, cluster::now_ms() + for_ms, next, [this] { return all_run(); });
  }

  static client::Options patient(std::vector<std::string> endpoints) {
    client::Options options;
    options.endpoints = std::move(endpoints);
    options.timeout_ms = kInnocentTimeoutMs;
    options.leaderless_ms = options.timeout_ms / 4;
    return options;
  }
  static bool succeeds(net::Loop& loop, kj::Promise<client::Outcome> call) {
    bool good = false;
    auto told = call.then([&](client::Outcome&& outcome) { good = outcome.status.is_ok(); });
    (void)loop.wait(std::move(told), 2 * kInnocentTimeoutMs);
    return good;
  }

  /// Each member caches 8 MiB of its files. An attack with large ranges fills this cache, which
  /// would look like a leak. So this reads more than that at each member.
  void fill_caches() {
    constexpr int kValues = 640;
    constexpr std::size_t kBytes = 100'000;
    if (options_.sanitized) return;
    net::Loop loop;
    const auto key = [](int i) { return "fuzz/cached/" + std::to_string(i); };
    const auto writer = client::Client::make(loop, patient(attacked_->endpoints()));
    // After forged messages there may be no leader.
    for (int i = 0; i < kValues; ++i)
      if (!succeeds(loop, writer.value()->put(key(i), std::string(kBytes, 'v')))) return;
    for (const std::string& endpoint : attacked_->endpoints()) {
      client::Options options = patient({endpoint});
      options.pinned = true;
      const auto reader = client::Client::make(loop, options);
      for (int i = 0; i < kValues; ++i)
        if (!succeeds(loop, reader.value()->get(key(i), client::Consistency::kSerializable)))
          return;
    }
  }

  /// RocksDB writes a buffer to disk once it is full, and then needs less memory. So this fills the
  /// buffers several times, and returns the average memory of each member meanwhile. Two such
  /// averages can be compared.
  std::vector<std::uint64_t> fill_buffers() {
    constexpr std::uint64_t kWrites = 2000, kBytes = 100'000;
    std::vector<std::uint64_t> sums(attacked_->size());
    if (options_.sanitized) return sums;  // most of the memory would be the sanitizer's
    net::Loop loop;
    const auto client = client::Client::make(loop, patient(attacked_->endpoints()));
    for (std::uint64_t i = 0; i < kWrites; ++i) {
      // After forged messages there may be no leader.
      if (!succeeds(loop, client.value()->put("fuzz/full", std::string(kBytes, 'v')))) break;
      if (i < kWrites / 2) continue;
      for (std::size_t n = 0; n < sums.size(); ++n) sums[n] += resident_bytes(attacked_->pid(n));
    }
    for (auto& sum : sums) sum /= kWrites / 2;
    return sums;
  }

  /// Waits until nothing is left of the attack, but not longer than a call may take.
  void settle(const std::string& when, const std::vector<Health>* before) {
    for (std::size_t i = 0; i < attacked_->size(); ++i) {
      check(attacked_->runs(i), attacked_->name(i) + " ended with exit code " +
                                    std::to_string(attacked_->exit_code(i)) + " " + when);
    }
    if (!good_ || before == nullptr) {
      if (good_) cluster::wait_until(3000, [] { return false; });
      return;
    }
    std::vector<std::string> left;
    const std::uint64_t began_ms = cluster::now_ms();
    for (const auto& each : left_over(*attacked_, *before)) say("at first " + each);
    cluster::wait_until(kLongestCallMs + 10'000, [&] {
      left = left_over(*attacked_, *before);
      return left.empty();
    });
    for (const auto& each : left) check(false, "still there " + when + ": " + each);
    say("nothing was left " + std::to_string(cluster::now_ms() - began_ms) + " ms " + when);
  }

  void complain(const std::string& what, const std::vector<std::string>& all) {
    constexpr std::size_t kShown = 5;
    check(all.empty(), std::to_string(all.size()) + " " + what + ", the first:");
    for (std::size_t i = 0; i < std::min(kShown, all.size()); ++i) say("  " + all[i]);
  }

  void judge_innocents(bool strict) {
    const InnocentReport& report = innocent_->stop();
    const InnocentReport& beside = beside_->stop();
    say("the innocent client: " + std::to_string(report.writes) + " writes, " +
        std::to_string(report.reads) + " reads, the longest took " +
        std::to_string(report.longest_ms) + " ms (" + std::to_string(beside.longest_ms) +
        " without an attack)");
    if (!strict) return;
    complain("wrong answers", report.wrong);
    if (options_.sanitized) return;
    complain("calls failed", report.failed);
    check(report.reads > options_.seconds, "the innocent client was hardly served");
  }

  void judge_leaders(const std::vector<Health>& before, const std::vector<Health>& now,
                     const std::vector<Health>& beside, const std::vector<Health>& beside_now) {
    const auto most = [](const std::vector<Health>& from, const std::vector<Health>& to) {
      std::uint64_t changes = 0;
      for (std::size_t i = 0; i < from.size(); ++i) {
        changes = std::max(changes, to[i].leader_changes - from[i].leader_changes);
      }
      return changes;
    };
    const std::uint64_t here = most(before, now), there = most(beside, beside_now);
    say("changes of leader: " + std::to_string(here) + ", without an attack " +
        std::to_string(there));
    // Under a sanitizer, two cores are too slow for two clusters, and leaders change by chance.
    if (!options_.sanitized)
      check(here <= there, "leaders changed more often than without an attack");
  }

  void judge_memory(const std::vector<std::uint64_t>& before,
                    const std::vector<std::uint64_t>& now) {
    for (std::size_t i = 0; i < now.size(); ++i) {
      const std::uint64_t was = before[i] >> 20, is = now[i] >> 20;
      say(attacked_->name(i) + ": " + std::to_string(is) + " MB, " + std::to_string(was) +
          " MB before");
      // In a short run the databases' caches are still filling.
      const bool judged = !options_.sanitized && options_.seconds >= kMemoryShowsAfterS;
      if (judged) check(is <= was + was / 5, attacked_->name(i) + " holds more memory");
    }
  }

  static constexpr std::uint32_t kMemoryShowsAfterS = 300;
  const char* const what_;
  const TrialOptions options_;
  bool good_ = true;
  std::unique_ptr<cluster::Nodes> attacked_, control_;
  std::unique_ptr<Innocent> innocent_, beside_;
};

/// Damages some messages, repeats some, and changes the order of some.
void disturb(std::vector<Message>& messages, const Message& other, Mutator& mutator,
             base::Random& random) {
  const std::uint64_t one_in = random.between(2, 30);
  for (std::size_t i = 1; i < messages.size(); ++i) {
    if (random.chance(one_in)) messages[i] = mutator.damage(messages[i], other);
    if (random.chance(60)) std::swap(messages[i], messages[i - 1]);
    if (random.chance(60)) messages.insert(messages.begin() + static_cast<long>(i), messages[i]);
  }
}

/// Recorded messages between members, which the attack sends again.
class PeerVoices {
 public:
  PeerVoices(PeerCalls calls, std::uint64_t seed) : calls_(std::move(calls)), random_(seed) {}

  const PeerCall* draw(std::size_t member) {
    const auto& kinds = calls_.by_member[member];
    if (kinds.empty()) return nullptr;
    auto kind = kinds.begin();
    std::advance(kind, static_cast<long>(random_.below(kinds.size())));
    return &kind->second[random_.below(kind->second.size())];
  }
  /// The call with this question number.
  static Message numbered(const PeerCall& call, std::uint32_t question) {
    Message message = call.message;
    for (std::size_t i = 0; i < 4; ++i) {
      message[call.question_at + i] = static_cast<char>(question >> (8 * i));
    }
    return message;
  }

 private:
  const PeerCalls calls_;
  base::Random random_;
};

}  // namespace

bool attack_clients(const TrialOptions& options) {
  Trial trial("client port", options);
  if (!trial.good()) return false;
  std::vector<std::string> missing;
  const std::vector<Conversation> recorded = record_clients(trial.nodes(), missing);
  for (const auto& each : missing) trial.check(false, "the recorder never calls " + each);
  const Protected kept = trial.begin_innocents();
  base::Random random(options.seed);
  Mutator mutator(options.seed + 1);
  Absurd absurd(options.seed + 2);
  const auto any = [&]() -> const Conversation& { return recorded[random.below(recorded.size())]; };
  const NextConversation next = [&] {
    Conversation said;
    if (random.chance(3)) {
      said = absurd.to_client_port(static_cast<unsigned>(random.between(1, 8)));
    } else {
      said = any();
      const Conversation& other = any();
      disturb(said.messages, other.messages[random.below(other.messages.size())], mutator, random);
    }
    said.member = random.below(trial.nodes().size());
    std::erase_if(said.messages, [&](const Message& each) { return would_harm(each, kept); });
    return said;
  };
  std::vector<std::uint16_t> ports;
  for (std::size_t i = 0; i < 3; ++i) ports.push_back(trial.nodes().client_port(i));
  trial.run(ports, next, true);
  return trial.good();
}

bool attack_etcd(const TrialOptions& options) {
  Trial trial("port for clients of etcd", options);
  if (!trial.good()) return false;
  const std::vector<Conversation> recorded = record_etcd(trial.nodes());
  trial.check(!recorded.empty(), "there is no etcdctl; run scripts/setup tests");
  if (!trial.good()) return false;
  const Protected kept = trial.begin_innocents();
  base::Random random(options.seed);
  Mutator mutator(options.seed + 1);
  const auto any = [&]() -> const Conversation& { return recorded[random.below(recorded.size())]; };
  const NextConversation next = [&] {
    Conversation said = any();
    if (random.chance(2)) {
      damage_fields(said, random);
    } else if (!random.chance(4)) {
      const Conversation& other = any();
      disturb(said.messages, other.messages[random.below(other.messages.size())], mutator, random);
    }
    if (would_harm(said, kept.prefix)) said.messages.resize(1);
    said.member = random.below(trial.nodes().size());
    return said;
  };
  std::vector<std::uint16_t> ports;
  for (std::size_t i = 0; i < 3; ++i) ports.push_back(trial.nodes().members().node(i).etcd_port);
  trial.run(ports, next, true);
  return trial.good();
}

bool attack_members(const TrialOptions& options, Forgery forgery) {
  const bool strict = forgery == Forgery::kNone;
  Trial trial(strict ? "peer port" : "peer port, forged messages", options);
  if (!trial.good()) return false;
  PeerCalls calls = record_members(trial.nodes());
  trial.note_missing(calls.missing);
  PeerVoices voices(std::move(calls), options.seed + 3);
  trial.begin_innocents();
  std::vector<client::MemberStatus> members;
  std::vector<std::uint16_t> ports;
  for (std::size_t i = 0; i < 3; ++i) {
    members.push_back(trial.nodes().status(i).value_or(client::MemberStatus()));
    ports.push_back(trial.nodes().peer_port(i));
  }
  base::Random random(options.seed);
  Mutator mutator(options.seed + 1);
  Absurd absurd(options.seed + 2);
  const NextConversation next = [&] {
    const std::size_t member = random.below(members.size());
    const client::Header& header = members[member].header;
    Conversation said =
        absurd.to_peer_port(header.cluster, header.member, random.chance(3) ? 4 : 0, !strict);
    said.member = member;
    for (std::uint64_t i = random.between(1, 30); i > 0; --i) {
      const PeerCall* call = voices.draw(member);
      if (call == nullptr) break;
      Message message =
          PeerVoices::numbered(*call, static_cast<std::uint32_t>(said.messages.size()));
      if (!strict && random.chance(2)) message = mutator.forge(message, random.chance(4));
      if (random.chance(strict ? 2 : 8)) message = mutator.damage(message, call->message);
      said.messages.push_back(std::move(message));
    }
    return said;
  };
  trial.run(ports, next, strict);
  return trial.good();
}

}  // namespace fuzz
