#include "server/door/audit_log.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <functional>
#include <set>

namespace server {
namespace {

/// What the work writes into the log.
std::string log_of(const std::function<void(LogSink&)>& work) {
  std::FILE* file = std::tmpfile();
  {
    LogSink lines({.node = "n1", .fd = ::fileno(file)});
    work(lines);
  }
  std::rewind(file);
  std::string all;
  for (int c = std::fgetc(file); c != EOF; c = std::fgetc(file)) all += static_cast<char>(c);
  std::fclose(file);
  return all;
}

TEST(Audit, TellsEachChangeFromAllOthers) {
  const std::string name(256, 'x'), to_the_end(kv::kToTheEnd);
  kv::Transaction transaction;
  for (const kv::Permission& each :
       {kv::Permission{{"a", ""}, true, false}, kv::Permission{{"a", to_the_end}, true, false},
        kv::Permission{{"a", "b"}, true, false}, kv::Permission{{"a", ""}, false, true},
        kv::Permission{{"a", ""}, true, true}}) {
    transaction.then.emplace_back(kv::RightsOperation{
        .kind = kv::RightsOperation::Kind::kGrantPermission, .role = name, .permission = each});
  }
  const std::vector<std::string> changes = audited(transaction);
  EXPECT_EQ(std::set<std::string>(changes.begin(), changes.end()).size(), 5u);
  const std::string log =
      log_of([&](LogSink& lines) { audit(lines, {}, changes, base::Status::ok()); });
  for (const std::string& each : changes)
    EXPECT_NE(log.find("\"" + each + "\""), std::string::npos) << each << " is not in " << log;
}

TEST(FailedLogins, AFloodOfThemFillsNoLog) {
  const std::string all = log_of([](LogSink& lines) {
    FailedLogins failed(lines);
    const Caller caller{.address = "10.0.0.7:5000"};
    for (std::uint64_t i = 0; i < 100; ++i) failed.add(caller, "alice", 1000 + i);
    failed.tick(60'000);
    failed.tick(61'000);
    failed.tick(500'000);
  });
  EXPECT_EQ(std::count(all.begin(), all.end(), '\n'), FailedLogins::kLinesOfMinute + 1) << all;
  EXPECT_NE(all.find("from=\"10.0.0.7:5000\" what=\"log in as alice\""), std::string::npos) << all;
  EXPECT_NE(all.find("80 more failed logins"), std::string::npos) << all;
}

}  // namespace
}  // namespace server
