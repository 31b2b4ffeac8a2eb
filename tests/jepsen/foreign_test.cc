// Histories of other systems: values of any type, files in any ordinary form, and no pass for what
// was not understood or not read to its end.
#include <gtest/gtest.h>
#include <unistd.h>

#include <sstream>

#include "jepsen/arguments.h"
#include "jepsen/check_command.h"
#include "jepsen/history/edn.h"
#include "jepsen/history/files.h"
#include "jepsen/history/json_lines.h"
#include "tests/base/saved_forms.h"

namespace jepsen {
namespace {

/// The verdict or "refused", with a "+" if there is a remark.
std::string verdict_on(const std::string& text, std::optional<bool> keyed = {},
                       const CheckOptions& options = {}) {
  std::istringstream file(text);
  auto history = read_history("file", file, keyed);
  if (!history.is_ok()) return "refused";
  const Judgement judgement = check(history.value(), options);
  return name_of(judgement.verdict) + std::string(judgement.remarks.empty() ? "" : "+");
}

std::string edn_event(const std::string& type, const std::string& f, const std::string& value,
                      const std::string& more = "", const std::string& process = "0") {
  return "{:process " + process + " :type :" + type + " :f :" + f + " :value " + value + " " +
         more + "}\n";
}
std::string does(const std::string& f, const std::string& value, const std::string& more = "") {
  return edn_event("invoke", f, value, more) + edn_event("ok", f, value, more);
}
std::string reads(const std::string& value, const std::string& more = "",
                  const std::string& process = "0") {
  return edn_event("invoke", "read", "nil", more, process) +
         edn_event("ok", "read", value, more, process);
}
std::string reads_in_txn(const std::string& value) {
  return edn_event("invoke", "txn", "[[:r :x nil]]") +
         edn_event("ok", "txn", "[[:r :x " + value + "]]");
}
std::string json_call(const std::string& f, const std::string& asked, const std::string& told) {
  const std::string head = R"({"process":0,"f":")" + f + R"(","type":)";
  return head + R"("invoke","value":)" + asked + "}\n" + head + R"("ok","value":)" + told + "}\n";
}

const std::vector<std::string> kJsonValues = {"1",
                                              "\"1\"",
                                              "1.0",
                                              "1.0000001",
                                              "1.0000002",
                                              "true",
                                              "false",
                                              "0",
                                              "\"\"",
                                              "\"a\"",
                                              "\"nil\"",
                                              "18446744073709551615",
                                              "18446744073709551616",
                                              "18446744073709551617",
                                              "-9223372036854775808",
                                              "-9223372036854775807",
                                              "0.10000000000000000001",
                                              "0.1",
                                              "[]",
                                              "[1]",
                                              "[1,2]",
                                              "[2,1]",
                                              "[1,null]",
                                              "[1,-1]",
                                              "[[1,2],[3,4]]",
                                              "[\"a\",\"b\"]",
                                              "[\"a\\\" \\\"b\"]",
                                              "{}",
                                              "{\"a\":1}",
                                              "{\"a\":2}",
                                              "\"\\u00e9\"",
                                              "\"u00e9\""};
const std::vector<std::string> kEdnValues = {"1",
                                             "\"a\"",
                                             ":a",
                                             "a",
                                             "\\a",
                                             "\\\"",
                                             "1/2",
                                             "1.5",
                                             "1.5M",
                                             "##Inf",
                                             "#{1 2}",
                                             "[1 2]",
                                             "[3 4]",
                                             "[1 nil]",
                                             "[1 -1]",
                                             "{1 2}",
                                             "#uuid \"a\"",
                                             "#inst \"a\"",
                                             "#x [1 2]",
                                             "false",
                                             "99999999999999999999N",
                                             "99999999999999999998N",
                                             "\"\\u00e9\"",
                                             "\"u00e9\""};

TEST(ForeignHistories, ValuesOfJsonAreToldApart) {
  for (const std::string& a : kJsonValues) {
    for (const std::string& b : kJsonValues) {
      const std::string text =
          json_call("write", a, a) + json_call("write", b, b) + json_call("read", "null", a);
      ASSERT_EQ(verdict_on(text), a == b ? "valid" : "invalid") << text;
    }
  }
}

TEST(ForeignHistories, ValuesOfEdnAreToldApartInEveryModel) {
  const auto keyed = [](const std::string& key, const std::string& value) {
    return edn_event("invoke", "read", "[" + key + " nil]") +
           edn_event("ok", "read", "[" + key + " " + value + "]");
  };
  for (const std::string& a : kEdnValues) {
    for (const std::string& b : kEdnValues) {
      for (const std::string& text : {
               does("write", a) + reads(b),
               does("write", a) + does("cas", "[" + b + " 7]") + reads("7"),
               does("write", "[:k " + a + "]") + keyed(":k", b),
               does("write", "[" + a + " 7]") + keyed(b, "7"),
               does("write", "7", ":key " + a) + reads("7", ":key " + b),
               does("txn", "[[:w :x " + a + "]]") + reads_in_txn(b),
               does("txn", "[[:append :x " + a + "]]") + reads_in_txn("[" + b + "]"),
               does("add", a) + reads("#{" + b + "}"),
           })
        ASSERT_EQ(verdict_on(text), a == b ? "valid" : "invalid") << text;
    }
  }
}

TEST(ForeignHistories, OneValueMayHaveSeveralSpellings) {
  for (const auto& [a, b] : {std::pair{"{:a 1 :b 2}", "{:b 2, :a 1}"},
                             {"#{1 2}", "#{2 1}"},
                             {"5N", "+5"},
                             {"1.50", "15e-1"},
                             {"[1 2 3]", "(1 #_0 2 3)"},
                             {"\"\\u00e9\\ud83d\\ude00\"", "\"é😀\""}})
    EXPECT_EQ(verdict_on(does("write", a) + reads(b)), "valid") << a;
}

TEST(ForeignHistories, NoCallIsDropped) {
  const std::string two = does("write", "1") + does("write", "2");
  for (const char* process : {"\"1\"", ":client", "-1", "4294967296", "[:n1 3]", ":nemesis"}) {
    EXPECT_EQ(verdict_on(two + reads("1", "", process)), "invalid") << process;
    EXPECT_EQ(verdict_on(two + reads("2", "", process)), "valid") << process;
  }
  EXPECT_EQ(verdict_on(two + reads("1", ":stale false")), "invalid");
  EXPECT_EQ(verdict_on(two + reads("1", ":stale true")), "empty+");
  EXPECT_EQ(verdict_on(two + "#_" + edn_event("invoke", "write", "3") + reads("3")), "invalid");
  EXPECT_EQ(verdict_on(two + edn_event("info", "wrong", "\"it died\"", "", ":n1")), "invalid");
  EXPECT_EQ(verdict_on(two + edn_event("invoke", "start", "nil", "", ":nemesis") + reads("2")),
            "valid");
  EXPECT_EQ(verdict_on(does("add", "1") + reads("[1]") + does("add", "1") + reads("[1]")), "valid");
}

TEST(ForeignHistories, TheVerbsOfAStoreAreWritesAndReads) {
  const auto gets = [](const std::string& value) {
    return edn_event("invoke", "get", "nil") + edn_event("ok", "get", value);
  };
  CheckOptions absent;
  absent.nil_reads = CheckOptions::NilReads::kNoValue;
  for (const char* verb : {"del", "delete"}) {
    const std::string deleted = does("put", "1") + gets("1") + edn_event("invoke", verb, "nil") +
                                edn_event("ok", verb, "1");
    EXPECT_EQ(verdict_on(deleted + gets("nil"), {}, absent), "valid");
    EXPECT_EQ(verdict_on(deleted + gets("1"), {}, absent), "invalid");
  }
}

// The files of two clients are joined, so only the times show whether the read is stale.
TEST(ForeignHistories, TimesOfEachFormOrderTheCalls) {
  using Spell = std::string (*)(int);
  const Spell forms[] = {[](int s) { return std::to_string(s); },
                         [](int s) { return "170000000" + std::to_string(s) + ".25"; },
                         [](int s) { return "170000000000" + std::to_string(s) + ".5"; },
                         [](int s) { return std::to_string(s) + (s % 2 == 0 ? ".5" : ""); },
                         [](int s) { return "\"" + std::to_string(s) + "000000000\""; },
                         [](int s) {
                           return "\"2024-01-01T00:00:0" + std::to_string(s / 2) +
                                  (s % 2 == 0 ? "Z\"" : ".5Z\"");
                         },
                         [](int s) { return "\"2024-01-01T00:00:0" + std::to_string(s) + "Z\""; }};
  for (const Spell spell : forms) {
    const auto call = [&](const char* process, const char* f, const char* value, int began) {
      return edn_event("invoke", f, *f == 'r' ? "nil" : value, ":time " + spell(began), process) +
             edn_event("ok", f, value, ":time " + spell(began + 1), process);
    };
    const auto verdict = [&](int read_at, int written_at) {
      return verdict_on(call("0", "write", "1", 1) + call("0", "read", "1", read_at) +
                        call("1", "write", "2", written_at));
    };
    EXPECT_TRUE(verdict(7, 4).starts_with("unknown")) << spell(1);
    EXPECT_TRUE(verdict(4, 7).starts_with("valid")) << spell(1);
  }
}

TEST(ForeignHistories, TheProofOfAStaleReadHasTheWriteThatOverwroteTheValue) {
  std::istringstream file(does("write", "0") + edn_event("invoke", "write", "1", "", "3") +
                          reads("1", "", "1") + reads("0", "", "2") +
                          edn_event("ok", "write", "1", "", "3"));
  History history = read_history("file", file, {}).value();
  EXPECT_NE(words_of(check(history)).find("process 3 wrote 1"), std::string::npos);
}

TEST(ForeignHistories, WhatIsNotUnderstoodDoesNotPass) {
  const std::string one = does("write", "1");
  for (const std::string& text : {
           one + edn_event("invoke", "fetch", "nil", "", "\"c1\""),
           one + does("delete", ":x"),
           does("cas", "[:x 1 2]"),
           one + edn_event("invoke", "read", "nil") + "{:process 0 :type :ok :f :read :result 2}",
           one + edn_event("invoke", "write", "2") + edn_event("ok", "write", "3"),
           one + reads("2", ":value 1"),
           one + does("write", "2", ":stale 1"),
           does("add", "1") + reads("1"),
           does("add", "1", ":key :a") + reads("[1]", ":key :b"),
           does("write", "[1 1]") + does("read", "[1 nil]") + does("write", "2"),
       })
    EXPECT_EQ(verdict_on(text), "refused") << text;
  for (const std::string& text : {
           does("acquire", ":a") + does("release", ":b"),
           does("write", "0") + does("acquire", "nil"),
           does("write", "[1 1]") + does("versions", "[1 [2]]"),
           one + edn_event("info", "resource", "{:token 1 :admitted \"yes\"}", "", ":holder"),
           one + edn_event("info", "end", "nil", "", ":harness"),
       })
    EXPECT_EQ(verdict_on(text), "unknown") << text;
  EXPECT_EQ(verdict_on(does("acquire", ":a") + does("release", ":b"), true), "invalid");
  EXPECT_EQ(verdict_on(does("acquire", ":a") + does("release", ":b"), false), "valid+");
  EXPECT_EQ(verdict_on(does("write", "1", ":success false") + reads("1")), "unknown+");
  EXPECT_EQ(verdict_on(does("write", "1", ":cached false") + reads("1")), "valid+");
  EXPECT_EQ(verdict_on(does("write", "1", ":time \"noon\"") + reads("1")), "valid+");
  EXPECT_EQ(verdict_on(reads("-1")), "empty+");
  EXPECT_EQ(verdict_on("{\"a\":" + std::string(200'000, '[') + std::string(200'000, ']') + "}"),
            "refused");
}

TEST(ForeignHistories, AReadOfNilMayBeALostWrite) {
  const std::string lost = does("write", "1") + reads("nil");
  EXPECT_EQ(verdict_on(reads("nil") + does("write", "1") + reads("1")), "valid");
  EXPECT_EQ(verdict_on(lost), "unknown");
  CheckOptions options;
  options.nil_reads = CheckOptions::NilReads::kNoValue;
  EXPECT_EQ(verdict_on(lost, {}, options), "invalid");
  options.nil_reads = CheckOptions::NilReads::kAnything;
  EXPECT_EQ(verdict_on(lost, {}, options), "empty+");
  EXPECT_EQ(verdict_on(lost + reads("1"), {}, options), "valid+");
  EXPECT_EQ(verdict_on(does("txn", "[[:append :x 1]]") + reads_in_txn("nil"), {}, options),
            "invalid");
}

TEST(ForeignHistories, ALostWriteOfMinusOneDoesNotPass) {
  EXPECT_EQ(verdict_on(does("write", "-1") + reads("nil")), "unknown+");
  EXPECT_EQ(verdict_on(reads("nil") + does("write", "-1") + reads("-1")), "valid+");
  EXPECT_EQ(verdict_on(reads("-1") + does("write", "-1") + reads("-1")), "valid+");
}

TEST(ForeignHistories, ATransactionNeedsNoF) {
  EXPECT_EQ(verdict_on("{:process 0 :type :invoke :value [[:append :x 1]]}"
                       "{:process 0 :type :ok :value [[:append :x 1]]}" +
                       reads_in_txn("[]")),
            "invalid");
}

TEST(ForeignHistories, WhatIsNotUnderstoodRefutesNothingAndHidesNothing) {
  const std::string locks = does("acquire", ":a") + does("acquire", ":b");
  EXPECT_EQ(verdict_on(locks), "unknown");
  EXPECT_EQ(verdict_on(locks + reads("1", ":key :x")), "invalid");
}

TEST(ForeignHistories, LocksHaveOwnersLeasesAndTokens) {
  const auto by = [](const char* process, const char* f, const std::string& more = "") {
    return edn_event("invoke", f, "nil", more, process) + edn_event("ok", f, "nil", more, process);
  };
  EXPECT_EQ(verdict_on(by("0", "acquire") + by("1", "release") + by("1", "acquire")), "unknown+");
  EXPECT_EQ(verdict_on(does("write", "1", ":token \"10\"") + does("write", "2", ":token 9.0")),
            "invalid");
  const std::string leased = by("0", "acquire", ":time 1 :ttl_ms 2");
  EXPECT_EQ(verdict_on(leased + by("1", "acquire", ":time 2000000")), "invalid");
  EXPECT_EQ(verdict_on(leased + by("1", "acquire", ":time 2000001")), "valid+");
  const std::string unanswered = edn_event("invoke", "acquire", "nil", ":time 1 :ttl_ms 1", "2") +
                                 edn_event("info", "acquire", "nil", ":time 1", "2");
  EXPECT_EQ(verdict_on(unanswered + leased + by("1", "acquire", ":time 2000000")), "invalid");
  EXPECT_EQ(verdict_on(by("0", "acquire", ":token \"a\"") + by("0", "release")), "valid+");
  EXPECT_EQ(verdict_on(does("write", "1", ":token 5") + does("write", "2", ":token 5")), "valid");
  EXPECT_EQ(verdict_on(does("write", "1", ":token 5") + does("write", "2", ":token 4")), "invalid");
}

TEST(ForeignHistories, ThatHaveObservedNothingAreEmptyAndSayWhy) {
  std::istringstream file(does("write", "1") + edn_event("invoke", "read", "nil") +
                          edn_event("fail", "read", "nil", ":error :typo"));
  History history = read_history("file", file).value();
  const std::string words = words_of(check(history));
  EXPECT_NE(words.find("empty: nothing was tested: no read ended ok"), std::string::npos) << words;
  EXPECT_NE(words.find("read: 0 ok, 1 fail, 0 info; look at why none succeeded (typo)"),
            std::string::npos);
  EXPECT_EQ(words.find("valid"), std::string::npos) << words;
  EXPECT_EQ(verdict_on(does("write", "1", ":revision 2")), "empty");
  EXPECT_EQ(verdict_on(does("write", "1", ":revision 2") + does("write", "1", ":revision 3")),
            "valid");
  EXPECT_EQ(verdict_on(does("write", "1", ":key :a") + does("write", "1", ":key :b") +
                       reads("1", ":key :a")),
            "valid+");
}

TEST(ForeignHistories, ManyAcquiresWithoutAnAnswerLeaveALockDecided) {
  std::string text;
  for (int i = 1; i <= 200; ++i) {
    const std::string more = ":ttl_ms 9 :time " + std::to_string(i);
    text += edn_event("invoke", "acquire", "nil", more) + edn_event("info", "acquire", "nil") +
            does("acquire", "nil", more) + does("release", "nil", ":time " + std::to_string(i));
  }
  CheckOptions options;
  options.states_max = 200'000;
  EXPECT_EQ(verdict_on(text, {}, options), "valid+");
  EXPECT_EQ(verdict_on(text + does("acquire", "nil") + does("acquire", "nil"), {}, options),
            "invalid");
}

TEST(ForeignHistories, TimesThatTellAnotherOrderCount) {
  const auto at = [](int time, const char* type, const char* f, const char* value, const char* by) {
    return edn_event(type, f, value, ":time " + std::to_string(time), by);
  };
  const auto history = [&](int read_at) {
    return at(10, "invoke", "write", "1", "0") + at(20, "ok", "write", "1", "0") +
           at(read_at, "invoke", "read", "nil", "1") + at(60, "ok", "read", "1", "1") +
           at(30, "invoke", "write", "2", "0") + at(40, "ok", "write", "2", "0");
  };
  EXPECT_EQ(verdict_on(history(35)), "valid+");
  EXPECT_EQ(verdict_on(history(50)), "unknown+");
}

TEST(ForeignHistories, OneRevisionDoesNotExcuseALongHistory) {
  std::string text = does("write", "[0 1]", ":revision 2");
  for (int i = 0; i < 1200; ++i) text += does("write", "[1 " + std::to_string(i % 3) + "]");
  text += edn_event("invoke", "read", "[1 nil]") + edn_event("ok", "read", "[1 0]");
  EXPECT_EQ(verdict_on(text), "invalid");
}

int exit_code_through_a_pipe(const std::string& text, std::vector<const char*> flags) {
  int ends[2];
  EXPECT_EQ(pipe(ends), 0);
  EXPECT_EQ(write(ends[1], text.data(), text.size()), std::ssize(text));
  close(ends[1]);
  const std::string path = "/dev/fd/" + std::to_string(ends[0]);
  flags.insert(flags.begin(), {"holdfast-jepsen", "check", path.c_str()});
  const Parsed parsed =
      parse_arguments(static_cast<int>(flags.size()), const_cast<char**>(flags.data()));
  const int code = parsed.arguments ? run_check(parsed.arguments->check) : parsed.exit_code;
  close(ends[0]);
  return code;
}

TEST(ForeignHistories, ComeThroughAPipeWithAnyInitialValue) {
  const std::string text = json_call("read", "null", "\"a\"");
  EXPECT_EQ(
      exit_code_through_a_pipe(text + json_call("write", "1", "1") + json_call("read", "null", "1"),
                               {"--initial", "a"}),
      0);
  EXPECT_EQ(exit_code_through_a_pipe(text, {"--initial", "b"}), 1);
  EXPECT_EQ(exit_code_through_a_pipe(reads("nil") + does("cas", "[0 1]") + reads("1"),
                                     {"--initial", "0"}),
            0);
  EXPECT_EQ(exit_code_through_a_pipe(reads("nil"), {"--initial", "0", "--nil-reads", "absent"}), 1);
}

/// Three clients take turns at a register. If `stale`, the last read returns the first value.
std::vector<Value> draw_events(base::Random& random, bool stale) {
  std::vector<Value> events;
  const auto call = [&](const char* f, const Value& asked, const Value& told) {
    Event event;
    event.process = static_cast<std::int64_t>(random.below(3));
    event.type = Type::kInvoke, event.f = f, event.value = asked;
    events.push_back(to_value(event, events.size()));
    event.type = Type::kOk, event.value = told;
    events.push_back(to_value(event, events.size()));
  };
  std::vector<Value> values;
  for (std::uint64_t left = random.between(2, 5); left > 0; --left) {
    const Value text = Value::text_of("é}\"{\\" + std::to_string(left));
    values.push_back(random.chance(2) ? text : Value::list({Value::of(1), text}));
    call("write", values.back(), values.back());
    if (random.chance(2) || values.size() == 1) call("read", Value::nil(), values.back());
  }
  call("read", Value::nil(), stale ? values.front() : values.back());
  return events;
}

/// As JSON or EDN, on one line or many, and perhaps as one vector.
std::string in_some_form(base::Random& random, const std::vector<Value>& events, bool vector) {
  const bool json = random.chance(2), pretty = random.chance(3);
  std::string text = random.chance(3) ? "\n" : "";
  if (vector) text += "[";
  for (const Value& event : events) {
    if (&event != &events.front()) text += vector ? ",\n" : random.chance(4) ? "\n\n" : "\n";
    std::string line = json ? to_json(event) : to_edn(event);
    if (pretty) line = "{\n  " + line.substr(1, line.size() - 2) + "\n}";
    text += line;
  }
  return text + (vector ? "]" : "");
}

TEST(ForeignHistories, GetTheSameVerdictInEveryOrdinaryForm) {
  for (std::uint64_t seed = 0; seed < 1500; ++seed) {
    base::Random random(seed);
    const bool stale = random.chance(2);
    const auto events = draw_events(random, stale);
    std::string text = in_some_form(random, events, random.chance(2));
    text.append(random.below(3), '\n');
    // A file is read in pieces, which may end anywhere.
    if (seed % 100 == 0) text.insert(0, (std::size_t{1} << 18) - random.below(text.size()), ' ');
    ASSERT_EQ(verdict_on(base::saved_somehow(random, text)), stale ? "invalid" : "valid")
        << "seed " << seed << ": " << text;
  }
}

TEST(ForeignHistories, ThatAreCutAreNeverValidWithoutAWord) {
  for (std::uint64_t seed = 0; seed < 12; ++seed) {
    base::Random random(seed);
    const bool vector = random.chance(2);
    const auto events = draw_events(random, false);
    const std::string text = in_some_form(random, events, vector);
    std::size_t passed = 0;
    for (std::size_t size = 0; size < text.size(); ++size) {
      if (size > 0 && text[size - 1] == '\n') continue;
      passed += verdict_on(text.substr(0, size)) == "valid" ? 1 : 0;
    }
    // Lines that stop just after the end of a call are a whole history. Nothing tells of the cut.
    ASSERT_EQ(passed, vector ? 0 : events.size() / 2 - 2) << "seed " << seed << ": " << text;
  }
}

TEST(ForeignHistories, ThatAreDamagedAreNeverValidWithoutAWord) {
  for (std::uint64_t seed = 0; seed < 5000; ++seed) {
    base::Random random(seed);
    std::string text = in_some_form(random, draw_events(random, true), random.chance(2));
    // The last event stays. Damage that takes it away is a cut.
    const std::size_t last = text.rfind('{', text.rfind("index")), at = random.below(last);
    const std::size_t size = std::min(random.between(1, 300), last - at);
    switch (random.below(4)) {
      case 0:
        text.erase(at, size);
        break;
      case 1:
        text.replace(at, size, size, '\0');
        break;
      case 2:
        text.insert(at, text.substr(at, size));
        break;
      default:
        text[at] = static_cast<char>(random.between(0x80, 0xff));
    }
    ASSERT_NE(verdict_on(text), "valid") << "seed " << seed << ": " << text;
  }
}

TEST(ForeignHistories, ATokenMayBeNoFencingToken) {
  const std::string text = does("write", "1", ":token 5") + does("write", "2", ":token 4");
  std::istringstream file(text + reads("2"));
  History history = read_history("file", file).value();
  EXPECT_NE(words_of(check(history)).find("--ignore-tokens"), std::string::npos);
  CheckOptions options;
  options.ignores_tokens = true;
  EXPECT_EQ(verdict_on(text + reads("2"), {}, options), "valid+");
  EXPECT_EQ(verdict_on(text + reads("1"), {}, options), "invalid+");
}

TEST(ForeignHistories, TheSimplestProofComesFirst) {
  std::istringstream file(
      does("write", "1", ":key :a :revision 2") + does("write", "1", ":key :b :revision 3") +
      does("write", "2", ":key :a :revision 4") + reads("1", ":key :a :revision 2"));
  History history = read_history("file", file).value();
  const Judgement judgement = check(history);
  EXPECT_TRUE(judgement.why.starts_with("linearizable: stale read: ")) << judgement.why;
  EXPECT_EQ(judgement.anomalies, "1 stale read");
  EXPECT_EQ(judgement.findings.size(), 1u) << "the revisions prove the same";
}

TEST(ForeignHistories, CountersAndSetsWithKeysGetNoVerdict) {
  const auto reads_key = [](const std::string& key, const std::string& value) {
    return edn_event("invoke", "read", "[" + key + " nil]") +
           edn_event("ok", "read", "[" + key + " " + value + "]");
  };
  const std::string add = does("add", "[7 1]");
  for (const std::string& text :
       {add + reads_key("7", "1"), add + reads_key("7", "#{1}"), reads_key("7", "0") + add,
        does("write", "[7 0]") + add + reads_key("7", "0"), add + reads("[7 1]"),
        add + reads("[7 #{1}]"), reads("[7 0]") + add,
        does("add", "[[1 2] 1]") + reads("[[1 2] 1]"), does("add", "[:a 1]") + reads_key(":a", "1"),
        does("add", "[[1 2] 1]") + reads_key("[1 2]", "1")})
    EXPECT_EQ(verdict_on(text), "refused") << text;
  EXPECT_TRUE(verdict_on(add + reads_key("8", "0")).starts_with("unknown"));
}

TEST(ForeignHistories, ASetMayHoldPairs) {
  const std::string adds = does("add", "[7 1]") + does("add", "[7 2]");
  for (const char* all : {"#{[7 1] [7 2]}", "[[7 1] [7 2]]"})
    EXPECT_TRUE(verdict_on(adds + reads(all)).starts_with("valid")) << all;
  EXPECT_TRUE(verdict_on(adds + reads("#{[7 1]}")).starts_with("invalid"));
  EXPECT_TRUE(verdict_on(does("add", "7") + does("add", "[7 1]") + reads("[7 [7 1]]"))
                  .starts_with("valid"));
  EXPECT_TRUE(
      verdict_on(does("write", "[:x 1]") + adds + reads("#{[7 1] [7 2]}")).starts_with("valid"));
}

}  // namespace
}  // namespace jepsen
