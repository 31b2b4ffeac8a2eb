// Runs one attack on a new cluster, and checks the cluster after it.
#pragma once

#include <cstdint>
#include <string>

namespace fuzz {

struct TrialOptions {
  std::uint32_t seconds = 60;
  std::uint64_t seed = 1;
  std::uint32_t messages_per_s = 1000;
  std::string server = {};  // the path of the holdfastd that is attacked
  bool sanitized = false;   // that holdfastd was built with AddressSanitizer
};

/// Whether the checksums of messages between members fit the damaged contents.
enum class Forgery {
  kNone,  // the checksum shows that the message is damaged
  /// The checksum is valid although the message is damaged. Peers are not authenticated, so whoever
  /// can send such messages can depose leaders and write anything. The trial therefore only checks
  /// that no member ends and that nothing stays open.
  kRightChecksums,
};

/// Each function prints what it finds, and returns true if all of this holds: no member ended; the
/// innocent client got right answers; calls, connections and queued bytes were gone soon after the
/// attack. Builds without sanitizers also check that every call of the innocent client was served,
/// that leaders changed no more often than in the cluster without an attack, and that the members
/// need no more memory than before.
bool attack_clients(const TrialOptions& options);
/// Attacks the port for clients of etcd.
bool attack_etcd(const TrialOptions& options);
bool attack_members(const TrialOptions& options, Forgery forgery);

}  // namespace fuzz
