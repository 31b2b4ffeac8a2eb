#include "server/process/config.h"

#include <gtest/gtest.h>

#include <fstream>
#include <map>
#include <regex>

#include "base/commit.h"
#include "tests/server/running_node.h"

namespace server {
namespace {

using Environment = std::map<std::string, std::string>;

CommandLine parse(std::vector<std::string> arguments, const Environment& environment = {}) {
  arguments.insert(arguments.begin(), "holdfastd");
  std::vector<const char*> argv;
  for (const auto& argument : arguments) argv.push_back(argument.c_str());
  return parse_command_line(static_cast<int>(argv.size()), argv.data(),
                            [&](const char* name) -> const char* {
                              const auto at = environment.find(name);
                              return at == environment.end() ? nullptr : at->second.c_str();
                            });
}

std::vector<std::string> required() {
  return {"--name",          "n1", "--data-dir",        "/d",
          "--cluster-token", "t",  "--initial-cluster", "n1=h1:1@h1:2,n2=h2:3",
          "--insecure"};
}

std::vector<std::string> with(std::vector<std::string> more) {
  auto arguments = required();
  arguments.insert(arguments.end(), more.begin(), more.end());
  return arguments;
}

TEST(Config, UnderstandsWhatItNeeds) {
  const CommandLine line = parse(required());
  ASSERT_TRUE(line.config) << line.text;
  const Config& config = *line.config;
  EXPECT_EQ(config.name, "n1");
  ASSERT_EQ(config.members.size(), 2u);
  EXPECT_EQ(config.members[0].client_address, "h1:2");
  EXPECT_EQ(config.members[1].peer.to_string(), "h2:3");
  EXPECT_EQ(config.members[1].client_address, "");
  EXPECT_EQ(config.self, config.members[0].id);
  EXPECT_EQ(config.find(member_id_of("t", "n2")), &config.members[1]);
  EXPECT_EQ(config.listen_http.to_string(), "127.0.0.1:7402");
  EXPECT_FALSE(config.allow_faults);
  EXPECT_EQ(config.tick_ms(), 10u);
}

TEST(Config, FlagBeatsEnvironmentBeatsDefault) {
  const Environment environment = {
      {"HOLDFAST_LISTEN_CLIENT", "e:1"}, {"HOLDFAST_LISTEN_HTTP", "e:2"},
      {"HOLDFAST_LISTEN_PEER", ""},      {"HOLDFAST_ALLOW_FAULTS", "true"},
      {"HOLDFAST_TIME_SCALE", "5"},      {"HOLDFAST_UNKNOWN", "x"}};
  const CommandLine line = parse(with({"--listen-client", "127.0.0.9:9"}), environment);
  ASSERT_TRUE(line.config) << line.text;
  EXPECT_EQ(line.config->listen_client.to_string(), "127.0.0.9:9");
  EXPECT_EQ(line.config->listen_http.to_string(), "e:2");
  EXPECT_EQ(line.config->listen_peer.to_string(), "[::]:1")
      << "an empty environment variable should count as not set";
  EXPECT_TRUE(line.config->allow_faults);
  EXPECT_EQ(line.config->tick_ms(), 50u);
  const CommandLine all = parse({}, {{"HOLDFAST_NAME", "n1"},
                                     {"HOLDFAST_DATA_DIR", "/d"},
                                     {"HOLDFAST_CLUSTER_TOKEN", "t"},
                                     {"HOLDFAST_INSECURE", "true"},
                                     {"HOLDFAST_INITIAL_CLUSTER", "n1=h:1"}});
  EXPECT_TRUE(all.config) << all.text;
}

/// A member once listened on 127.0.0.1 while the others looked for it at another address. It never
/// joined them, and no message said why.
TEST(Config, ListensWhereTheOthersReachIt) {
  const auto listens = [](const std::string& own, std::vector<std::string> more = {}) {
    std::vector<std::string> arguments = {"--name",          "n1", "--data-dir",        "/d",
                                          "--cluster-token", "t",  "--initial-cluster", "n1=" + own,
                                          "--insecure"};
    arguments.insert(arguments.end(), more.begin(), more.end());
    const CommandLine line = parse(arguments);
    if (!line.config) return line.text;
    return line.config->listen_peer.to_string() + " " + line.config->listen_client.to_string();
  };
  EXPECT_EQ(listens("10.0.0.5:1@10.0.0.5:2"), "10.0.0.5:1 10.0.0.5:2");
  EXPECT_EQ(listens("[::1]:1@[::1]:2"), "[::1]:1 [::1]:2");
  EXPECT_EQ(listens("[fe80::1%lo]:1@[fe80::1%2]:2"), "[fe80::1%lo]:1 [fe80::1%2]:2");
  EXPECT_EQ(listens("localhost:1@localhost:2"), "localhost:1 localhost:2");
  EXPECT_EQ(listens("db1.example.org:1@db1:2"), "[::]:1 [::]:2")
      << "the member should listen on all addresses, since its host may resolve its own name "
         "differently";
  EXPECT_EQ(listens("10.0.0.5:1"), "10.0.0.5:1 127.0.0.1:7400")
      << "without a client address, the default should be used";
  EXPECT_EQ(listens("10.0.0.5:1@10.0.0.5:2",
                    {"--listen-peer", "0.0.0.0:3", "--listen-client", "127.0.0.1:4"}),
            "0.0.0.0:3 127.0.0.1:4")
      << "flags should override the address of the cluster's list";
}

TEST(Config, TheEtcdPortTellsAnAddressThatOtherMachinesReach) {
  const auto told = [](std::vector<std::string> flags) {
    return parse(with(std::move(flags))).config.value().etcd_address();
  };
  EXPECT_EQ(told({}), "");
  EXPECT_EQ(told({"--listen-etcd", "127.0.0.1:5, 127.0.0.2:6"}), "127.0.0.1:5");
  EXPECT_EQ(told({"--listen-etcd", "127.0.0.1:5,h9:6"}), "h9:6");
  EXPECT_EQ(told({"--listen-etcd", "127.0.0.1:5,0.0.0.0:6"}), "h1:6");
  EXPECT_EQ(told({"--listen-etcd", "0.0.0.0:5", "--advertise-etcd", "localhost:7"}), "localhost:7");
}

TEST(Config, AnAddressThatIsTakenHasAdvice) {
  const Config config = *parse(with({"--listen-client", "127.0.0.1:7400"})).config;
  const std::string http =
      listening_advice(config, "cannot listen on 127.0.0.1:7402: Address already in use");
  EXPECT_NE(http.find("--listen-http HOST:PORT"), std::string::npos) << http;
  const std::string client =
      listening_advice(config, "cannot listen on 127.0.0.1:7400: Address already in use");
  EXPECT_NE(client.find("--listen-client HOST:PORT"), std::string::npos) << client;
  EXPECT_EQ(listening_advice(config, "cannot listen on 127.0.0.1:74020: who knows"), "");
}

TEST(Config, RefusesWithExitCode2AndSaysWhy) {
  const std::vector<std::pair<std::vector<std::string>, std::string>> wrong = {
      {{}, "--name"},
      {with({"--no-such-flag"}), "no-such-flag"},
      {with({"surplus"}), "surplus"},
      {with({"--listen-client", "nonsense"}), "--listen-client"},
      {with({"--listen-peer", "h:99999"}), "--listen-peer"},
      {with({"--listen-etcd", "h:1,nonsense"}), "--listen-etcd"},
      {with({"--listen-etcd", ","}), "names no address"},
      {with({"--advertise-etcd", "h:1"}), "needs --listen-etcd"},
      {with({"--listen-etcd", "h:1", "--advertise-etcd", "0.0.0.0:1"}), "name one host"},
      {with({"--listen-etcd", "h:1", "--advertise-etcd", "h:0"}), "name one host"},
      {with({"--listen-etcd", "h:1", "--advertise-etcd", "a:1,b:2"}), "takes one address"},
      {with({"--max-txn-ops", "0"}), "--max-txn-ops"},
      {with({"--max-txn-ops", "4001"}), "4000"},
      {with({"--auto-join"}), "the client address of 'n2'"},
      {{"--name", "n1", "--data-dir", "/d", "--cluster-token", "t", "--initial-cluster",
        "n1=127.0.0.1:1@127.0.0.1:2", "--auto-join"},
       "needs other members"},
      {with({"--log-format", "xml"}), "xml"},
      {with({"--log-level", "loud"}), "loud"},
      {with({"--time-scale", "0"}), "--time-scale"},
      {with({"--time-scale", "1x"}), "1x"},
      {with({"--log-bytes-max", "-1"}), "--log-bytes-max"},
      {with({"--probe-ms", "often"}), "--probe-ms"},
      {with({"--scrub-ms", "999"}), "--scrub-ms"},
      {with({"--heartbeat-ms", "100", "--election-ms", "300"}), "--election-ms"},
      {with({"--phi-threshold", "0.5"}), "--phi-threshold"},
      {with({"--phi-threshold", "101"}), "--phi-threshold"},
      {with({"--phi-threshold", "nan"}), "--phi-threshold"},
      {with({"--phi-threshold", "8,5"}), "--phi-threshold"},
      {{"--name", "n3", "--data-dir", "/d", "--cluster-token", "t", "--initial-cluster", "n1=h:1"},
       "n3"},
      {{"--name", "n1", "--data-dir", "/d", "--cluster-token", "t", "--initial-cluster",
        "n1=h:1,n1=h:2"},
       "twice"},
      {{"--name", "n1", "--data-dir", "/d", "--cluster-token", "t", "--initial-cluster",
        "n1=h:1,,n2=h:2"},
       "NAME=HOST:PEERPORT"},
      {{"--name", "n1", "--data-dir", "/d", "--cluster-token", "t", "--initial-cluster", "n1"},
       "NAME=HOST:PEERPORT"}};
  for (const auto& [arguments, why] : wrong) {
    const CommandLine line = parse(arguments);
    EXPECT_FALSE(line.config);
    EXPECT_EQ(line.exit_code, 2);
    EXPECT_NE(line.text.find(why), std::string::npos) << line.text << " lacks " << why;
  }
  const CommandLine line = parse(required(), {{"HOLDFAST_ALLOW_FAULTS", "maybe"}});
  EXPECT_EQ(line.exit_code, 2);
  EXPECT_NE(line.text.find("maybe"), std::string::npos);
}

TEST(Config, HelpAndVersionAreAnswers) {
  const CommandLine version = parse({"--version"});
  EXPECT_FALSE(version.config);
  EXPECT_EQ(version.exit_code, 0);
  EXPECT_EQ(version.text, std::string("holdfastd " HOLDFAST_VERSION " (") + base::commit() + ")\n");
  const CommandLine help = parse({"--help"});
  EXPECT_EQ(help.exit_code, 0);
  for (const char* flag : {"--data-dir", "--initial-cluster", "--allow-faults", "--time-scale"}) {
    EXPECT_NE(help.text.find(flag), std::string::npos) << flag;
  }
}

TEST(Config, OnlyWithCertificatesMayOtherMachinesReachAPort) {
  const auto parse_local = [](std::vector<std::string> more) {
    std::vector<std::string> arguments = {
        "--name",          "n1", "--data-dir",        "/d",
        "--cluster-token", "t",  "--initial-cluster", "n1=127.0.0.1:1@127.0.0.1:2"};
    arguments.insert(arguments.end(), more.begin(), more.end());
    return parse(arguments);
  };
  EXPECT_TRUE(parse_local({}).config);
  for (const char* port : {"--listen-client", "--listen-peer", "--listen-http", "--listen-etcd"}) {
    const CommandLine refused = parse_local({port, "10.0.0.1:7"});
    EXPECT_FALSE(refused.config) << port;
    EXPECT_NE(refused.text.find("whoever reaches 10.0.0.1:7"), std::string::npos) << refused.text;
    const CommandLine insecure = parse_local({port, "10.0.0.1:7", "--insecure"});
    ASSERT_TRUE(insecure.config) << insecure.text;
    EXPECT_EQ(insecure.config->exposed(), "10.0.0.1:7");
    const CommandLine secure = parse_local({port, "10.0.0.1:7", "--certs", "c"});
    ASSERT_TRUE(secure.config) << secure.text;
    EXPECT_EQ(secure.config->exposed(), "");
  }
}

TEST(Config, FaultsAreForLoopbackOnly) {
  for (const char* address : {"127.0.0.1:7400", "localhost:7400", "[::1]:7400"}) {
    const CommandLine line = parse(with({"--allow-faults", "--listen-client", address}));
    EXPECT_TRUE(line.config.has_value()) << address << line.text;
  }
  for (const char* address :
       {"0.0.0.0:7400", "10.0.0.1:7400", "[::]:7400", "example.org:7400", "127.example.org:7400"}) {
    EXPECT_TRUE(parse(with({"--listen-client", address})).config.has_value()) << address;
    const CommandLine line = parse(with({"--allow-faults", "--listen-client", address}));
    EXPECT_FALSE(line.config.has_value()) << address;
    EXPECT_NE(line.text.find("loopback"), std::string::npos) << line.text;
  }
}

TEST(Config, StallReactionsAreSwitchedOffOnlyWithFaults) {
  EXPECT_TRUE(parse(with({})).config->stall_reactions);
  const CommandLine alone = parse(with({"--stall-reactions", "false"}));
  EXPECT_FALSE(alone.config);
  EXPECT_NE(alone.text.find("--allow-faults"), std::string::npos) << alone.text;
  const CommandLine off = parse(
      with({"--stall-reactions", "false", "--allow-faults", "--listen-client", "127.0.0.1:7400"}));
  ASSERT_TRUE(off.config) << off.text;
  const raft::Options options = core_options(*off.config, {}, base::Incarnation(1));
  EXPECT_FALSE(options.step_down_on_stall || options.withdraw_support);
}

TEST(Config, ProtectionsAreSwitchedOffOnlyWithFaults) {
  EXPECT_TRUE(parse(with({})).config->protections.shedding);
  const CommandLine alone = parse(with({"--protections-off", "shedding"}));
  EXPECT_NE(alone.text.find("--allow-faults"), std::string::npos) << alone.text;
  const auto off = [](const char* names) {
    return parse(
        with({"--protections-off", names, "--allow-faults", "--listen-client", "127.0.0.1:7400"}));
  };
  const CommandLine two = off("shedding,ceiling");
  ASSERT_TRUE(two.config) << two.text;
  const Protections& left = two.config->protections;
  EXPECT_TRUE(!left.shedding && left.turns && left.slices && !left.ceiling);
  const CommandLine unknown = off("shedding,shields");
  EXPECT_FALSE(unknown.config);
  EXPECT_NE(unknown.text.find("'shields'"), std::string::npos) << unknown.text;
}

TEST(Config, IdsFollowFromTokenAndName) {
  EXPECT_EQ(cluster_id_of("a"), cluster_id_of("a"));
  EXPECT_NE(cluster_id_of("a"), cluster_id_of("b"));
  EXPECT_NE(member_id_of("a", "n1"), member_id_of("a", "n2"));
  EXPECT_NE(member_id_of("a", "n1"), member_id_of("b", "n1"));
  EXPECT_TRUE(bool(cluster_id_of("")));
}

TEST(Config, TicksFollowFromMilliseconds) {
  Config config = *parse(with({"--heartbeat-ms", "100", "--election-ms", "1000"})).config;
  const raft::Options options = core_options(config, {3, 4}, base::Incarnation(5));
  EXPECT_EQ(options.heartbeat_ticks, 10u);
  EXPECT_EQ(options.election_ticks, 100u);
  EXPECT_EQ(options.check_quorum_ticks, 200u);
  EXPECT_EQ(options.stall_ticks, 200u);
  EXPECT_EQ(options.self, config.self);
  EXPECT_EQ(options.incarnation, base::Incarnation(5));
}

TEST(Config, TakesValuesAsPeopleTypeThem) {
  const CommandLine line = parse(
      with({"--quota-bytes", "8GiB", "--memory-bytes", "1GiB", "--log-bytes-max", "64MB",
            "--scrub-ms", "1h30m", "--election-ms", "400", "--phi-threshold", "12.5", "--log-level",
            "WARNING", "--listen-etcd", "http://h:2379/"}),
      {{"HOLDFAST_LOG_FORMAT", "JSON\r"}, {"HOLDFAST_JOIN", "True"}, {"HOLDFAST_PROBE_MS", ""}});
  ASSERT_TRUE(line.config) << line.text;
  const Config config = line.config.value_or(Config());
  EXPECT_EQ(config.quota_bytes, std::uint64_t{8} << 30);
  EXPECT_EQ(config.memory_bytes, std::uint64_t{1} << 30);
  EXPECT_EQ(config.log_bytes_max, 64'000'000U);
  EXPECT_EQ(config.scrub_ms, 5'400'000U);
  EXPECT_EQ(config.election_ms, 400U);
  EXPECT_EQ(config.phi_threshold, 12.5);
  EXPECT_EQ(config.log_level, LogLevel::kWarn);
  EXPECT_EQ(config.log_format, LogFormat::kJson);
  EXPECT_EQ(config.etcd_address(), "h:2379");
  EXPECT_TRUE(config.join);
  for (const char* wrong : {"--listen-etcd=https://h:2379", "--probe-ms=1.5", "--join=perhaps"})
    EXPECT_EQ(parse(with({wrong})).exit_code, 2) << wrong;
}

TEST(Config, SpacesInTheListOfMembersChangeNoMember) {
  const auto first = [](const std::string& list) {
    return raft::encode(initial_configuration(parse_members(list, "t").value()));
  };
  for (const char* list : {"n1=a:1@a:2, n2=b:1", " n1 = a:1 @ a:2,\n  n2=b:1,\r",
                           "n1=http://a:1@http://a:2/,n2=http://b:1"})
    EXPECT_EQ(first(list), first("n1=a:1@a:2,n2=b:1")) << list;
  EXPECT_NE(parse_members("n1=a:1 n2=b:1", "t").status().detail().find("parted by commas"),
            std::string::npos);
  EXPECT_EQ(parse_members("n1=a:1, n2=b:1", "t", " n2")->back().name, " n2")
      << "a member that has a space in its name should still start";
}

class ConfigFile : public ::testing::Test {
 protected:
  CommandLine read(const std::string& text, std::vector<std::string> flags = {},
                   const Environment& environment = {}) const {
    std::ofstream(path_, std::ios::binary) << text;
    flags.insert(flags.end(), {"--config-file", path_});
    return parse(flags, environment);
  }
  /// What --print-config says, without the origins.
  std::string values(const std::string& text, std::vector<std::string> flags = {}) const {
    flags.emplace_back("--print-config");
    const CommandLine line = read(text, flags);
    EXPECT_EQ(line.exit_code, 0) << line.text;
    return std::regex_replace(line.text, std::regex(" +# (flag|default|file).*"), "");
  }

  const testing::TemporaryDirectory folder_;
  const std::string path_ = folder_.path() + "/holdfast.conf";
  const std::string least_ =
      "name = n1\ndata-dir = /d\ncluster-token = t\n"
      "initial-cluster = n1=127.0.0.1:1,n2=[::1]:2\n";
};

TEST_F(ConfigFile, FlagBeatsEnvironmentBeatsFile) {
  const std::string text = least_ + "time-scale = 2\nprobe-ms = 200\nscrub-ms = 2s\njoin = true\n";
  const Environment environment = {{"HOLDFAST_TIME_SCALE", "3"}, {"HOLDFAST_PROBE_MS", "300"}};
  const Config config =
      read(text, {"--time-scale", "4", "--join=false"}, environment).config.value_or(Config());
  EXPECT_EQ(config.time_scale, 4U);
  EXPECT_EQ(config.probe_ms, 300U);
  EXPECT_EQ(config.scrub_ms, 2000U);
  EXPECT_FALSE(config.join);
  EXPECT_TRUE(parse({}, {{"HOLDFAST_CONFIG_FILE", path_}}).config.value_or(Config()).join);

  const CommandLine printed = read(text, {"--time-scale", "4", "--print-config"}, environment);
  EXPECT_FALSE(printed.config);
  for (const char* line :
       {"\ntime-scale = 4 +# flag\n", "\nprobe-ms = 300 +# environment HOLDFAST_PROBE_MS\n",
        "\nscrub-ms = 2s +# file .*/holdfast.conf:7\n", "\nheartbeat-ms = 50 +# default\n",
        "\nlisten-peer = 127.0.0.1:1 +# default\n"})
    EXPECT_TRUE(std::regex_search(printed.text, std::regex(line))) << line << printed.text;
}

TEST_F(ConfigFile, TheExampleHasEveryOptionWithItsDefault) {
  const std::string example = parse({"--example-config"}).text;
  const std::string active = std::regex_replace(example, std::regex("\n#([a-z])"), "\n$1");
  EXPECT_EQ(values(example, required()), values("", required()));
  EXPECT_EQ(values(active, required()), values("", required()));
  const std::string help = parse({"--help"}).text;
  const std::regex option("\n  --(?!config-file|print-config|example-config|version)([a-z-]+)");
  std::size_t count = 0;
  for (std::sregex_iterator at(help.begin(), help.end(), option), end; at != end; ++at, ++count)
    EXPECT_NE(active.find("\n" + at->str(1) + " ="), std::string::npos) << at->str(1);
  EXPECT_GT(count, 20U);
}

TEST_F(ConfigFile, WhatIsPrintedCanBeReadAgain) {
  for (const char* token : {"a #b", "#a", "\"a\\", " a", "[a]", "it's", "a,", "a=b:c"}) {
    const CommandLine printed = read(least_, {"--print-config", "--cluster-token", token});
    EXPECT_EQ(read(printed.text).config.value_or(Config()).cluster_token, token) << printed.text;
  }
}

TEST_F(ConfigFile, IsReadAsPeopleWriteIt) {
  for (const char* text : {
           "\ufeffname=n1\r\ndata-dir\t=\t/d \r\ncluster-token = t\r\n\r\n"
           "initial-cluster = n1=127.0.0.1:1,n2=[::1]:2",
           "---\nname: 'n1'\ndata-dir: \"/d\" # why\ncluster-token: t ; why\ncerts:\n"
           "initial-cluster: n1=127.0.0.1:1,n2=[::1]:2\n",
           "; caf\xe9\n  Name\u00a0= n1\u200b\n  data_dir = /d\n  HOLDFAST_CLUSTER_TOKEN=t\n"
           "  --initial-cluster = n1=127.0.0.1:1,  # first\n    # second\n    n2=[::1]:2\n",
       })
    EXPECT_EQ(values(text), values(least_)) << text;
}

TEST_F(ConfigFile, ARelativePathBeginsAtTheFile) {
  EXPECT_EQ(read(least_ + "certs = tls").config.value_or(Config()).certs, folder_.path() + "/tls");
  EXPECT_EQ(read(least_, {"--certs", "tls"}).config.value_or(Config()).certs, "tls");
}

TEST_F(ConfigFile, AnErrorNamesTheLineAndTheCause) {
  for (const auto& [last, why] : std::vector<std::pair<std::string, std::string>>{
           {"hartbeat-ms = 5", "unknown key 'hartbeat-ms'; did you mean heartbeat-ms?"},
           {"listen-client-urls:", "unknown key"},
           {"config-file = other", "unknown key"},
           {"NAME = n2", "already set at " + path_ + ":1"},
           {"insecure", "is not KEY = VALUE"},
           {"listen-http 127.0.0.1:1", "is not KEY = VALUE"},
           {"[member]", "no sections"},
           {"certs = \"a", "closing quote"},
           {"certs = \"a\" b", "behind the closing quote"},
           {"certs = “a”", "typographic"},
           {"certs = ~/a", "not expanded"},
           {"certs = caf\xe9", "UTF-8"},
           {"protections-off = [\"turns\"]", "without brackets"},
           {"log-level = loud", "'loud' is none of"}}) {
    const CommandLine line = read(least_ + last);
    EXPECT_EQ(line.exit_code, 2) << last;
    EXPECT_NE(line.text.find(path_ + ":5"), std::string::npos) << line.text;
    EXPECT_NE(line.text.find(why), std::string::npos) << line.text;
  }
  for (const std::string& path : {path_ + ".missing", folder_.path(), std::string("/dev/zero")}) {
    const CommandLine line = parse(with({"--config-file", path}));
    EXPECT_EQ(line.exit_code, 2) << path;
    EXPECT_NE(line.text.find(path), std::string::npos) << line.text;
  }
  EXPECT_EQ(read("nonsense", {"--version"}).exit_code, 0);
  const CommandLine printed = read("name = n1", {"--print-config"});
  EXPECT_EQ(printed.exit_code, 2);
  EXPECT_TRUE(printed.text.starts_with("name = n1")) << printed.text;
}

TEST(Config, TheTimeoutOfTheEtcdPortGrowsWithThatOfElections) {
  Config config;
  EXPECT_EQ(config.etcd_timeout_ms(), 7000u);
  config.election_ms = 10'000;
  EXPECT_EQ(config.etcd_timeout_ms(), 25'000u);
  config.time_scale = 4;
  EXPECT_EQ(config.etcd_timeout_ms(), 100'000u);
}

TEST_F(ConfigFile, SettingsOfEtcdGetAdvice) {
  for (const CommandLine& line :
       {read("election-timeout: 1000"), read("ETCD_ELECTION_TIMEOUT=1000"),
        read(least_, {"--election-timeout=1000"})}) {
    EXPECT_EQ(line.exit_code, 2);
    EXPECT_NE(line.text.find("use election-ms"), std::string::npos) << line.text;
  }
  EXPECT_EQ(read("timeout: 1").text.find("etcd"), std::string::npos);
}

}  // namespace
}  // namespace server
