// The probe: once a second this member connects to its own client port and makes the calls of a
// client. It asks for a linearizable read. If it leads, it first asks for a write that changes no
// key, which is proposed, synced, committed and applied like any other. So it notices failures that
// no internal figure shows. Door thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/random.h"
#include "net/connection.h"
#include "net/loop.h"
#include "schema/client.capnp.h"
#include "server/status/probe.h"

namespace server {

class Probe {
 public:
  /// `address`: the client port of this member. `leads`: whether this member leads; it is asked
  /// before each probe. `token` proves to the member that it asks itself. `loop`, `board` and what
  /// `leads` uses outlive the probe.
  Probe(net::Loop& loop, net::Address address, ProbeOptions options, std::uint64_t seed,
        std::string token, std::function<bool()> leads, ProbeBoard& board);
  ~Probe() noexcept(false);

 private:
  struct Attempt;
  kj::Promise<void> again();
  kj::Promise<void> once();
  kj::Promise<void> connect(std::shared_ptr<Attempt> attempt);
  using Submit = capnp::Request<schema::Holdfast::SubmitParams, schema::Holdfast::SubmitResults>;
  using Reply = capnp::Response<schema::Holdfast::SubmitResults>;
  kj::Promise<Reply> send(Submit request);
  void note_call(std::uint64_t began_ms);
  kj::Promise<void> write(std::shared_ptr<Attempt> attempt);
  kj::Promise<void> read(std::shared_ptr<Attempt> attempt);

  net::Loop& loop_;
  const net::Address address_;
  const ProbeOptions options_;
  const std::string token_;
  const std::function<bool()> leads_;
  ProbeBoard& board_;
  base::Random random_;
  std::uint32_t call_timeout_ms_;
  std::uint64_t session_ = 0;  // 0: none is open
  std::uint64_t sequence_ = 0;
  kj::Promise<void> task_ = nullptr;
};

}  // namespace server
