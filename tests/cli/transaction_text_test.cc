#include "cli/keys/transaction_text.h"

#include <gtest/gtest.h>

#include <set>

#include "base/text.h"

#include <cstdio>

#include "cli/command/key_words.h"
#include "cli/command/print.h"
#include "tests/base/saved_forms.h"

namespace client::ctl {
namespace {

using kv::CompareResult;
using kv::CompareTarget;

TEST(TransactionText, ReadsWhatEtcdctlReads) {
  auto parsed = parse_transaction(
      "mod(\"key1\") > \"0\"\n"
      "value(\"a b\") != \"x\\\"y\"\n"
      "create(c)=0\n"
      "version(\"d\") < 7\n"
      "\n"
      "put key1 \"overwrote-key1\"\n"
      "get a z --limit=3 --keys-only\n"
      "\n"
      "put key1 \"\"\n"
      "del some --prefix\n"
      "\n");
  ASSERT_TRUE(parsed.is_ok()) << parsed.status().to_string();
  kv::Transaction expected;
  expected.compares = {{"key1", CompareTarget::kModifyRevision, CompareResult::kGreater, 0, ""},
                       {"a b", CompareTarget::kValue, CompareResult::kNotEqual, 0, "x\"y"},
                       {"c", CompareTarget::kCreateRevision, CompareResult::kEqual, 0, ""},
                       {"d", CompareTarget::kVersion, CompareResult::kLess, 7, ""}};
  expected.then = {kv::PutOperation{"key1", "overwrote-key1", false},
                   kv::RangeOperation{{"a", "z"}, 3, true, false}};
  expected.otherwise = {kv::PutOperation{"key1", "", false},
                        kv::DeleteOperation{{"some", "somf"}, false}};
  EXPECT_EQ(parsed.value(), expected);
}

TEST(TransactionText, ComparesMayBeMissing) {
  auto parsed = parse_transaction("\nput a 1\n");
  ASSERT_TRUE(parsed.is_ok());
  EXPECT_TRUE(parsed.value().compares.empty());
  EXPECT_EQ(parsed.value().then.size(), 1u);
  EXPECT_TRUE(parsed.value().otherwise.empty());
}

TEST(TransactionText, AQuotedFlagIsAKey) {
  auto parsed = parse_transaction("\nget \"--prefix\"\n");
  ASSERT_TRUE(parsed.is_ok());
  EXPECT_EQ(std::get<kv::RangeOperation>(parsed.value().then[0]).range.begin, "--prefix");
}

TEST(TransactionText, SingleQuotesHaveNoEscapes) {
  auto parsed = parse_transaction("\nput '--prefix' 'a \\\"b\\\" c'\n");
  ASSERT_TRUE(parsed.is_ok()) << parsed.status().to_string();
  const auto& put = std::get<kv::PutOperation>(parsed.value().then[0]);
  EXPECT_EQ(put.key, "--prefix");
  EXPECT_EQ(put.value, R"(a \"b\" c)");
}

TEST(TransactionText, BinaryBytesByEscape) {
  auto parsed = parse_transaction("\nput \"\\x00\\xff\" v\n");
  ASSERT_TRUE(parsed.is_ok());
  EXPECT_EQ(std::get<kv::PutOperation>(parsed.value().then[0]).key, std::string("\0\xff", 2));
}

TEST(TransactionText, RefusesAndNamesTheLine) {
  for (const char* text : {"\nput a\n", "\nput a b c\n", "\nfrob a\n", "\nget a --bogus\n",
                           "\ndel a --keys-only\n", "\nput \"open\n", "\nput k 'open\n",
                           "\nget a b --prefix\n", "\nget\n", "\nget a --limit=x\n"}) {
    auto parsed = parse_transaction(text);
    ASSERT_FALSE(parsed.is_ok()) << text;
    EXPECT_NE(parsed.status().detail().find("line 2"), std::string::npos) << text;
  }
  for (const char* text : {"value(a) ~ 1\n", "value(a\n", "size(a) = 1\n", "version(a) = x\n",
                           "value(a) = 1 2\n", "put a 1\n", "version() = 1\n"})
    EXPECT_FALSE(parse_transaction(text).is_ok()) << text;
  EXPECT_FALSE(parse_transaction("\n\n\nput a 1\n").is_ok())
      << "a transaction has three sections, and this text has four";
}

kv::Operation txn_operation(const std::string& line) {
  const auto parsed = parse_transaction("\n" + line + "\n");
  EXPECT_TRUE(parsed.is_ok()) << line << ": " << parsed.status().to_string();
  return parsed.is_ok() ? parsed->then.at(0) : kv::Operation();
}
std::string txn_error(const std::string& text) {
  const auto parsed = parse_transaction(text);
  return parsed.is_ok() ? "" : parsed.status().detail();
}

TEST(TransactionText, QuotesAreThoseOfGo) {
  const auto value = [](const std::string& word) { return txn_operation("put k " + word); };
  const auto put = [](const std::string& bytes) {
    return kv::Operation(kv::PutOperation{"k", bytes});
  };
  EXPECT_EQ(value(R"("1\0122\377")"), put("1\n2\xff"));
  EXPECT_EQ(value(R"("\a\b\f\v")"), put("\a\b\f\v"));
  EXPECT_EQ(value(R"("\u0041\u00fc\u20ac\U0001F600")"), put("Aü€😀"));
  EXPECT_EQ(value(R"("\0x")"), put(std::string("\0x", 2)));
  EXPECT_EQ(value("\"a\rb\""), put("a\rb"));
  EXPECT_EQ(value("\"“so”\""), put("“so”"));
  EXPECT_EQ(value("it’s"), put("it’s"));
  EXPECT_EQ(parse_transaction("value(`a\\n`) = `b c`\n")->compares.at(0).value, "b c");
  for (const char* wrong :
       {"\\01", "\\400", "\\8", "\\u12", "\\ud800", "\\U00110000", "\\x-1", "\\"})
    EXPECT_NE(txn_error(std::string("\nput k \"") + wrong + "\""), "") << wrong;
}

TEST(TransactionText, WhatOnlyLooksRightIsRefusedByName) {
  for (const char* text : {"value(“k”) = \"v\"", "value(\"k\") = “v”", "value(\"k\") != ‘v’",
                           "value(\"k\") = „v w“", "\nput “k” v", "\ndel «k»"})
    EXPECT_NE(txn_error(text).find("typographic quote"), std::string::npos) << text;
  EXPECT_NE(txn_error("value(\"k\") =\u00a0\"v\"").find("no-break"), std::string::npos);
  EXPECT_NE(txn_error("\ndel a –prefix").find("long dash"), std::string::npos);
}

TEST(TransactionText, NoMisspeltSignBecomesAPartOfTheValue) {
  const std::set<std::string> known = {"=", "==", "!=", "<", ">"};
  std::vector<std::string> signs{""};
  for (std::size_t i = 0; signs[i].size() < 3; ++i) {
    for (const char each : std::string("=<>!~ ")) signs.push_back(signs[i] + each);
  }
  signs.emplace_back("=/=");
  for (const std::string& sign : signs) {
    for (const std::string value : {"3", " 3", "\"3\"", " '3'"}) {
      const auto parsed = parse_transaction("value(\"k\")" + sign + value);
      ASSERT_EQ(parsed.is_ok(), known.contains(std::string(base::trimmed(sign)))) << sign << value;
      EXPECT_TRUE(!parsed.is_ok() || parsed->compares.at(0).value == "3") << sign << value;
    }
  }
  for (const char* text : {"value(k)<=abc", "value(k) > =abc", "value(k)=>abc", "mod(k) >= 2"})
    EXPECT_NE(txn_error(text).find("swap"), std::string::npos) << text;
  EXPECT_EQ(parse_transaction("value(k) = <none>")->compares.at(0).value, "<none>");
  EXPECT_EQ(parse_transaction("value(k)<\"=3\"")->compares.at(0).value, "=3");
}

TEST(TransactionText, FlagsAreThoseOfEtcdctl) {
  using Operation = kv::Operation;
  const std::string zero(1, '\0');
  EXPECT_EQ(txn_operation("put --lease 1f k v --prev-kv"),
            Operation(kv::PutOperation{"k", "v", true, base::LeaseId{31}}));
  EXPECT_EQ(txn_operation("put k --ignore-value --ignore-lease"),
            Operation(kv::PutOperation{"k", "", false, {}, true, true}));
  EXPECT_EQ(txn_operation("put -- k --v"), Operation(kv::PutOperation{"k", "--v"}));
  EXPECT_EQ(txn_operation("get a --from-key --limit 2 --rev=7 --order ASCEND --consistency=s"),
            Operation(kv::RangeOperation{{"a", zero}, 2, false, false, base::Revision{7}}));
  EXPECT_EQ(txn_operation("del a --prefix=false --prev-kv=true"),
            Operation(kv::DeleteOperation{{"a", ""}, true}));
  EXPECT_EQ(txn_operation("del --all"), Operation(kv::DeleteOperation{{zero, zero}}));
  for (const char* line : {"put k v --lease", "get k --prev-kv", "get k --order DESCEND",
                           "del k --rev 3", "del k --prefix=no", "put k v --ignore-value",
                           "get k --prefix --from-key", "get k --min-mod-rev=2"})
    EXPECT_NE(txn_error(std::string("\n") + line), "") << line;
}

TEST(TransactionText, PreviousValuesArePrinted) {
  Outcome outcome;
  outcome.result.succeeded = true;
  outcome.result.results = {kv::PutResult{kv::KeyValue{"a", "1"}},
                            kv::DeleteResult{1, {kv::KeyValue{"b", "2"}}}};
  EXPECT_EQ(simple_txn(outcome, {}, false), "SUCCESS\n\nOK\na\n1\n\n1\nb\n2\n");
  EXPECT_NE(json_of_txn(outcome).find(R"("prev_kvs":[{"key":"Yg==")"), std::string::npos);
}

/// Draws some bytes, and returns one of the ways to write them.
std::string draw_word(base::Random& random, std::string& bytes) {
  std::string word = "\"";
  for (std::uint64_t left = random.between(1, 6); left > 0; --left) {
    const auto byte = static_cast<unsigned>(random.below(256));
    bytes += static_cast<char>(byte);
    char text[16];
    if (byte >= ' ' && byte < 0x7f && byte != '"' && byte != '\\' && random.chance(2))
      std::snprintf(text, sizeof text, "%c", byte);
    else if (byte < 0x80 && random.chance(3))
      std::snprintf(text, sizeof text, random.chance(2) ? "\\u%04x" : "\\U%08X", byte);
    else
      std::snprintf(text, sizeof text, random.chance(2) ? "\\x%02x" : "\\%03o", byte);
    word += text;
  }
  return word + "\"";
}

TEST(TransactionText, SaysTheSameHoweverItIsWrittenAndSaved) {
  for (std::uint64_t seed = 0; seed < 2000; ++seed) {
    base::Random random(seed);
    kv::Transaction meant;
    std::string text;
    for (std::uint64_t left = random.below(3); left > 0; --left) {
      kv::Compare& compare = meant.compares.emplace_back();
      compare.target = CompareTarget::kValue;
      text += (random.chance(2) ? "val(" : "value(") + draw_word(random, compare.key);
      text += (random.chance(2) ? ") = " : ")=") + draw_word(random, compare.value) + "\n";
    }
    for (auto* operations : {&meant.then, &meant.otherwise}) {
      if (operations == &meant.otherwise && meant.compares.empty()) break;
      text += "\n";
      for (std::uint64_t left = random.below(3); left > 0; --left) {
        kv::PutOperation put;
        put.lease.value = random.below(10);
        const std::string flag =
            (random.chance(2) ? " --lease " : " --lease=") + std::to_string(put.lease.value);
        const bool flag_first = random.chance(2);
        text += "put" + (flag_first ? flag : "") + " " + draw_word(random, put.key);
        text += "\t" + draw_word(random, put.value) + (flag_first ? "" : flag) + "\n";
        operations->emplace_back(put);
      }
    }
    if (random.chance(2)) text.pop_back();
    const auto parsed = parse_transaction(base::saved_somehow(random, text));
    ASSERT_TRUE(parsed.is_ok()) << "seed " << seed << ": " << parsed.status().to_string();
    ASSERT_EQ(parsed.value(), meant) << "seed " << seed << ": " << text;
  }
}

TEST(PrefixEnd, IsTheFirstKeyAfterThePrefix) {
  EXPECT_EQ(prefix_end("a"), "b");
  EXPECT_EQ(prefix_end("a\xff"), "b");
  EXPECT_EQ(prefix_end("\xff\xff"), std::string(1, '\0'));
  EXPECT_EQ(prefix_end(""), std::string(1, '\0'));
}

}  // namespace
}  // namespace client::ctl
