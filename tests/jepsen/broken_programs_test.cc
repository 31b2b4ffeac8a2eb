// Test programs with one defect each, on a small model of a store. No defect may let a broken store
// pass.
#include <gtest/gtest.h>

#include <sstream>

#include "jepsen/check_command.h"
#include "jepsen/history/files.h"
#include "jepsen/history/json_lines.h"

namespace jepsen {
namespace {

enum class Program : std::uint8_t { kRegister, kCounter, kSet, kLock };
constexpr Program kPrograms[] = {Program::kRegister, Program::kCounter, Program::kSet,
                                 Program::kLock};
/// The store is down between the first two.
constexpr std::uint64_t kFaultMs = 2050, kHealedMs = 3050, kExitMs = 6000;

struct Defect {
  std::string name;
  std::uint64_t from_ms = 0, until_ms = kExitMs;  // when it calls
  bool hangs = false;                             // in its first call to a store that is down
  bool loses_a_thread = false;
  bool reconnects = true;
  bool flushes = true;  // false: lines stay in a buffer from just before the fault until the exit
  Type on_error = Type::kInfo;
  std::optional<Type> on_write{};  // how each write and acquire is recorded
  bool reads = true, writes = true;
  std::string omits{};  // a field; with " of TYPE" only in such lines
  std::int64_t ttl_ms = 500;
};

/// Two threads of a program. A broken store forgets its data at the fault, and from then on gives
/// the lock to everybody. Its revisions and tokens go on rising, so they do not betray it.
class ModelRun {
 public:
  ModelRun(Program program, Defect defect, bool is_broken)
      : program_(program), defect_(std::move(defect)), is_broken_(is_broken) {
    for (std::uint64_t ms = defect_.from_ms; ms < defect_.until_ms; ms += 100) {
      now_ms_ = ms;
      if (is_broken && is_down()) stored_.clear();
      if (program == Program::kLock) {
        contend();
      } else {
        for (const int process : {0, 1}) read_and_write(process);
      }
    }
  }

  Judgement as_file() const { return judge(lines_); }
  Judgement as_run() const {
    const auto nemesis = [](const std::string& f, std::uint64_t ms) {
      return R"({"process":"nemesis","type":"info","f":")" + f + R"(","time":)" +
             std::to_string(ms * kNsPerMs) + R"(,"value":{"fault":"kill","targets":"n1"}})" + "\n";
    };
    const std::string harness = R"({"process":"harness","type":"info","f":)";
    return judge(harness + R"("run","value":{"command":"x","nemesis":"kill"}})" + "\n" +
                 nemesis("begin", kFaultMs) + nemesis("proof", kFaultMs) +
                 nemesis("end", kHealedMs) + lines_ + harness + "\"end\"}\n");
  }

 private:
  static Judgement judge(const std::string& text) {
    std::istringstream file(text);
    History history = read_history("model", file).value();
    CheckOptions options;
    options.nil_reads = CheckOptions::NilReads::kNoValue;
    options.states_max = 10'000;
    return check(history, options);
  }
  bool is_down() const { return now_ms_ > kFaultMs && now_ms_ < kHealedMs; }

  void record(int process, Type type, const std::string& f, const Value& value) {
    Value line = Value::map();
    const auto set = [&](const std::string& field, Value of) {
      if (defect_.omits != field && defect_.omits != field + " of " + name_of(type))
        line.set(field, std::move(of));
    };
    const bool is_buffered = ++now_ms_ > 1901 && !defect_.flushes;
    set("time", Value::of(static_cast<std::int64_t>((is_buffered ? kExitMs : now_ms_) * kNsPerMs)));
    set("process", Value::of(process));
    set("type", Value::word(name_of(type)));
    set("f", Value::word(f));
    set("key", Value::word("k"));
    set("value", value);
    if (type == Type::kOk) set("revision", Value::of(revision_));
    if (f == "acquire") set("ttl_ms", Value::of(defect_.ttl_ms));
    if (f == "acquire" && type == Type::kOk) set("token", Value::of(revision_));
    lines_ += to_json(line) + "\n";
  }
  /// Returns whether the call reaches the store. If not, it is over.
  bool invoke(int process, const std::string& f, const Value& value) {
    if (gone_.contains(process)) return false;
    record(process, Type::kInvoke, f, value);
    if (!is_down() && (defect_.reconnects || now_ms_ < kFaultMs)) return true;
    if (defect_.hangs || (defect_.loses_a_thread && process == 1)) {
      gone_.insert(process);
    } else {
      record(process, defect_.on_error, f, value);
    }
    return false;
  }
  bool change(int process, const std::string& f, const Value& value, bool succeeds) {
    if (!defect_.writes || !invoke(process, f, value)) return false;
    revision_ += succeeds ? 1 : 0;
    const Type end = succeeds ? Type::kOk : Type::kFail;
    record(process, f == "release" ? end : defect_.on_write.value_or(end), f, value);
    return succeeds;
  }

  void read_and_write(int process) {
    const bool is_set = program_ == Program::kSet, swaps = program_ == Program::kCounter;
    const Value last = stored_.empty() ? Value::nil() : stored_.back();
    if (defect_.reads && invoke(process, "read", Value::nil()))
      record(process, Type::kOk, "read", is_set ? Value::list(stored_) : last);
    const Value next = Value::of(static_cast<std::int64_t>(now_ms_));
    const char* const f = swaps ? "cas" : is_set ? "add" : "write";
    if (change(process, f, swaps ? Value::list({last, next}) : next, true)) stored_.push_back(next);
  }
  void contend() {
    std::vector<int> holders;
    for (const int process : {0, 1})
      if (change(process, "acquire", {}, holders.empty() || (is_broken_ && now_ms_ > kFaultMs)))
        holders.push_back(process);
    // The first one has lost the lock, if there is a second.
    for (const int process : holders) change(process, "release", {}, process == holders.back());
  }

  const Program program_;
  const Defect defect_;
  const bool is_broken_;
  std::uint64_t now_ms_ = 0;
  std::int64_t revision_ = 1;
  std::vector<Value> stored_;
  std::set<int> gone_;
  std::string lines_;
};

/// These show without the times of the fault.
std::vector<Defect> defects_of_recording() {
  std::vector<Defect> all = {{.name = "records writes as failed", .on_write = Type::kFail},
                             {.name = "records writes as unknown", .on_write = Type::kInfo},
                             {.name = "only reads", .writes = false},
                             {.name = "only writes", .reads = false, .omits = "revision"}};
  for (const std::string field :
       {"time", "time of invoke", "time of ok", "key", "revision", "token", "ttl_ms"})
    all.push_back({.name = "omits " + field, .omits = field});
  return all;
}

TEST(TestPrograms, WithoutADefectTellTheStoresApart) {
  for (const Program program : kPrograms) {
    for (const bool is_broken : {false, true}) {
      const ModelRun model(program, {}, is_broken);
      for (const Judgement& each : {model.as_run(), model.as_file()})
        EXPECT_STREQ(name_of(each.verdict), is_broken ? "invalid" : "valid") << words_of(each);
    }
  }
}

TEST(TestPrograms, NoDefectLetsARunPassOnABrokenStore) {
  std::vector<Defect> defects = {
      {.name = "dies", .until_ms = kFaultMs + 100},
      {.name = "hangs", .hangs = true},
      {.name = "ends early", .until_ms = kFaultMs},
      {.name = "begins late", .from_ms = kFaultMs + 50},
      {.name = "loses a thread", .loses_a_thread = true},
      {.name = "never reconnects", .reconnects = false},
      {.name = "is refused for good", .reconnects = false, .on_error = Type::kFail},
      {.name = "dies with a full buffer", .until_ms = kFaultMs + 100, .flushes = false},
      {.name = "only writes, with revisions", .reads = false},
      {.name = "gives its ttl in seconds", .ttl_ms = 1}};
  std::ranges::copy(defects_of_recording(), std::back_inserter(defects));
  for (const Program program : kPrograms)
    for (const Defect& defect : defects)
      EXPECT_STRNE(name_of(ModelRun(program, defect, true).as_run().verdict), "valid")
          << "program " << static_cast<int>(program) << " " << defect.name;
}

TEST(TestPrograms, NoDefectLetsAFilePassOnABrokenStore) {
  for (const Program program : kPrograms)
    for (const Defect& defect : defects_of_recording())
      EXPECT_STRNE(name_of(ModelRun(program, defect, true).as_file().verdict), "valid")
          << "program " << static_cast<int>(program) << " " << defect.name;
}

TEST(TestPrograms, AnOptionalFieldIsNotNeededOnACorrectStore) {
  for (const Program program : kPrograms) {
    for (const char* field : {"key", "revision", "token", "ttl_ms"})
      EXPECT_EQ(ModelRun(program, {.name = "", .omits = field}, false).as_run().verdict,
                Verdict::kValid);
    EXPECT_EQ(ModelRun(program, {.name = "", .omits = "time"}, false).as_file().verdict,
              Verdict::kValid);
  }
}

TEST(TestPrograms, AreToldWhatTheyLack) {
  for (const auto& [program, defect] : std::vector<std::pair<Program, Defect>>{
           {Program::kRegister, {.name = "no call succeeded after", .reconnects = false}},
           {Program::kRegister, {.name = "no call read a written key", .reads = false}},
           {Program::kRegister, {.name = "no write or acquire succeeded", .writes = false}},
           {Program::kLock, {.name = "contended for a held lock", .loses_a_thread = true}}}) {
    const Judgement judgement = ModelRun(program, defect, false).as_run();
    EXPECT_EQ(judgement.verdict, Verdict::kUnknown);
    EXPECT_NE(judgement.why.find(defect.name), std::string::npos) << judgement.why;
    EXPECT_NE(judgement.why.find("command.log"), std::string::npos) << judgement.why;
  }
}

}  // namespace
}  // namespace jepsen
