// Which tokens get clients of their own.
#include "etcd/callers.h"

#include <gtest/gtest.h>

#include <map>
#include <vector>

namespace etcd {
namespace {

/// A follower learns of a login a moment after the client has its token.
TEST(Callers, FreshTokensDoNotUseUpThePlacesOfUnknownOnes) {
  net::Loop loop;
  PortState state{.timer = loop.timer()};
  std::map<std::string, std::optional<bool>> known = {{"wrong", false}};
  Callers callers(
      loop, {.endpoints = {"127.0.0.1:1"}}, [] { return true; },
      [&](const std::string& token) { return known[token]; },
      [&](Caller& caller) {
        return Backend{loop,
                       state,
                       *caller.client,
                       caller.watcher,
                       caller.leases,
                       caller.background,
                       "",
                       "",
                       {},
                       {},
                       {}};
      });
  const auto refused = callers.methods_for("wrong", "", "");
  std::vector<PortState::MethodsPtr> calls;
  for (int i = 0; i < 2 * Callers::kMostUnknown; ++i) {
    calls.push_back(callers.methods_for("fresh" + std::to_string(i), "", ""));
    ASSERT_TRUE(calls.back() != nullptr && calls.back() != refused) << i;
    known["fresh" + std::to_string(i)] = true;
  }
  for (int i = 0; i < Callers::kMostUnknown; ++i)
    calls.push_back(callers.methods_for("invented" + std::to_string(i), "", ""));
  EXPECT_EQ(callers.methods_for("one more", "", ""), nullptr) << "too many requests, not invalid";
}

}  // namespace
}  // namespace etcd
