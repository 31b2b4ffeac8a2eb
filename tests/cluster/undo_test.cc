// `holdfast undo` against real members. HOLDFAST_LIMITS=all lets LimitsOfUndo delete 100,000 keys.
#include <gtest/gtest.h>
#include <sys/wait.h>

#include <csignal>
#include <cstdlib>
#include <map>
#include <nlohmann/json.hpp>
#include <random>
#include <sstream>

#include "base/clock.h"
#include "base/duration.h"
#include "cli/history/undo_past.h"
#include "cli/history/undo_report.h"
#include "lab/process.h"
#include "tests/cluster/caller.h"
#include "tests/cluster/writers.h"

namespace cluster {
namespace {

using client::ctl::UndoFate;

class Undo : public testing::Test {
 protected:
  using Words = std::vector<std::string>;
  using Pairs = std::map<std::string, std::string>;
  using Counts = std::map<std::string, int>;

  explicit Undo(std::size_t members = 1) : nodes_(members) {}
  void SetUp() override {
    ASSERT_TRUE(nodes_.wait_ready());
    caller_.emplace(nodes_);
  }

  /// Calls without any retry but those of the client.
  client::ctl::UndoCalls calls() {
    return {[this](kv::Transaction read) { return caller_->wait(caller_->client().read(read)); },
            [this](kv::Transaction write) { return caller_->wait(caller_->client().write(write)); },
            [this](base::SessionId session, std::uint64_t sequence) {
              return caller_->wait(caller_->client().resolve(session, sequence));
            }};
  }
  base::Revision commit(std::vector<kv::Operation> operations) {
    const client::Outcome outcome = calls().write({.then = std::move(operations)});
    EXPECT_TRUE(outcome.status.is_ok()) << outcome.status.to_string();
    return outcome.result.revision;
  }
  base::Revision put(const std::string& key, const std::string& value, base::LeaseId lease = {}) {
    return commit({kv::PutOperation{.key = key, .value = value, .lease = lease}});
  }
  base::Revision del(const std::string& key, const std::string& end = "") {
    return commit({kv::DeleteOperation{{key, end}}});
  }
  /// Puts the keys a/100000, a/100001 and so on.
  base::Revision fill(int keys) {
    base::Revision revision;
    for (int next = 0; next < keys;) {
      std::vector<kv::Operation> puts;
      for (; next < keys && puts.size() < kv::Limits{}.operations; ++next)
        puts.emplace_back(kv::PutOperation{key_at(next), "value " + std::to_string(next)});
      revision = commit(std::move(puts));
    }
    return revision;
  }
  static std::string key_at(int number) { return "a/" + std::to_string(100'000 + number); }
  Pairs state(base::Revision revision = {}, base::HybridTime time = {}) {
    const client::Outcome outcome = client::ctl::read_range(
        calls().read, {.range = range_, .revision = revision, .time = time, .uncounted = true});
    Pairs pairs;
    for (const auto& item : std::get<kv::RangeResult>(outcome.result.results.at(0)).items)
      pairs[item.key] = item.value;
    return pairs;
  }

  static std::string text(base::Revision revision) { return std::to_string(revision.value); }
  Ended undo(const std::string& to, Words words, const std::string& input = "") {
    words.insert(words.begin(), {"undo", "--prefix", "a/", "--to", to});
    return nodes_.holdfast(words, kPatienceMs, input);
  }
  static bool full_size() { return std::getenv("HOLDFAST_LIMITS") != nullptr; }
  static std::uint64_t patience_ms() { return kPatienceMs * time_scale() * (full_size() ? 10 : 1); }
  /// Runs a command that `undo` has printed, without the environment of that run.
  static Ended paste(const std::string& command) {
    return run({"/bin/sh", "-c", "holdfast() { \"$0\" \"$@\"; }; " + command, holdfast_path()}, {},
               patience_ms());
  }
  /// The object `name` in one of the lines.
  static nlohmann::json part(const std::string& lines, const std::string& name) {
    std::istringstream stream(lines);
    for (std::string line; std::getline(stream, line);) {
      const auto json = nlohmann::json::parse(line);
      if (json.contains(name)) return json[name];
    }
    ADD_FAILURE() << "no " << name << " in: " << lines;
    return {};
  }
  /// Those that are not 0.
  static Counts counts(const nlohmann::json& part) {
    auto all = part.at("keys").get<Counts>();
    std::erase_if(all, [](const auto& each) { return each.second == 0; });
    return all;
  }
  static Counts result_of(const Ended& ended) {
    EXPECT_EQ(ended.exit_code, 0) << ended.err;
    return counts(part(ended.out, "result"));
  }
  static void expect_in(const std::string& text, const std::string& wanted) {
    EXPECT_NE(text.find(wanted), std::string::npos) << wanted << " is not in: " << text;
  }

  /// Runs the undo in this process, so that a test can act between two of its calls.
  base::Status undo_with(const client::ctl::UndoCalls& with, base::Revision to,
                         base::Revision from) {
    return undo_keys(with, {range_, to, from, true}, client::ctl::UndoStep::kWrite,
                     [this](UndoFate fate, const std::string& key) { report_.add(fate, key); });
  }
  Counts reported() const { return counts({{"keys", nlohmann::json(report_.json())}}); }

  const kv::KeyRange range_{"a/", "a0"};
  Nodes nodes_;
  std::optional<Caller> caller_;
  client::ctl::UndoReport report_;
};

TEST_F(Undo, ShowsAPlanAsksAndWritesOnlyWhatItMay) {
  const base::LeaseId lease(7);
  commit({kv::GrantOperation{lease, 3'600'000}});
  for (const char* key : {"a/gone", "a/changed", "a/same", "a/leased-now", "a", "a0"})
    put(key, "old");
  put("a/empty", "");
  const std::string to = text(put("a/leased-then", "old", lease));
  for (const char* key : {"a/gone", "a/empty", "a/leased-then", "a", "a0"}) del(key);
  for (const char* key : {"a/changed", "a/new"}) put(key, "new");
  for (const char* key : {"a/leased-now", "a/new-leased"}) put(key, "new", lease);
  const base::Revision from = put("a/same", "old");
  const Pairs damaged = state();

  const Ended dry = undo(to, {"--dry-run", "--yes", "--list"});
  EXPECT_EQ(dry.exit_code, 0) << dry.err;
  for (const char* words : {"not atomic", "recreate a/gone\n", "leased a/leased-then\n"})
    expect_in(dry.out, words);
  expect_in(dry.out, "holdfast undo --prefix a/ --to " + to + " --from " + text(from) + " --yes");
  for (const char* answer : {"", "\n", "n\n", "yesterday\n"}) {
    const Ended refused = undo(to, {}, answer);
    EXPECT_EQ(refused.exit_code, 1);
    expect_in(refused.err, "changed no key");
  }
  ASSERT_EQ(state(), damaged);

  const Ended asked = undo(to, {}, "Y\r\n");
  EXPECT_EQ(asked.exit_code, 0) << asked.err;
  expect_in(asked.err, "Change 3 keys?");
  Pairs wanted = damaged;
  wanted["a/gone"] = wanted["a/changed"] = "old";
  wanted["a/empty"] = "";
  EXPECT_EQ(state(), wanted);
  EXPECT_EQ(state(from), damaged) << "the history stays";
  for (const char* key : {"a", "a0"}) EXPECT_EQ(nodes_.holdfast({"get", key}).exit_code, 3);

  EXPECT_EQ(result_of(undo(to, {"--delete-newer", "-y", "-w", "json"})),
            (Counts{{"delete", 1}, {"leased", 3}, {"unchanged", 4}}));
  wanted.erase("a/new");
  EXPECT_EQ(state(), wanted);
  expect_in(undo(to, {}).out, "Nothing to undo");
}

TEST_F(Undo, KeepsWhatHappensAfterThePlanAlsoWhenItIsResumed) {
  const base::Revision to = fill(7);
  del(key_at(0), key_at(4));
  for (const std::string& key : {key_at(4), key_at(5), key_at(6), key_at(7), key_at(8)})
    put(key, "wrong");
  const std::string resume =
      part(undo(text(to), {"--dry-run", "--delete-newer", "-w", "json"}).out, "plan").at("resume");
  for (const int i : {0, 1, 4, 7}) put(key_at(i), "newer");
  for (const int i : {1, 5}) del(key_at(i));
  EXPECT_EQ(result_of(paste(resume)),
            (Counts{{"recreate", 2}, {"revert", 1}, {"delete", 1}, {"newer_write", 5}}));
  del(key_at(2));
  const Ended again = paste(resume);
  EXPECT_EQ(result_of(again), (Counts{{"already_undone", 3}, {"newer_write", 6}}));
  EXPECT_EQ(counts(part(again.out, "plan")), result_of(again));
  EXPECT_EQ(state(), (Pairs{{key_at(0), "newer"},
                            {key_at(3), "value 3"},
                            {key_at(4), "newer"},
                            {key_at(6), "value 6"},
                            {key_at(7), "newer"}}));
}

TEST_F(Undo, KeepsWhatHappensRightBeforeItsWrite) {
  const base::Revision to = fill(5);
  del(key_at(0), key_at(3));
  for (const int i : {3, 4}) put(key_at(i), "wrong");
  const base::Revision from = put(key_at(5), "wrong");
  client::ctl::UndoCalls racing = calls();
  racing.write = [this, first = true](kv::Transaction write) mutable {
    if (std::exchange(first, false)) {
      for (const int i : {0, 1, 3, 5}) put(key_at(i), "newer");
      for (const int i : {1, 4}) del(key_at(i));
    }
    return calls().write(std::move(write));
  };
  ASSERT_TRUE(undo_with(racing, to, from).is_ok());
  EXPECT_EQ(reported(), (Counts{{"recreate", 1}, {"newer_write", 5}}));
  EXPECT_EQ(state(), (Pairs{{key_at(0), "newer"},
                            {key_at(2), "value 2"},
                            {key_at(3), "newer"},
                            {key_at(5), "newer"}}));
}

TEST_F(Undo, CountsEachKeyOnceWhenCallsFail) {
  const base::Revision to = fill(1000), from = del("a/", "a0");
  client::ctl::UndoCalls failing = calls();
  const auto failure = [](base::Code code) {
    client::Outcome outcome;
    outcome.status = {code, ""};
    return outcome;
  };
  int reads = 0, writes = 0;
  failing.read = [&](kv::Transaction read) {
    if (++reads == 3) return failure(base::Code::kNoLeader);
    return calls().read(std::move(read));
  };
  // The first write never arrives. The answers to the others are lost.
  failing.write = [&](kv::Transaction write) {
    client::Outcome lost = failure(base::Code::kTimeout);
    lost.session = caller_->client().session();
    lost.sequence = ++writes == 1 ? 1000 : calls().write(std::move(write)).sequence;
    return lost;
  };
  const base::Status status = undo_with(with_patience(failing, kPatienceMs), to, from);
  ASSERT_TRUE(status.is_ok()) << status.to_string();
  EXPECT_EQ(writes, 3);
  EXPECT_EQ(reported(), (Counts{{"recreate", 1000}}));
  EXPECT_TRUE(state() == state(to));
}

TEST_F(Undo, WithoutAFileStopsWhenACompactionOvertakesItAndRefusesWhatIsGone) {
  const base::Revision to = fill(1000), from = del("a/", "a0");
  client::ctl::UndoCalls overtaken = calls();
  overtaken.write = [&](kv::Transaction write) {
    client::Outcome outcome = calls().write(std::move(write));
    put(key_at(999), "newer");
    commit({kv::CompactOperation{del(key_at(999))}});
    return outcome;
  };
  EXPECT_EQ(undo_with(overtaken, to, from).code(), base::Code::kCompacted);
  const Pairs left = state();
  EXPECT_FALSE(left.contains(key_at(999)));
  EXPECT_EQ(reported(), (Counts{{"recreate", left.size()}}));
  for (const std::string& gone : {text(to), std::string("-1h")}) {
    const Ended refused = undo(gone, {"--yes"});
    EXPECT_EQ(refused.exit_code, 1);
    expect_in(refused.err, "the oldest revision that can be read is");
  }
  for (const char* future : {"99999", "2200-01-01T00:00:00Z"})
    EXPECT_EQ(part(undo(future, {"-y", "-w", "json"}).err, "error")["code"], "future-revision");
  EXPECT_TRUE(state() == left);
}

TEST_F(Undo, FindsARevisionForEachTime) {
  std::mt19937 random(1);
  std::vector<std::pair<base::Revision, base::HybridTime>> moments;
  for (int i = 0; i < 80; ++i) {
    const std::string key = random() % 4 == 0 ? "outside" : key_at(static_cast<int>(random() % 5));
    const base::Revision revision = random() % 2 == 0 ? put(key, std::to_string(i)) : del(key);
    const auto versions = client::ctl::read_history(calls().read, {key, {}, 1}).result.results;
    for (const kv::Event& event : std::get<kv::HistoryResult>(versions.at(0)).events)
      if (event.item.modify_revision == revision) moments.emplace_back(revision, event.item.time);
  }
  ASSERT_GT(moments.size(), 40u);
  const base::Revision newest = moments.back().first;
  for (const std::size_t first : {0, 30}) {
    if (first > 0) commit({kv::CompactOperation{moments[first].first}});
    for (std::size_t i = first; i < moments.size(); ++i) {
      const auto [revision, time] = moments[i];
      const auto found = client::ctl::revision_of_time(calls().read, range_, time, newest);
      ASSERT_TRUE(found.is_ok()) << found.status().to_string();
      EXPECT_GE(found->value, revision.value);
      EXPECT_EQ(state(found.value()), state({}, time)) << revision.value;
    }
  }
  EXPECT_EQ(client::ctl::revision_of_time(calls().read, range_, moments[0].second, newest)
                .status()
                .code(),
            base::Code::kCompacted);
}

TEST_F(Undo, TakesARevisionByItsOwnFlagAndDrawsABarOnATerminal) {
  const std::string to = text(fill(3));
  del("a/", "a0");
  EXPECT_EQ(undo(to, {"--to-rev", to}).exit_code, 2);
  EXPECT_EQ(nodes_.holdfast({"undo", "--prefix", "a/"}).exit_code, 2);
  EXPECT_EQ(nodes_.holdfast({"undo", "--prefix", "a/", "--to-rev", "0"}).exit_code, 2);
  const std::string command =
      holdfast_path() + " undo --timeout 30s --prefix a/ --yes --to-rev " + to;
  const Ended ended = run({"script", "--quiet", "--return", "--command", command, "/dev/null"},
                          {nodes_.environment()});
  EXPECT_EQ(ended.exit_code, 0) << ended.out;
  expect_in(ended.out, "\r[" + std::string(30, '#') + "] changed 3 of 3 keys");
}

TEST_F(Undo, TakesTimesAsGetDoes) {
  fill(2);
  const base::Revision to = del(key_at(0));
  const std::uint64_t second = base::wall_ms() / 1000 + 1;
  ASSERT_TRUE(wait_until([&] { return base::wall_ms() > second * 1000 + 10; }));
  del(key_at(1));
  for (const std::string& time :
       {std::to_string(second), std::to_string(second * 1000), base::format_moment(second * 1000)})
    EXPECT_EQ(part(undo(time, {"--dry-run", "-w", "json"}).out, "plan")["to"], to.value) << time;
  put("a/new", "v");
  EXPECT_EQ(result_of(undo("-10m", {"-w", "json"})), (Counts{{"newer_key", 1}}));
  expect_in(undo("10m", {}).err, "write -10m");
  for (const char* wrong : {"10m", "0", "", "soon", "2026-11-30T05:00", "99999999999999999999"})
    EXPECT_EQ(undo(wrong, {}).exit_code, 2) << wrong;
  EXPECT_EQ(undo("-10m", {"--from", "3"}).exit_code, 2);
  EXPECT_EQ(undo("3", {"--from", "2"}).exit_code, 2);
  EXPECT_EQ(nodes_.holdfast({"undo", "--to", "2"}).exit_code, 2) << "all keys need --all";
}

TEST_F(Undo, BringsBackTheLargestValuesUnderABinaryPrefix) {
  const kv::Limits limits;
  const std::string prefix("a/\0'\\ \xff", 7);
  base::Revision to;
  for (char i = 0; i < 6; ++i) {
    std::string key = prefix + i;
    key.resize(limits.key_bytes, '\xff');
    to = put(key, std::string(i < 2 ? limits.value_bytes : 400'000, i));
  }
  for (char i = 10; i < 14; ++i) to = put(prefix + i, "small");
  Pairs wanted = state();
  del("a/", "a0");
  const Ended plan = nodes_.holdfast({"undo", "--hex", "--prefix", "a/\\x00'\\\\ \\xff", "--to",
                                      text(to), "--dry-run", "-w", "json"});
  // Their histories do not fit into one reply.
  for (char i = 10; i < 13; ++i) put(prefix + i, wanted[prefix + i] = std::string(600'000, i));
  const Ended resumed = paste(part(plan.out, "plan").at("resume"));
  EXPECT_EQ(result_of(resumed), (Counts{{"recreate", 7}, {"newer_write", 3}}));
  EXPECT_EQ(counts(part(resumed.out, "plan")), result_of(resumed));
  EXPECT_TRUE(state() == wanted);
}

TEST_F(Undo, WritesNothingWithoutThePermissionForAllKeys) {
  const std::string to = text(fill(1000));
  del("a/", "a0");
  const auto as_alice = [&](Words words) {
    words.insert(words.begin(), {holdfast_path(), "--timeout", "20s", "--user", "alice"});
    return run(words, {nodes_.environment(), "HOLDFAST_PASSWORD=secret"});
  };
  for (Words words :
       std::vector<Words>{{"user", "add", "root"},
                          {"user", "add", "alice"},
                          {"role", "add", "app"},
                          {"role", "grant-permission", "app", "read", "a/", "a0"},
                          {"role", "grant-permission", "app", "write", "a/", "a/1009"},
                          {"user", "grant-role", "alice", "app"},
                          {"auth", "enable"}}) {
    words.insert(words.begin(), {holdfast_path(), "--timeout", "20s"});
    ASSERT_EQ(run(words, {nodes_.environment(), "HOLDFAST_NEW_PASSWORD=secret"}).exit_code, 0);
  }
  EXPECT_EQ(as_alice({"undo", "--prefix", "a/", "--to", to, "--dry-run"}).exit_code, 0);
  const Ended denied = as_alice({"undo", "--prefix", "a/", "--to", to, "--yes"});
  EXPECT_EQ(denied.exit_code, 1);
  expect_in(denied.err, "'alice' may not write");
  EXPECT_EQ(as_alice({"get", "--prefix", "a/", "--count-only"}).out, "0\n");
  expect_in(as_alice({"undo", "--prefix", "a/1000", "--to", to, "--yes"}).out, "changed 100 keys");
}

class LimitsOfUndo : public Undo {
 protected:
  LimitsOfUndo() : Undo(3) {}

  void delete_all() {
    ASSERT_EQ(nodes_.holdfast({"del", "--prefix", "a/", "--in-parts"}).out,
              std::to_string(keys_) + "\n");
  }
  /// Deletes all keys, starts an undo, and stops its process half way. Returns that process.
  pid_t stop_half_way(const std::string& to, const std::string& log) {
    for (int attempt = 0; attempt < 5; ++attempt) {
      delete_all();
      std::remove(log.c_str());
      const auto process = lab::spawn(
          {{"/usr/bin/env", nodes_.environment(), "TMPDIR=" + log.substr(0, log.rfind('/')),
            holdfast_path(), "undo", "--prefix", "a/", "--to", to, "--yes", "-w", "json",
            "--time-scale", std::to_string(time_scale())},
           log,
           false});
      const pid_t pid = process.value().pid;
      EXPECT_TRUE(wait_until(patience_ms(), [&] { return exists(keys_ / 2); })) << read_file(log);
      ::kill(pid, SIGSTOP);
      if (!HasFailure() && !exists(keys_ - 1500)) return pid;
      // On a busy machine the undo can be faster than this test.
      ::kill(pid, HasFailure() ? SIGKILL : SIGCONT);
      ::waitpid(pid, nullptr, 0);
      if (HasFailure()) break;
    }
    return 0;
  }
  bool exists(int number) {
    const client::Outcome outcome = caller_->wait(caller_->client().get(key_at(number)));
    return outcome.status.is_ok() &&
           !std::get<kv::RangeResult>(outcome.result.results.at(0)).items.empty();
  }
  void expect_as_at(const std::string& revision) {
    const Ended now = nodes_.holdfast({"get", "--prefix", "a/"});
    EXPECT_EQ(std::ranges::count(now.out, '\n'), 2 * keys_) << now.err;
    EXPECT_TRUE(now.out == nodes_.holdfast({"get", "--prefix", "a/", "--rev", revision}).out);
  }

  const int keys_ = full_size() ? 100'000 : 10'000;
};

TEST_F(LimitsOfUndo, DeletedKeysComeBackUnderLoadAlsoAfterAKillOrAFailover) {
  const std::string to = text(fill(keys_));
  Writers load({.endpoints = nodes_.endpoints(), .clients = 2, .in_flight = 2});
  ASSERT_TRUE(wait_until([&] { return load.acknowledged() > 0; }));
  const Scratch scratch;
  const std::string log = scratch.path() + "/undo";

  pid_t pid = stop_half_way(to, log);
  ASSERT_NE(pid, 0);
  ::kill(pid, SIGKILL);
  ::waitpid(pid, nullptr, 0);
  Counts resumed = result_of(paste(part(read_file(log), "plan").at("resume")));
  EXPECT_GT(resumed["already_undone"], keys_ / 2);
  EXPECT_GT(resumed["recreate"], 0);
  // The last write of the killed process may arrive so late that it counts as that of another.
  EXPECT_EQ(resumed["already_undone"] + resumed["recreate"] + resumed["newer_write"], keys_);
  expect_as_at(to);

  pid = stop_half_way(to, log);
  ASSERT_NE(pid, 0);
  caller_.reset();
  const std::size_t leader = nodes_.await_leader();
  ::kill(pid, SIGCONT);
  nodes_.kill(leader);
  int status = -1;
  if (!wait_until(patience_ms(), [&] { return ::waitpid(pid, &status, WNOHANG) == pid; }))
    ::kill(pid, SIGKILL);
  ASSERT_EQ(status, 0) << read_file(log);
  EXPECT_EQ(counts(part(read_file(log), "result")), (Counts{{"recreate", keys_}}));
  expect_as_at(to);

  load.stop();
  for (const std::string& wrong : compare_with_cluster(load.history(), "w/", nodes_.endpoints()))
    ADD_FAILURE() << wrong;
}

}  // namespace
}  // namespace cluster
