#include "tests/cluster/etcd.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <kj/debug.h>

#include "lab/ports.h"
#include "net/connection.h"
#include "tests/runner/paths.h"

namespace cluster {

using nlohmann::json;

Ended etcdctl(const std::string& endpoints, std::vector<std::string> words,
              const std::string& input) {
  words.insert(words.begin(), {paths::etcdctl(), "--dial-timeout=30s", "--command-timeout=60s",
                               "--endpoints", endpoints});
  return run(words, {"ETCDCTL_API=3"}, kPatienceMs, input);
}

json JsonClient::post(const std::string& path, const json& body) {
  if (http_.get() == nullptr) connect();
  const std::string text = body.dump();
  kj::HttpHeaders headers(table_);
  headers.set(kj::HttpHeaderId::HOST, "127.0.0.1");
  auto request = http_->request(kj::HttpMethod::POST, path, headers, text.size());
  std::string answer;
  auto done = request.body->write(text.data(), text.size())
                  .then([&request] {
                    request.body = nullptr;
                    return kj::mv(request.response);
                  })
                  .then([&answer](kj::HttpClient::Response&& response) {
                    auto all = response.body->readAllText();
                    return all.then([&answer, body = kj::mv(response.body)](kj::String&& got) {
                      answer = got.cStr();
                    });
                  });
  KJ_REQUIRE(loop_.wait(kj::mv(done), kPatienceMs), "the server does not answer", port_,
             path.c_str());
  json reply = json::parse(answer);
  // In etcd a reply that reports an error has HTTP trailers, which kj-http cannot read. So the next
  // call needs a new connection.
  if (reply.contains("error") || reply.contains("message")) disconnect();
  return reply;
}

bool JsonClient::ready() {
  for (int i = 0; i < 600; ++i) {
    try {
      if (post("/v3/kv/range", {{"key", "aw=="}}).contains("header")) return true;
    } catch (const kj::Exception&) {
      disconnect();
    }
    (void)loop_.wait(loop_.timer().afterDelay(100 * kj::MILLISECONDS), 1000);
  }
  return false;
}

void JsonClient::connect() {
  (void)loop_.wait(net::dial(loop_, {"127.0.0.1", port_}, 10'000)
                       .then([this](std::shared_ptr<net::Socket> socket) {
                         stream_ = net::byte_stream(std::move(socket));
                       }),
                   20'000);
  KJ_REQUIRE(stream_.get() != nullptr, "the server does not listen");
  http_ = kj::newHttpClient(table_, *stream_);
}

void JsonClient::disconnect() {
  http_ = nullptr;
  stream_ = nullptr;
}

Etcd::Etcd(const std::string& certs, const std::string& snapshot) {
  const auto ports = lab::free_ports(2, static_cast<std::uint64_t>(getpid())).value();
  port_ = ports.at(0);
  const std::string url =
      (certs.empty() ? "http://127.0.0.1:" : "https://127.0.0.1:") + std::to_string(port_);
  const std::string peer = "http://127.0.0.1:" + std::to_string(ports.at(1));
  std::vector<std::string> command = {paths::tool("etcd-server", "etcd"),
                                      "--data-dir=" + scratch_.path() + "/etcd",
                                      "--listen-client-urls=" + url,
                                      "--advertise-client-urls=" + url,
                                      "--listen-peer-urls=" + peer,
                                      "--initial-advertise-peer-urls=" + peer,
                                      "--initial-cluster=default=" + peer,
                                      "--logger=zap",
                                      "--log-outputs=" + scratch_.path() + "/etcd.log"};
  if (!certs.empty()) {
    command.insert(command.end(),
                   {"--cert-file=" + certs + "/tls.crt", "--key-file=" + certs + "/tls.key",
                    "--trusted-ca-file=" + certs + "/ca.crt", "--client-cert-auth"});
  }
  if (!snapshot.empty()) {
    const Ended restored =
        etcdctl(url, {"snapshot", "restore", snapshot, command[1], command[5], command[6]});
    if (restored.exit_code != 0) ADD_FAILURE() << restored.err;
  }
  started_ = child_.start(command, {});
}

}  // namespace cluster
