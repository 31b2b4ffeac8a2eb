// The pure parts of a run with --node and --client. own_store_test.py has real processes.
#include <gtest/gtest.h>

#include "jepsen/history/json_lines.h"
#include "jepsen/nemesis.h"
#include "jepsen/nodes/client_lines.h"
#include "jepsen/nodes/cuts.h"
#include "jepsen/systems/victims.h"

namespace jepsen {
namespace {

Event invocation_of(const std::string& f, const std::string& value) {
  return {.process = 4, .type = Type::kInvoke, .f = f, .value = from_json(value).value()};
}

/// The type and value of the end, or "nonsense".
std::string understood(const Event& call, const std::string& line, bool reads_lists = false) {
  const auto end = read_answer(call, line, reads_lists);
  return end ? std::string(name_of(end->type)) + " " + to_json(end->value) : "nonsense";
}

TEST(ClientLines, ACallHasItsKeyInAFieldAndNullForNoValue) {
  EXPECT_EQ(line_of_call(invocation_of("cas", "[3,[-1,8]]")),
            R"({"process":4,"type":"invoke","f":"cas","key":3,"value":[null,8]})");
  EXPECT_EQ(line_of_call(invocation_of("members", "null")),
            R"({"process":4,"type":"invoke","f":"read","value":null})");
}

TEST(ClientLines, ReadsAreFilledIn) {
  const Event read = invocation_of("read", "[3,null]");
  EXPECT_EQ(understood(read, R"({"type":"ok","value":7})"), "ok [3,7]");
  EXPECT_EQ(understood(read, R"({"type":"ok","f":"read","key":3,"value":"7"})"), "ok [3,7]");
  EXPECT_EQ(understood(read, R"({"type":"ok","value":null})"), "ok [3,-1]");
  EXPECT_EQ(understood(read, R"({"type":"info","value":7})"), "info [3,null]");
  const Event txn = invocation_of("txn", R"([["append",1,5],["r",2,null]])");
  EXPECT_EQ(understood(txn, R"({"type":"ok","value":[["append",1,5],["r",2,null]]})", true),
            R"(ok [["append",1,5],["r",2,[]]])");
}

TEST(ClientLines, NothingDoubtfulPassesForAnAnswer) {
  const Event read = invocation_of("read", "[3,null]"), cas = invocation_of("cas", "[3,[7,8]]");
  for (const char* line : {"hello", "7", "{}", R"({"type":"invoke"})", R"({"type":"ok"})",
                           R"({"type":"ok","value":"seven"})", R"({"type":"ok","value":-1})",
                           R"({"type":"ok","value":[7]})", R"({"type":"ok","key":2,"value":7})"})
    EXPECT_EQ(understood(read, line), "nonsense") << line;
  for (const char* line : {R"({"type":"ok","value":false})", R"({"type":"ok","value":0})",
                           R"({"type":"ok","swapped":false})", R"({"type":"ok","process":5})"})
    EXPECT_EQ(understood(cas, line), "nonsense") << line;
  const Event txn = invocation_of("txn", R"([["w",1,5],["r",2,null]])");
  for (const char* value :
       {R"([["r",2,1]])", R"([["w",1,6],["r",2,1]])", R"([["w",1,5],["r",3,1]])",
        R"([["w",1,5],["r",2,[1]]])", "[null,1]", "null"})
    EXPECT_EQ(understood(txn, R"({"type":"ok","value":)" + std::string(value) + "}"), "nonsense");
}

TEST(NodeFaults, EachPartitionCutsItsOwnLinks) {
  using Links = std::set<Link>;
  const auto cut = [](const char* name) { return links_cut_by(*acts_of(name)->front(), 3, {1}); };
  EXPECT_EQ(cut("isolate"), (Links{{0, 1}, {1, 0}, {1, 2}, {2, 1}}));
  EXPECT_EQ(cut("partition"), cut("isolate"));
  EXPECT_EQ(cut("one-way-out"), (Links{{1, 0}, {1, 2}}));
  EXPECT_EQ(cut("one-way-in"), (Links{{0, 1}, {2, 1}}));
  EXPECT_EQ(cut("bridge"), (Links{{1, 2}, {2, 1}}));
  EXPECT_EQ(cut("slow-link"), Links{});
}

TEST(NodeFaults, EachNodeIsHitInTurnAndNeverTwiceAtOnce) {
  for (std::uint64_t seed = 0; seed < 50; ++seed) {
    const std::size_t nodes = 2 + seed % 4;
    Victims victims(nodes, seed);
    std::set<std::size_t> hit;
    for (std::size_t i = 0; i < nodes; ++i) hit.insert(victims.draw(std::nullopt));
    EXPECT_EQ(hit.size(), nodes);
    for (int i = 0; i < 20; ++i) {
      const std::size_t first = victims.draw(std::nullopt);
      EXPECT_NE(victims.draw(first), first);
    }
  }
}

}  // namespace
}  // namespace jepsen
