// The configuration of holdfastd, read when it starts. A flag counts before its environment
// variable, that before the config file, and that before the default.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/identity.h"
#include "base/ids.h"
#include "kv/cluster_version.h"
#include "net/connection.h"
#include "raft/core.h"
#include "server/process/log_sink.h"
#include "server/process/protections.h"

namespace server {

/// A member that --initial-cluster names.
struct MemberConfig {
  std::string name;
  base::MemberId id;
  net::Address peer;
  std::string client_address;  // HOST:PORT at which clients reach it; may be empty
};

/// Invariants: `members` contains this member; names and ids are distinct; every number is within
/// its bounds.
struct Config {
  std::string name;
  std::string data_dir;
  std::string cluster_token;
  base::ClusterId cluster;         // the hash of the token
  base::ClusterId pinned_cluster;  // the only id that its data may have; zero: any
  base::MemberId self;
  /// This member waits until a running cluster adds it. So it does not make a first configuration
  /// itself.
  bool join = true;
  /// With a new data directory it claims its place. Then `members` has others, all with a client
  /// address.
  bool auto_join = false;
  std::vector<MemberConfig> members;
  // Unless a flag says so, the first two are where --initial-cluster says that others reach it.
  net::Address listen_client{"127.0.0.1", 7400};
  net::Address listen_peer{"127.0.0.1", 7401};
  net::Address listen_http{"127.0.0.1", 7402};
  std::vector<net::Address> listen_etcd;  // empty: this member does not serve etcd's API
  std::optional<net::Address> advertise_etcd;
  std::uint32_t max_txn_ops = 128;  // at the etcd port; 1 … 4,000
  std::string certs;                // the folder with this member's certificates; empty: no TLS
  bool insecure = false;            // without TLS, it may listen where other machines reach it
  /// false: the client ports also take a password without a certificate.
  bool client_cert_auth = true;
  LogFormat log_format = LogFormat::kConsole;
  LogLevel log_level = LogLevel::kInfo;
  bool allow_faults = false;
  /// Whoever shows it is the user `root`. It comes from HOLDFAST_ROOT_TOKEN, and counts only with
  /// allow_faults. With it the playground goes on working after `auth enable`. Empty: there is
  /// none.
  std::string root_token;
  /// A leader whose log or apply hangs steps down; false only with allow_faults.
  bool stall_reactions = true;
  /// Under the default retention policy, old versions go before they fill the volume.
  bool compact_when_full = true;
  /// Some are off only with allow_faults.
  Protections protections;
  /// 1 … 100: all ticks, and with them heartbeats and election timeouts, are so many times longer.
  std::uint32_t time_scale = 1;
  std::uint64_t log_bytes_max = 64 << 20;
  /// What the state may take on the disk; 0: as much as there is.
  std::uint64_t quota_bytes = 0;
  /// For the memtables and caches of the state; 0: memory_budget() chooses.
  std::uint64_t memory_bytes = 0;
  /// How often members compare their states: 1,000 … 2,000,000,000; 0: never.
  std::uint32_t scrub_ms = 3'600'000;
  /// How often a member tries its own client port: 100 … 3,600,000; 0: never.
  std::uint32_t probe_ms = 1000;
  std::uint32_t heartbeat_ms = 50;  // 10 … 10,000
  std::uint32_t election_ms = 300;  // at least four heartbeats, at most 60,000
  double phi_threshold = 8;         // 1 … 100
  /// This member acts like a program that knows no newer cluster version.
  kv::ClusterVersion max_cluster_version = kv::kMaxClusterVersion;
  /// Which variables have replaced values of the config file, as a sentence. Empty: none has.
  std::string overridden;

  const MemberConfig* find(base::MemberId id) const;
  /// Each address at which it listens, with the name of its flag.
  std::vector<std::pair<std::string, net::Address>> ports() const;
  /// Where clients reach etcd's API on this member. Empty if it does not serve it.
  std::string etcd_address() const;
  /// Where other machines reach this member although there is no TLS, such as "0.0.0.0:7400".
  /// Empty: nowhere.
  std::string exposed() const;
  std::uint32_t tick_ms() const { return 10 * time_scale; }
  /// How long a call at the etcd port may take. As in etcd: 5 s and twice the election timeout.
  /// Its clients expect at least the 7 s of its defaults.
  std::uint32_t etcd_timeout_ms() const {
    return std::max(7000U, 5000 + 2 * election_ms) * time_scale;
  }
};

using base::cluster_id_of;
using base::member_id_of;

/// Parses the members of --initial-cluster, such as
/// "n1=127.0.0.1:7401@127.0.0.1:7400,n2=HOST:PEERPORT". `self` is the value of --name, and `tls` as
/// for net::parse_typed_address(). Errors: kInvalidArgument.
base::Result<std::vector<MemberConfig>> parse_members(const std::string& typed,
                                                      const std::string& token,
                                                      const std::string& self = "",
                                                      bool tls = true);

/// The first configuration of a new cluster. All members are voters, and none is bound to a data
/// directory yet.
raft::Configuration initial_configuration(const std::vector<MemberConfig>& members);

/// The environment variable of a flag: "data-dir" gives "HOLDFAST_DATA_DIR".
std::string environment_name(std::string flag);
/// Those of all flags.
std::vector<std::string> environment_names();

/// What a command line leads to: either a configuration, or a text and an exit code (for --help,
/// --version and errors).
struct CommandLine {
  std::optional<Config> config;
  std::string text;               // for stdout if exit_code is 0, else for stderr
  int exit_code = 0;              // 0 or 2
  std::optional<Config> printed;  // by --print-config; it is still to be held against the machine
};

/// `getenv` returns the value of an environment variable, or null if there is none.
CommandLine parse_command_line(int argc, const char* const* argv,
                               const std::function<const char*(const char*)>& getenv);

/// What to do if a member cannot listen, for people. `failure` names the address. Empty if the
/// address is none of the configuration's.
std::string listening_advice(const Config& config, const std::string& failure);

/// The options of raft::Core that follow from the configuration. Its ticks are tick_ms() long.
raft::Options core_options(const Config& config, base::Opening opening,
                           base::Incarnation incarnation);

}  // namespace server
