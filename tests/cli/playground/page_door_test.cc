// The HTTP port of the page: who is refused there, and what the others get. The page itself is
// tested in tests/page/live_test.js, and its frames in tests/cluster/playground_test.cc.
#include "cli/playground/page_door.h"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cli/playground/page_load.h"

namespace client::ctl::playground {
namespace {

class PageDoorTest : public testing::Test {
 protected:
  PageDoorTest() {
    frames_.add("{\"at_ms\":1}\n");
    auto door = PageDoor::open(
        loop_, {.members = 3,
                .clients = 16,
                .frames = &frames_,
                .watched = [this] { ++watched_; },
                .carry_out = [this](std::string order) -> kj::Promise<base::Result<std::string>> {
                  orders_.push_back(order);
                  if (order == "pause n2")
                    return base::Result<std::string>(
                        base::Status(base::Code::kInvalidArgument, "n2 does not run"));
                  return base::Result<std::string>("done");
                },
                .call_key = [this](const KeyCall& call) -> kj::Promise<std::string> {
                  return orders_.emplace_back(call.value.value_or("get"));
                },
                .play = [this](const std::string& name, bool,
                               const std::string&) { orders_.push_back(name); }});
    door_ = std::move(door).value();
    // http://127.0.0.1:PORT/TOKEN/
    const std::string address = door_->address().substr(std::string("http://").size());
    host_ = address.substr(0, address.find('/'));
    root_ = address.substr(address.find('/'));
  }

  /// Sends a request with the right Host header, and returns what comes back within `wait_ms`, or
  /// until the connection ends.
  std::string ask(const std::string& line, const std::string& headers = "") {
    return ask_as(host_, line, headers);
  }
  std::string ask_as(const std::string& host, const std::string& line, const std::string& headers,
                     std::uint64_t wait_ms = 60'000) {
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(static_cast<std::uint16_t>(std::stoi(host_.substr(host_.find(':') + 1))));
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQ(connect(fd, reinterpret_cast<const sockaddr*>(&to), sizeof to), 0);
    const std::string request =
        line + " HTTP/1.1\r\nHost: " + host + "\r\n" + headers + "Connection: close\r\n\r\n";
    EXPECT_EQ(send(fd, request.data(), request.size(), 0), static_cast<ssize_t>(request.size()));
    std::string answer;
    char buffer[4096];
    for (std::uint64_t waited_ms = 0; waited_ms < wait_ms; waited_ms += 5) {
      (void)loop_.wait(loop_.timer().afterDelay(5 * kj::MILLISECONDS), 60'000);
      ssize_t got = 0;
      while ((got = recv(fd, buffer, sizeof buffer, MSG_DONTWAIT)) > 0)
        answer.append(buffer, static_cast<std::size_t>(got));
      if (got == 0) break;
    }
    close(fd);
    return answer;
  }

  net::Loop loop_;
  FrameLog frames_;
  int watched_ = 0;
  std::vector<std::string> orders_;
  std::unique_ptr<PageDoor> door_;
  std::string host_, root_;
};

constexpr char kRefused[] = "HTTP/1.1 403 ", kGood[] = "HTTP/1.1 200 ";

TEST_F(PageDoorTest, ThePageAndItsFilesAreThereForWhoeverHasTheAddress) {
  const std::string page = ask("GET " + root_);
  EXPECT_TRUE(page.starts_with(kGood)) << page;
  EXPECT_NE(page.find("<title>Holdfast"), std::string::npos);
  EXPECT_NE(page.find("Content-Security-Policy: default-src 'none'; script-src 'self'"),
            std::string::npos);
  EXPECT_EQ(page.find("Access-Control-"), std::string::npos);
  // Each file that the page names must be there.
  std::size_t files = 0;
  for (const std::string before : {"<script src=\"", "rel=\"stylesheet\" href=\""}) {
    for (std::size_t at = page.find(before); at != std::string::npos; at = page.find(before, at)) {
      at += before.size();
      const std::string name = page.substr(at, page.find('"', at) - at);
      EXPECT_TRUE(ask("GET " + root_ + name).starts_with(kGood)) << name;
      ++files;
    }
  }
  EXPECT_GT(files, 5u);
  EXPECT_NE(ask("GET " + root_ + "cluster.js").find("{ members: 3, clients: 16,"),
            std::string::npos);
  EXPECT_TRUE(ask("GET " + root_ + "../state.json").starts_with("HTTP/1.1 404 "));
}

TEST_F(PageDoorTest, NobodyWithoutTheTokenGetsAnything) {
  std::string wrong = root_;
  wrong[1] = wrong[1] == '0' ? '1' : '0';
  for (const std::string& path :
       {std::string("/"), std::string("/page.css"), std::string("/frames"), wrong, wrong + "frames",
        root_.substr(0, root_.size() - 1)})
    EXPECT_TRUE(ask("GET " + path).starts_with(kRefused)) << path;
  EXPECT_TRUE(ask("POST /order", "Holdfast-Order: kill n1\r\n").starts_with(kRefused));
  EXPECT_TRUE(orders_.empty());
  EXPECT_EQ(watched_, 0);
}

/// Such a name may belong to somebody else, who lets it point to 127.0.0.1.
TEST_F(PageDoorTest, AnotherHostIsRefusedEvenWithTheToken) {
  const std::string port = host_.substr(host_.find(':'));
  for (const std::string& host : {"attacker.example" + port, "localhost" + port,
                                  std::string("127.0.0.1"), std::string("127.0.0.1:1")})
    EXPECT_TRUE(ask_as(host, "GET " + root_, "").starts_with(kRefused)) << host;
}

TEST_F(PageDoorTest, AnotherWebPageIsRefusedEvenWithTheToken) {
  const std::string order = "Holdfast-Order: kill n1\r\n";
  for (const std::string origin : {"http://attacker.example", "null", "http://127.0.0.1:1"})
    EXPECT_TRUE(
        ask("POST " + root_ + "order", order + "Origin: " + origin + "\r\n").starts_with(kRefused))
        << origin;
  for (const std::string site : {"cross-site", "same-site"})
    EXPECT_TRUE(ask("GET " + root_, "Sec-Fetch-Site: " + site + "\r\n").starts_with(kRefused));
  // What a browser asks before it sends a header of ours from another page.
  const std::string asked =
      ask("OPTIONS " + root_ + "order", "Access-Control-Request-Headers: holdfast-order\r\n");
  EXPECT_FALSE(asked.starts_with(kGood));
  EXPECT_EQ(asked.find("Access-Control-Allow"), std::string::npos);
  EXPECT_TRUE(orders_.empty());
}

TEST_F(PageDoorTest, TheVisitorsKeyPassesTheSameGuard) {
  const std::string post = "POST " + root_ + "key", put = R"({"member":2,"put":"<b>"})";
  const auto header = [](const std::string& json) { return "Holdfast-Key: " + json + "\r\n"; };
  EXPECT_TRUE(ask("POST /key", header(put)).starts_with(kRefused));
  EXPECT_TRUE(ask_as("attacker.example", post, header(put)).starts_with(kRefused));
  for (const char* other : {"Origin: null\r\n", "Sec-Fetch-Site: cross-site\r\n"})
    EXPECT_TRUE(ask(post, header(put) + other).starts_with(kRefused)) << other;
  EXPECT_FALSE(ask("GET " + root_ + "key", header(put)).starts_with(kGood));
  for (const char* json : {"", "[]", "{}", R"({"member":3})", R"({"member":-1})",
                           R"({"member":0,"put":1})", R"({"member":0,"serializable":"x"})"})
    EXPECT_TRUE(ask(post, header(json)).starts_with("HTTP/1.1 400 ")) << json;
  EXPECT_TRUE(orders_.empty());
  EXPECT_TRUE(ask(post, header(put)).starts_with(kGood));
  EXPECT_EQ(orders_, std::vector<std::string>{"<b>"});
}

TEST_F(PageDoorTest, OnlyOrdersOfTheLabAreCarriedOut) {
  const std::string post = "POST " + root_ + "order";
  const std::string own = "Origin: http://" + host_ + "\r\nSec-Fetch-Site: same-origin\r\n";
  const std::string done = ask(post, own + "Holdfast-Order: hang-disk n1\r\n");
  EXPECT_TRUE(done.starts_with(kGood) && done.ends_with("done")) << done;
  const std::string failed = ask(post, own + "Holdfast-Order: pause n2\r\n");
  EXPECT_TRUE(failed.starts_with("HTTP/1.1 409 ") && failed.ends_with("n2 does not run")) << failed;
  EXPECT_EQ(orders_, (std::vector<std::string>{"hang-disk n1", "pause n2"}));
  for (const std::string line : {"", "down", "halt", "kill", "dance n1"})
    EXPECT_TRUE(ask(post, "Holdfast-Order: " + line + "\r\n").starts_with("HTTP/1.1 400 ")) << line;
  EXPECT_FALSE(ask("GET " + root_ + "order", "Holdfast-Order: kill n1\r\n").starts_with(kGood));
  EXPECT_EQ(orders_.size(), 2u);
}

TEST_F(PageDoorTest, FramesComeAsEvents) {
  const std::string answer = ask_as(host_, "GET " + root_ + "frames", "", 200);
  EXPECT_NE(answer.find("Content-Type: text/event-stream"), std::string::npos) << answer;
  EXPECT_NE(answer.find("data: {\"at_ms\":1}\n\n"), std::string::npos) << answer;
  EXPECT_GT(watched_, 1);
}

TEST_F(PageDoorTest, AScenarioPassesTheSameGuard) {
  const std::string post = "POST " + root_ + "play", file = "Holdfast-Play: file a%20b\r\n";
  EXPECT_TRUE(ask("POST /play", file).starts_with(kRefused));
  EXPECT_TRUE(ask(post, file + "Origin: null\r\n").starts_with(kRefused));
  EXPECT_TRUE(ask(post).starts_with("HTTP/1.1 400 "));
  EXPECT_TRUE(orders_.empty());
  EXPECT_TRUE(ask(post, file).starts_with(kGood));
  EXPECT_EQ(orders_, std::vector<std::string>{"a b"});
}

TEST(OwnKey, KnowsWhichOldNumberProvesALoss) {
  OwnKey key;
  const std::uint64_t first = key.next(), second = key.next(), third = key.next();
  key.answered(first);
  EXPECT_FALSE(key.is_lost("1"));
  key.unknown(second);
  key.answered(third);
  EXPECT_FALSE(key.is_lost("2")) << "a write of unknown outcome may come late";
  EXPECT_TRUE(key.is_lost("1"));
  EXPECT_FALSE(key.is_lost("")) << "somebody else has deleted the key";
}

}  // namespace
}  // namespace client::ctl::playground
