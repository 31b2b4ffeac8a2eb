// What the probes of this member (server/door/probe.h) have shown. Any thread.
#pragma once

#include <array>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>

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
  /// has at least as long, and three times what the last answers took.
  std::uint32_t timeout_ms = 1000;

  /// The pause before a probe is drawn within this much around the period.
  std::uint32_t jitter_ms() const { return every_ms / 5; }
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

}  // namespace server
