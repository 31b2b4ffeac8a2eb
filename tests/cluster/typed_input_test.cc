// Files, flags and names as people save and type them, given to the real programs.
#include <gtest/gtest.h>

#include <csignal>
#include <fstream>
#include <nlohmann/json.hpp>

#include "tests/cluster/etcd.h"
#include "tests/cluster/nodes.h"

namespace cluster {
namespace {

using namespace std::string_literals;

class TypedInput : public testing::Test {
 protected:
  TypedInput() : nodes_(1, {}, [](Nodes& made) { made.members().options().etcd = true; }) {}
  void SetUp() override { ASSERT_TRUE(nodes_.wait_ready()); }

  Nodes& nodes() { return nodes_; }
  std::string file_with(const std::string& bytes) const {
    std::string path = scratch_.path() + "/password";
    std::ofstream(path, std::ios::binary) << bytes;
    return path;
  }
  Ended put_as_root(const std::string& password_file) {
    return nodes_.holdfast(
        {"--user", "root", "--password-file", file_with(password_file), "put", "k", "v"});
  }

 private:
  Nodes nodes_;
  Scratch scratch_;
};

TEST_F(TypedInput, APasswordFileIsTheSameFromEveryEditor) {
  const std::string saved = file_with("\xef\xbb\xbfp上\r\n");
  ASSERT_EQ(nodes().holdfast({"user", "add", "root", "--new-password-file", saved}).exit_code, 0);
  ASSERT_EQ(nodes().holdfast({"auth", "enable"}).exit_code, 0);
  for (const std::string& file : {"p上"s, "p上\n"s, "p上\r\n\r\n"s, "p上\r"s})
    EXPECT_EQ(put_as_root(file).err, "") << file;
  EXPECT_NE(put_as_root("\xff\xfep\0\x0a\x4e\r\0\n\0"s).err.find("save it as UTF-8"),
            std::string::npos);
  EXPECT_NE(put_as_root("p上 \n").err.find("ends with white space"), std::string::npos);
  EXPECT_NE(put_as_root("\np上\n").err.find("in its first line"), std::string::npos);
}

TEST_F(TypedInput, APasswordThatWasSetWithItsCrIsGivenInTheVariable) {
  const Ended added =
      etcdctl(nodes().members().node(0).etcd_endpoint(), {"user", "add", "root:secret\r"});
  ASSERT_EQ(added.exit_code, 0) << added.err;
  ASSERT_EQ(nodes().holdfast({"auth", "enable"}).exit_code, 0);
  const Ended ended = run({holdfast_path(), "--user", "root", "put", "k", "v"},
                          {nodes().environment(), "HOLDFAST_PASSWORD=secret\r"});
  EXPECT_EQ(ended.exit_code, 0) << ended.err;
  EXPECT_EQ(put_as_root("secret\r\n").exit_code, 1);
}

TEST_F(TypedInput, ALoginEndsAtTheTimeout) {
  nodes().signal(0, SIGSTOP);
  const Ended ended = run({holdfast_path(), "--timeout", "123ms", "--user", "root", "get", "k"},
                          {nodes().environment(), "HOLDFAST_PASSWORD=p"});
  nodes().signal(0, SIGCONT);
  EXPECT_NE(ended.err.find("123 ms"), std::string::npos) << ended.err;
}

TEST_F(TypedInput, AWrongPortIsNamed) {
  const lab::Node& node = nodes().members().node(0);
  for (const std::string& port :
       {node.etcd_endpoint(), node.http_endpoint(), node.peer_address()}) {
    const Ended ended = run({holdfast_path(), "--endpoints", port, "get", "k"});
    EXPECT_NE(ended.err.find("use the member's client port"), std::string::npos) << ended.err;
  }
}

TEST_F(TypedInput, AValueMayLookLikeAnEndpoint) {
  const std::string at = nodes().client_address(0);
  EXPECT_EQ(run({holdfast_path(), "put", "k", "--endpoints=" + at, "db:5432"}).exit_code, 0);
  EXPECT_EQ(nodes().holdfast({"get", "k"}).out, "db:5432\n");
  EXPECT_EQ(
      run({holdfast_path(), "put", "k", "--endpoints", at, at}, {}, kPatienceMs, "piped").exit_code,
      0);
  EXPECT_EQ(nodes().holdfast({"get", "k"}).out, "piped\n");
}

TEST_F(TypedInput, NamesOfUsersAndRolesStayText) {
  const std::string name = "é\xc2\x9bJ\xfc";
  for (const std::vector<std::string>& words :
       std::vector<std::vector<std::string>>{{"user", "add", name, "--no-password"},
                                             {"role", "add", name},
                                             {"user", "grant-role", name, name},
                                             {"user", "get", name},
                                             {"user", "list"},
                                             {"role", "list"},
                                             {"move-leader", name}}) {
    const Ended ended = nodes().holdfast(words);
    const std::string all = ended.out + ended.err;
    EXPECT_NE(all.find("é\\xc2\\x9bJ\\xfc"), std::string::npos) << all;
    EXPECT_EQ(all.find('\x9b'), std::string::npos) << words[0] << " " << words[1];
  }
}

TEST(TypedVariables, ASlipIsNamedAndNotRefused) {
  const Ended shown = run({holdfast_path(), "completion", "bash"}, {"HOLDFAST_ENDPOINT=a:1"});
  EXPECT_EQ(shown.exit_code, 0);
  EXPECT_NE(shown.err.find("did you mean HOLDFAST_ENDPOINTS?"), std::string::npos) << shown.err;
  ::setenv("HOLDFAST_QUOTA_BYTE", "8GB", 1);
  Nodes nodes(1);
  ::unsetenv("HOLDFAST_QUOTA_BYTE");
  ASSERT_TRUE(nodes.wait_ready());
  EXPECT_TRUE(nodes.wait_logged(0, "did you mean HOLDFAST_QUOTA_BYTES?"));
}

TEST(TypedCert, TakesAListWithSpacesAndAnswersInJson) {
  const Scratch scratch;
  const auto cert = [&](std::vector<std::string> words) {
    words.insert(words.begin(), {holdfast_path(), "-w", "json", "cert"});
    words.insert(words.end(), {"--dir", scratch.path()});
    return nlohmann::json::parse(run(words).out, nullptr, false);
  };
  ASSERT_TRUE(cert({"ca", "--cluster-token", "t"}).contains("certificate"));
  EXPECT_EQ(cert({"member", "--host", "a, b", "n1"}).at("hosts").at(1), "b");
  EXPECT_TRUE(cert({"member", "n1", "--host", "a:2379"}).is_discarded());
}

TEST(TypedPlayground, ItsVariablesSurviveAnyFolder) {
  const Scratch scratch;
  const std::vector<std::string> environment = {"XDG_STATE_HOME=" + scratch.path() + "/it's; $x",
                                                "HOLDFAST_WRITE_OUT=json"};
  const Ended up = run(
      {holdfast_path(), "playground", "up", "--nodes", "1", "--secure", "--detach"}, environment);
  const Ended shell =
      run({"/bin/sh", "-c", R"sh(eval "$("$0" playground env)" && printf %s "$HOLDFAST_CERTS")sh",
           holdfast_path()},
          environment);
  const Ended json = run({holdfast_path(), "playground", "env", "-w", "json"}, environment);
  EXPECT_EQ(run({holdfast_path(), "playground", "down"}, environment).exit_code, 0);
  ASSERT_EQ(up.exit_code, 0) << up.err;
  EXPECT_NE(shell.out.find("/it's; $x/"), std::string::npos) << shell.out << shell.err;
  EXPECT_EQ(nlohmann::json::parse(json.out).at("HOLDFAST_CERTS"), shell.out);
}

}  // namespace
}  // namespace cluster
