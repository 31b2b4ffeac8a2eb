#include "cli/playground/etcd_load.h"

#include <algorithm>
#include <string>

#include <kj/encoding.h>

#include "base/clock.h"
#include "cli/playground/state.h"

namespace client::ctl::playground {
namespace {

constexpr std::uint32_t kPatienceMs = 1000;

std::string base64(const std::string& text) {
  return kj::encodeBase64(kj::arrayPtr(text.data(), text.size()).asBytes()).cStr();
}

}  // namespace

EtcdLoad::EtcdLoad(net::Loop& loop, std::vector<std::uint16_t> ports, std::size_t clients)
    : loop_(loop), ports_(std::move(ports)), random_(base::boot_us()), tasks_(*this) {
  set_clients(clients);
}

void EtcdLoad::set_clients(std::size_t count) {
  clients_ = count;
  while (writers_.size() < count) writers_.push_back({.member = writers_.size() % ports_.size()});
  for (std::size_t i = 0; i < count; ++i) {
    if (std::exchange(writers_[i].is_at_work, true)) continue;
    tasks_.add(write(i));
  }
}

kj::Promise<void> EtcdLoad::write(std::size_t client) {
  Writer& writer = writers_[client];
  if (writer.connection == nullptr)
    writer.connection = std::make_unique<EtcdConnection>(loop_, ports_[writer.member]);
  const std::uint64_t begin_us = base::boot_us();
  const std::string key = base64(kOwnPrefix + "page/" + std::to_string(client + 1));
  const std::string body =
      R"({"key":")" + key + R"(","value":")" + base64(std::to_string(begin_us)) + R"("})";
  return writer.connection->post("/v3/kv/put", body, kPatienceMs)
      .then(
          [this, begin_us](std::string&&) {
            written_.push_back({base::wall_ms() * 1000, base::boot_us() - begin_us});
          },
          [this, client](kj::Exception&&) {
            Writer& failed = writers_[client];
            failed.member = (failed.member + 1) % ports_.size();
            failed.connection = nullptr;
          })
      .then([this] {
        const std::uint64_t span_ms = PageLoad::kThinkMaxMs - PageLoad::kThinkMinMs;
        const std::uint64_t think_ms = PageLoad::kThinkMinMs + random_.below(span_ms);
        return loop_.timer().afterDelay(think_ms * kj::MILLISECONDS);
      })
      // This adds a new task, because a chain of promises would grow with each write.
      .then([this, client] {
        writers_[client].is_at_work = client < clients_;
        if (client < clients_) tasks_.add(write(client));
      });
}

/// The interface asks for this function. A write that fails was handled before.
void EtcdLoad::taskFailed(kj::Exception&&) {}

}  // namespace client::ctl::playground
