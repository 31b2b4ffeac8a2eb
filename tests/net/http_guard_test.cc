#include "net/http_guard.h"

#include <gtest/gtest.h>

#include "net/checked_frame.h"

namespace net {
namespace {

TEST(HttpGuard, LetsRequestsWithoutABodyPass) {
  EXPECT_EQ(HeadVerdict::kPasses, judge("GET / HTTP/1.1\r\n\r\n").verdict);
  EXPECT_EQ(HeadVerdict::kPasses,
            judge("GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n").verdict);
  EXPECT_EQ(HeadVerdict::kPasses, judge("GET / HTTP/1.1\r\nX-Content-Length: 5\r\n\r\n").verdict);
}

TEST(HttpGuard, RefusesEveryOtherLength) {
  for (const char* header :
       {"Content-Length: 5", "content-length: -1", "Content-Length: 00", "Content-Length: +0",
        "CONTENT-LENGTH:", "Content-Length : 5", "Content-Length: 0\r\nContent-Length: 0",
        "Content-Length: 0\r\nContent-Length: 5", "Content-Length: 0, 0",
        "Transfer-Encoding: chunked", "transfer-encoding : identity", "Transfer-Encoding:\tx"}) {
    EXPECT_EQ(HeadVerdict::kRefused,
              judge(std::string("GET / HTTP/1.1\r\n") + header + "\r\n\r\n").verdict)
        << header;
  }
}

TEST(HttpGuard, SeesWhichRequestIsTheLast) {
  EXPECT_EQ(HeadVerdict::kPassesLast,
            judge("GET / HTTP/1.1\r\nConnection: TE, close\r\n\r\n").verdict);
  EXPECT_EQ(HeadVerdict::kPassesLast, judge("GET / HTTP/1.1\r\nconnection: Close\r\n\r\n").verdict);
  EXPECT_EQ(HeadVerdict::kPassesLast, judge("GET / HTTP/1.0\r\n\r\n").verdict);
  EXPECT_EQ(HeadVerdict::kPasses,
            judge("GET / HTTP/1.1\r\nConnection: keep-alive\r\n\r\n").verdict);
}

TEST(HttpGuard, RefusesWhatTwoParsersCouldReadDifferently) {
  for (const std::string& head :
       {std::string("GET / HTTP/1.1\nContent-Length: 5\r\n\r\n"), std::string("\r\n"),
        std::string("GET / HTTP/1.1\r\nA: b\r\n c\r\n\r\n"), std::string("\r\n\r\n"),
        std::string("GET / HTTP/1.1\r\nA: b\rContent-Length: 5\r\n\r\n"),
        std::string("GET / HTTP/1.1\r\nno colon\r\n\r\n"), std::string("GET / HTTP/1.1\r\n"),
        std::string("GET / HTTP/1.1\r\nA: \0\r\n\r\n", 23), std::string()}) {
    EXPECT_EQ(HeadVerdict::kRefused, judge(head).verdict) << head;
  }
}

TEST(HttpGuard, TakesOneBodyOfAPlainLength) {
  const auto body_bytes = [](const std::string& header) {
    const Judged judged = judge("POST / HTTP/1.1\r\n" + header + "\r\n\r\n", 100);
    return judged.verdict == HeadVerdict::kPasses ? static_cast<int>(judged.body_bytes) : -1;
  };
  EXPECT_EQ(body_bytes("Content-Length: 100"), 100);
  EXPECT_EQ(body_bytes("A: b"), 0);
  for (const char* header :
       {"Content-Length: 101", "Content-Length: 010", "Content-Length: 1e1",
        "Content-Length: 5\r\nContent-Length: 5", "Content-Length: -5",
        "Content-Length: 99999999999999999999", "Transfer-Encoding : chunked",
        "Transfer-Encoding: gzip, chunked", "Transfer-Encoding: chunked\r\nContent-Length: 5",
        "Content-Length: 0\r\nTransfer-Encoding: chunked",
        "Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked"})
    EXPECT_EQ(body_bytes(header), -1) << header;
}

TEST(HttpGuard, OnlyHttp11HasChunksAndContinue) {
  EXPECT_TRUE(judge("POST / HTTP/1.1\r\nTransfer-Encoding: Chunked\r\n\r\n", 100).chunked);
  EXPECT_EQ(judge("POST / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n", 100).verdict,
            HeadVerdict::kRefused);
  EXPECT_TRUE(judge("POST / HTTP/1.1\r\nExpect: 100-Continue\r\n\r\n", 100).expects_continue);
  EXPECT_FALSE(judge("POST / HTTP/1.0\r\nExpect: 100-continue\r\n\r\n", 100).expects_continue);
}

TEST(HttpGuard, AnswersACapnProtoMessageAtOnce) {
  kj::EventLoop loop;
  kj::WaitScope scope(loop);
  const capnp::word content[2] = {};
  const kj::ArrayPtr<const capnp::word> segments[] = {{content, 2}, {content, 1}, {content, 1}};
  for (std::size_t count = 1; count <= std::size(segments); ++count) {
    for (const auto frame : {plain_frame, checked_frame}) {
      const std::string table = frame({segments, count}).table;
      auto pipe = kj::newTwoWayPipe();
      auto guarded = guard_http(kj::mv(pipe.ends[0]));
      char request = 0, answer[12] = {};
      auto sent = pipe.ends[1]->write(table.data(), table.size());
      auto passed = guarded->tryRead(&request, 1, 1).eagerlyEvaluate(nullptr);
      auto answered = pipe.ends[1]->tryRead(answer, sizeof answer, sizeof answer);
      ASSERT_TRUE(answered.poll(scope)) << count << " segments";
      EXPECT_EQ(std::string_view(answer, sizeof answer), "HTTP/1.1 400");
    }
  }
}

}  // namespace
}  // namespace net
