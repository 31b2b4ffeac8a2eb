// The probe: once a second this member connects to its own client port and makes the calls of a
// client. It asks for a linearizable read. If it leads, it first asks for a write that changes no
// key, which is proposed, synced, committed and applied like any other. So it notices failures that
// no internal figure shows. Door thread.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "base/random.h"
#include "net/connection.h"
#include "net/loop.h"
#include "schema/client.capnp.h"

namespace server {

/// After so many failures, something is wrong.
inline constexpr std::uint32_t kProbeFailures = 3;

/// What the last probes showed. Times in milliseconds.
struct ProbeResult {
  std::uint64_t ended_ms = 0;  // boot-time clock; 0: none has ended yet
  std::uint32_t failures = 0;  // since the last two successes in a row
  std::uint32_t good = 0;      // successes in a row
  std::string reason;          // of the last failure
  /// When each of the last kProbeFailures probes that failed began, on the boot-time clock.
  std::array<std::uint64_t, kProbeFailures> failed_from_ms{};
  std::uint32_t call_timeout_ms = 0;  // of the next probe; 0: that of ProbeOptions
  std::optional<double> dial_ms;      // of the last success
  std::optional<double> write_ms;     // of the last success; nothing if it made no write
  std::optional<double> read_ms;      // of the last success
};

/// Holds the results for all threads. Any thread.
class ProbeBoard {
 public:
  void failed(std::uint64_t began_ms, std::uint64_t now_ms, std::string reason);
  void passed(std::uint64_t now_ms, double dial_ms, std::optional<double> write_ms, double read_ms);
  void set_call_timeout(std::uint32_t ms);
  ProbeResult read() const;

 private:
  mutable std::mutex mutex_;
  ProbeResult result_;  // guarded by mutex_
};

struct ProbeOptions {
  std::uint32_t every_ms = 1000;  // give or take a fifth; 0: never
  /// For the connection and its first answer, which need neither disk nor peers. A write or read
  /// has at least as long, and three times what the last ones took or were given.
  std::uint32_t timeout_ms = 1000;
};

/// That this member does not serve clients, and why.
struct ProbeComplaint {
  std::string reason;
  std::uint64_t since_ms = 0;  // when the first of the probes began that it rests on
};
/// There is a complaint after three failures, until two probes in a row succeed. There is also one
/// if no probe has ended for as long as three probes may take. Nothing before the first one has
/// ended.
std::optional<ProbeComplaint> probe_complaint(const ProbeResult& result, std::uint64_t now_ms,
                                              const ProbeOptions& options);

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
