// holdfast-fuzz attacks the ports of real members with damaged and absurd messages, and checks that
// no harm remains. A second cluster runs beside the attacked one, without an attack. It shows what
// a busy machine alone does to a cluster.
//
// It records real traffic, and replays it damaged. It also makes well-formed calls with absurd
// values from the schema, so a new method only needs a use in record_clients(). No member may exit,
// a bystander must get right answers, and leadership, sockets and memory must stay as they were.
// These members have no certificates, so at the peer port it only checks that nothing exits or
// leaks. `--server build/asan/bin/holdfastd` uses members under ASan.
#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>

#include <CLI/CLI.hpp>

#include "tests/cluster/command.h"
#include "tests/fuzz/ports/handshakes.h"
#include "tests/fuzz/ports/trial.h"

namespace {

/// A program that was built with AddressSanitizer names the function that starts the sanitizer.
bool is_sanitized(const std::string& program) {
  return cluster::read_file(program).find("__asan_init") != std::string::npos;
}

}  // namespace

int main(int argc, char** argv) {
  fuzz::TrialOptions options;
  options.server = cluster::holdfastd_path();
  std::string target = "all";
  CLI::App app("Attacks the ports of a cluster of real members, and checks that nothing stays");
  app.add_option("--seconds", options.seconds, "How long each is attacked")
      ->check(CLI::Range(5, 86'400))
      ->capture_default_str();
  app.add_option("--seed", options.seed, "Of all that is drawn")->capture_default_str();
  app.add_option(
         "--port", target,
         "client; etcd; peer; forged: the peer port, with altered messages that carry right "
         "checksums; handshake: TLS and certificates, without members; all: one after the other")
      ->check(CLI::IsMember({"client", "etcd", "peer", "forged", "handshake", "all"}))
      ->capture_default_str();
  app.add_option(
         "--server", options.server,
         "The holdfastd to attack, such as build/asan/bin/holdfastd (default: of this build)")
      ->check(CLI::ExistingFile);
  const CLI::Option* rate =
      app.add_option("--rate", options.messages_per_s,
                     "Messages a second (default 1000, or 200 under AddressSanitizer)")
          ->check(CLI::Range(1, 100'000));
  CLI11_PARSE(app, argc, argv);
  // The trials use helpers of tests/cluster, which need GoogleTest.
  testing::InitGoogleTest();
  options.server = std::filesystem::absolute(options.server);
  options.sanitized = is_sanitized(options.server);
  if (options.sanitized) {
    // Such members are several times slower. They get more time and fewer messages, since this is
    // no test of overload.
    std::printf("fuzz: the members run under AddressSanitizer\n");
    setenv("HOLDFAST_TIME_SCALE", "5", 0);
    if (rate->count() == 0) options.messages_per_s = 200;
  }

  int failed = 0;
  const auto wanted = [&](const char* each) { return target == "all" || target == each; };
  using fuzz::Forgery;
  if (wanted("client")) failed += fuzz::attack_clients(options) ? 0 : 1;
  if (wanted("etcd")) failed += fuzz::attack_etcd(options) ? 0 : 1;
  if (wanted("peer")) failed += fuzz::attack_members(options, Forgery::kNone) ? 0 : 1;
  if (wanted("forged")) failed += fuzz::attack_members(options, Forgery::kRightChecksums) ? 0 : 1;
  if (wanted("handshake")) failed += fuzz::attack_handshakes(options) ? 0 : 1;
  std::printf("fuzz: %s\n", failed == 0 ? "ok" : "FAILED");
  return failed == 0 ? 0 : 1;
}
