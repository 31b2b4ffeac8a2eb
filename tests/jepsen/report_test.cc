// The HTML reports of runs must be complete, must escape what they show, and must load nothing from
// elsewhere. A suite that was interrupted must go on where it stopped.
#include "jepsen/report/report.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <regex>
#include <sstream>

#include "jepsen/report/page.h"
#include "jepsen/report/reigns.h"
#include "jepsen/suite.h"
#include "tests/jepsen/histories.h"

namespace jepsen {
namespace {

namespace fs = std::filesystem;

class Report : public testing::Test {
 protected:
  void SetUp() override {
    folder_ = testing::TempDir() + "holdfast-report-" + std::to_string(getpid());
    fs::create_directories(folder_ + "/logs");
  }
  void TearDown() override { fs::remove_all(folder_); }
  void write(const std::string& name, const std::string& text) const {
    fs::create_directories(fs::path(folder_ + "/" + name).parent_path());
    std::ofstream(folder_ + "/" + name) << text;
  }
  std::string page(const std::string& name = "index.html") const {
    std::ifstream file(folder_ + "/" + name);
    std::stringstream text;
    text << file.rdbuf();
    return text.str();
  }
  std::string folder_;
};

TEST_F(Report, HasVerdictFaultsContradictionAndLogs) {
  write("logs/n1.log", "2026-11-30T17:17:05.647Z info n1: <b>listening</b>\n");
  History history = history_of(R"(
    {:process :harness, :type :info, :f :run, :value {:workload "register", :nemesis "kill",
     :nodes 3, :seed 7, :duration_ms 9000, :retries 0, :started_wall_ms 1796059024647}}
    {:process 0, :type :invoke, :f :write, :value [1 5], :time 1000000}
    {:process 0, :type :ok, :f :write, :value [1 5], :time 2000000}
    {:process :nemesis, :type :info, :f :begin, :time 3000000,
     :value {:number 1, :fault "kill<script>", :targets "n1<script>", :bound_ms 1500}}
    {:process :nemesis, :type :info, :f :proof, :time 4000000,
     :value {:number 1, :text "<script>gone</script>"}}
    {:process 1, :type :invoke, :f :read, :value [1 nil], :time 5000000}
    {:process 1, :type :ok, :f :read, :value [1 9], :time 6000000})");
  const Judgement judgement = check(history);
  ASSERT_EQ(judgement.verdict, Verdict::kInvalid);
  const base::Status written = write_report(folder_, history, judgement);
  ASSERT_TRUE(written.is_ok()) << written.to_string();
  const std::string html = page();
  for (const char* const part :
       {"register × kill, 3 nodes", "class=\"badge invalid\"", "garbage read: ",
        "Anomaly: garbage read", "aria-label=\"the anomaly\"", "&lt;script&gt;gone",
        "holdfast-jepsen run --workload register --nemesis kill --nodes 3 --seed 7", "--no-retries",
        "&lt;b&gt;listening", "</html>"})
    EXPECT_NE(html.find(part), std::string::npos) << part;
  for (const char* const part : {"<script", "http:", "https:", "<b>listening"})
    EXPECT_EQ(html.find(part), std::string::npos) << part;
}

TEST_F(Report, ShowsAFewLinesOfEachNodeAroundAProof) {
  std::string chatty;
  for (int i = 0; i < 2000; ++i)
    chatty += std::to_string(i / 100.0) + " line " + std::to_string(i) + ".\n";
  write("logs/n1.log", chatty);
  write("logs/n2.log", "    7.250 <i>elected\n");
  write("logs/client-1.log", "5.0 of a client\n");
  History history = history_of(R"(
    {:process :harness, :type :info, :f :run, :value {:workload "register", :own_store "nodes"}}
    {:process 0, :type :invoke, :f :write, :value [1 5], :time 5000000000}
    {:process 0, :type :ok, :f :write, :value [1 5], :time 5001000000}
    {:process 1, :type :invoke, :f :read, :value [1 nil], :time 15000000000}
    {:process 1, :type :ok, :f :read, :value [1 -1], :time 15001000000})");
  ASSERT_TRUE(write_report(folder_, history, check(history)).is_ok());
  const std::string html = page(), proof = html.substr(0, html.find("<h2>Checkers"));
  std::size_t at = 0;
  for (const char* part :
       {"around these calls", "line 499.", "process 0 wrote", "line 509.", "&lt;i&gt;elected",
        "after 987 more lines", "line 1499.", "process 1 read", "line 1509."})
    ASSERT_NE(at = proof.find(part, at), std::string::npos) << part << " in " << proof;
  for (const char* part : {"line 496.", "line 510.", "line 1510.", "of a client"})
    EXPECT_EQ(proof.find(part), std::string::npos) << part;
}

TEST_F(Report, CountsASwapThatFoundAnotherValueAsFailedEverywhere) {
  History history = history_of(R"(
    {:process 0, :type :invoke, :f :write, :value [1 5]}
    {:process 0, :type :ok, :f :write, :value [1 5]}
    {:process 0, :type :invoke, :f :cas, :value [1 [4 6]]}
    {:process 0, :type :fail, :f :cas, :value [1 [4 6]], :observed 5})");
  ASSERT_TRUE(write_report(folder_, history, check(history)).is_ok());
  const std::string text = std::regex_replace(page(), std::regex("(<[^>]*>)+"), " ");
  EXPECT_NE(text.find("cas: 0 ok, 1 fail, 0 info"), std::string::npos) << text;
}

TEST_F(Report, AKilledLeaderIsDrawnUntilItDied) {
  write("logs/n1.log",
        "2026-11-30T17:17:05.000Z info n1: became-leader term=1 index=0\n"
        "2026-11-30T17:17:05.001Z info n1: leader-changed term=1 index=0 peer=\"n1\"\n");
  write("logs/n2.log", "2026-11-30T17:17:09.000Z info n2: became-leader term=2 index=7\n");
  write("logs/n3.log",
        "2026-11-30T17:17:10.000Z info n3: became-leader term=3 index=8\n"
        "2026-11-30T17:17:11.500Z info n3: stepped-down term=4 index=9\n");
  const History history = history_of(R"(
    {:process :harness, :type :info, :f :run, :value {:started_wall_ms 1796059024000}}
    {:process :harness, :type :info, :f :process-ended, :value "n1", :time 3000000000}
    {:process :harness, :type :info, :f :end, :time 9000000000})");
  std::string told;
  for (const Reign& reign : reigns_of(read_logs(folder_, history), history))
    told += reign.node + " " + std::to_string(reign.term) + " " + short_number(reign.begin_s) +
            " to " + short_number(reign.end_s) + "; ";
  EXPECT_EQ(told, "n1 1 1.00 to 3.00; n2 2 5.00 to 6.00; n3 3 6.00 to 7.50; ");
}

TEST_F(Report, ASuiteGoesOnWhereItWasLeft) {
  for (const Cell& cell : cells_of("ci"))
    write(cell.name() + "/result.json",
          R"({"name":")" + cell.name() + R"(-1000","verdict":"valid","operations":12,"faults":3})");
  SuiteArguments how;
  how.name = "ci";
  how.out = folder_;
  how.resume = true;
  EXPECT_EQ(run_suite(how), 0) << "all cells have been run, so the suite should end at once";
  EXPECT_NE(page().find("22 of 22 runs valid"), std::string::npos);
  EXPECT_NE(page().find("href=\"register-kill-3/index.html\""), std::string::npos) << page();
  write("set-membership+transfer+kill-3/result.json",
        R"({"name":"set-membership+transfer+kill-3","verdict":"unknown","why":"too little"})");
  EXPECT_EQ(run_suite(how), 1) << "a cell that was not valid should still count as not valid";
  EXPECT_NE(page().find("too little"), std::string::npos);
}

TEST_F(Report, AForeignHistoryStaysTextWhateverItsClock) {
  for (const std::string time : {"", ":time 1796059024647000000", ":time 1"}) {
    History history = history_of(R"(
      {:process "<i>", :type :invoke, :f :read, :key "<i>", :value nil, "<i>" 1 )" +
                                 time + R"(}
      {:process :nemesis, :type :info, :f "start<i>"}
      {:process "<i>", :type :ok, :f :read, :value "<i>", :node "<i>" )" +
                                 (time.empty() ? "" : ":time 1796059025647000000") + "}");
    const Judgement judgement = check(history);
    const std::string html = page_of("<i>", history, judgement);
    EXPECT_EQ(html.find("<i>"), std::string::npos);
    EXPECT_NE(html.find(">process &lt;i&gt;</text>"), std::string::npos);
    EXPECT_EQ(html.find(">start&lt;i&gt; the nemesis</text>") == std::string::npos, time.empty());
    EXPECT_LT(html.size(), 200'000U);
  }
}

}  // namespace
}  // namespace jepsen
