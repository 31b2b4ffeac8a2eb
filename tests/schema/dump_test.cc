// Keys as text: what an export writes, and what an import makes of a file.
#include "schema/dump/dump.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <kj/encoding.h>

#include <algorithm>
#include <map>

#include "base/random.h"
#include "schema/dump/writer.h"
#include "tests/base/saved_forms.h"

namespace schema {
namespace {

using Pairs = std::map<std::string, std::string>;
using ::testing::HasSubstr;

struct Loaded {
  Pairs pairs;
  DumpSummary summary;
  std::string error;
};

Loaded load_text(const std::string& text, const std::string& prefix = "") {
  std::FILE* file = std::tmpfile();
  EXPECT_EQ(std::fwrite(text.data(), 1, text.size(), file), text.size());
  std::rewind(file);
  Dump dump;
  Loaded loaded;
  loaded.error = dump.load(file, prefix, nullptr).detail();
  EXPECT_EQ(std::fclose(file), 0);
  if (!loaded.error.empty()) return loaded;
  loaded.summary = dump.summary();
  EXPECT_TRUE(dump.rewind().is_ok());
  while (const auto item = dump.next().value())
    EXPECT_TRUE(loaded.pairs.emplace(item->key, item->value).second);
  EXPECT_EQ(loaded.summary.keys, loaded.pairs.size());
  return loaded;
}

std::string exported(const Pairs& pairs) {
  char* bytes = nullptr;
  std::size_t size = 0;
  std::FILE* file = open_memstream(&bytes, &size);
  DumpWriter writer(file, base::Revision(7), nullptr);
  for (const auto& [key, value] : pairs) EXPECT_TRUE(writer.add(key, value, {}, 0).is_ok());
  EXPECT_TRUE(writer.finish().is_ok());
  EXPECT_EQ(std::fclose(file), 0);
  std::string text(bytes, size);
  std::free(bytes);
  return text;
}

TEST(Dump, AnExportIsReadableWhereItsBytesAreText) {
  EXPECT_EQ(exported({{"größe", "a\n\"b\""}, {"\xff", ""}}), R"({"holdfast_export":1,"revision":7}
{"key":"größe","value":"a\n\"b\""}
{"key_base64":"/w==","value":""}
{"exported_keys":2}
)");
}

TEST(Dump, EachByteAndEachCharacterComesBack) {
  Pairs pairs = {{"empty", ""}, {"zeros", std::string(1536 << 10, '\0')}, {"half", "\xed\xa0\x80"}};
  for (int byte = 0; byte < 256; ++byte)
    pairs[std::string(1, static_cast<char>(byte))] = std::string(2, static_cast<char>(byte));
  for (char32_t code = 1; code <= 0x10ffff; code += code < 0x3000 || code >> 8 == 0xfe ? 1 : 97) {
    if (code >> 11 != 0xd800 >> 11)
      pairs["text" + std::to_string(code >> 14)] += kj::decodeUtf32(kj::arrayPtr(&code, 1)).cStr();
  }
  EXPECT_TRUE(load_text(exported(pairs)).pairs == pairs);
}

TEST(Dump, EachFormatIsReadHoweverItWasSaved) {
  const Pairs pairs = {{"a", "test"}, {"b", ""}};
  for (
      const std::string& text : {
          exported(pairs),
          exported(pairs) + "\xef\xbb\xbf" + exported({{"a", "test"}}),
          std::string("\n{\"value\": \"\", \"key\": \"b\"}\n\n{\n  \"key\": \"a\",\n  \"value\": "
                      "\"test\"\n}"),
          std::string(
              R"([{"holdfast_export":1},{"key":"a","value":"test"},{"key":"b","value":""},{"exported_keys":2}])"),
          std::string(
              R"([{"key":"a","flags":0,"value":"dGVzdA=="},{"key":"b","flags":0,"value":null}])"),
          std::string(R"({"header":{"cluster_id":14841639068965178418,"revision":9},"kvs":[
              {"key":"Yg==","mod_revision":3},{"key":"YQ==","version":1,"value":"dGVzdA=="}],"count":2})"),
          std::string(
              R"({"key":"YQ==","mod_revision":2,"value":"dGVzdA=="} {"key":"Yg==","mod_revision":3})"),
      }) {
    std::string crlf;
    for (const char byte : text) crlf += byte == '\n' ? "\r\n" : std::string(1, byte);
    for (const std::string& form : {text, crlf, "\xef\xbb\xbf" + crlf}) {
      const Loaded loaded = load_text(form);
      EXPECT_EQ(loaded.pairs, pairs) << text << loaded.error;
    }
  }
}

TEST(Dump, Utf16IsNamed) {
  for (const bool is_big_endian : {false, true})
    EXPECT_THAT(load_text(base::as_utf16(exported({{"a", "b"}}), is_big_endian)).error,
                HasSubstr("saved as UTF-16"));
}

TEST(Dump, AFileThatIsCutAnywhereIsRefused) {
  for (const std::string& text :
       {exported({{"a", "1"}, {"b", "2"}}),
        std::string("[{\"key\":\"a\",\"flags\":0,\"value\":\"\"}\n]\n"),
        std::string("{\"header\":{},\"kvs\":[{\"key\":\"YQ==\"}],\"count\":1}\n")}) {
    for (std::size_t size = 1; size + 1 < text.size(); ++size) {
      const std::string error = load_text(text.substr(0, size)).error;
      EXPECT_THAT(error, ::testing::ContainsRegex("^line [0-9]: .* is cut"))
          << text.substr(0, size);
    }
  }
  EXPECT_THAT(load_text(" \n").error, HasSubstr("it is empty"));
}

TEST(Dump, WhatIsWrongIsRefusedWithItsLine) {
  const std::pair<std::string, const char*> cases[] = {
      {"key=value\n", "no JSON"},
      {"42\n", "expected an object"},
      {std::string(3, '\0') + R"({"key":"b","value":""})", "zero byte"},
      {"{\"key\":\"b\",\"value\":\"\xe4\"}\n", "UTF-8"},
      {R"({"key":"b","vaule":"1"})", "\"vaule\" is unknown"},
      {R"({"key":"b"})", "\"value\" is missing"},
      {R"({"key":"b","value":1})", "must be a string"},
      {R"({"key":"","value":"1"})", "key is empty"},
      {R"({"key":"b","key":"c","value":"1"})", "comes twice"},
      {R"({"key":"b","value":"1","value_base64":"MQ=="})", "has both"},
      {R"({"key":"b","value_base64":"*"})", "no base64"},
      {R"({"key":"b","value":"","lease":"7","ttl_ms":1})", "ttl_ms"},
      {R"({"key":"b","value":"","ttl_ms":5000})", "lease"},
      {R"({"key":"a","value":"2"})", "another value or lease in line 1"},
      {R"([{"key":"b","value":"test"}])", "text or base64"},
      {R"({"header":{},"kvs":[{"key":"Yg=="}],"more":true,"count":2})", "--limit"},
      {R"({"header":{},"count":2})", "--count-only"},
      {R"({"header":{},"kvs":[],"count":2})", "--count-only"},
      {R"([{"key":"b","flags":0,"value":"hello world"}])", "no base64"},
      {R"({"holdfast_export":2})", "newer format"},
      {R"({"exported_keys":2})", "had 2 keys, and the file has 1"},
      {R"({"key":")" + std::string(4097, 'k') + R"(","value":""})", "4 KiB"},
      {R"({"key":")" + std::string(17 << 20, 'k'), "16 MiB"},
      {R"({"key":)" + std::string(100'000, '['), "too much"},
  };
  for (const auto& [text, why] : cases) {
    const std::string error = load_text("{\"key\":\"a\",\"value\":\"1\"}\r\n\r\n" + text).error;
    EXPECT_THAT(error, ::testing::StartsWith("line 3: ")) << why;
    EXPECT_THAT(error, HasSubstr(why));
  }
}

TEST(Dump, TextThatLooksEncodedIsNoted) {
  const std::string encoded = R"({"key":"YXBwL3g=","value":"MQ=="})";
  EXPECT_TRUE(load_text(encoded).summary.may_be_encoded);
  EXPECT_FALSE(load_text(R"({"key":"name","value":"test"})" + encoded).summary.may_be_encoded);
  EXPECT_FALSE(load_text(exported({{"YXBwL3g=", "MQ=="}})).summary.may_be_encoded);
}

TEST(Dump, TheSummaryIsOfThePrefixAlone) {
  const std::string text = R"({"key":"a","value":"","lease":"f","ttl_ms":5000}
    {"key":"b","flags":42,"value":""}
    {"header":{"revision":"12"},"kvs":[{"key":"Yw==","lease":7587}]})";
  const DumpSummary all = load_text(text).summary, some = load_text(text, "a").summary;
  EXPECT_EQ(all.revision, 12U);
  EXPECT_EQ(all.line_without_ttl, 3U);
  EXPECT_EQ(all.keys_with_flags, 1U);
  EXPECT_TRUE(all.may_be_keys_only);
  EXPECT_EQ(some.keys, 1U);
  EXPECT_EQ(some.ttl_ms.at(base::LeaseId(15)), 5000U);
  EXPECT_EQ(some.line_without_ttl + some.keys_with_flags, 0U);
}

TEST(SortedKeys, RunsOnDiskAreMergedInEachPass) {
  for (const bool is_sorted : {false, true}) {
    base::Random random(1);
    SortedKeys keys(10'000);
    std::vector<DumpedKey> expected;
    for (std::uint64_t line = 1; line <= 2000; ++line) {
      expected.push_back({std::to_string(is_sorted ? 10'000 + line : random.below(1000)),
                          std::string(random.below(100), '\n'), base::LeaseId(line), line});
      ASSERT_TRUE(keys.add(expected.back()).is_ok());
    }
    std::ranges::stable_sort(expected, {}, &DumpedKey::key);
    for (int pass = 0; pass < 2; ++pass) {
      std::vector<DumpedKey> read;
      ASSERT_TRUE(keys.rewind().is_ok());
      while (const auto item = keys.next().value()) read.push_back(*item);
      EXPECT_TRUE(read == expected);
    }
  }
}

}  // namespace
}  // namespace schema
