// The options of holdfastd, with their defaults and help texts.
//
// A new flag needs four things: a text with its default in `Texts`, a row in kOptions (or in kFlags
// if it has no value), a field of Config, and a line that checks it in one of the functions that
// understand() calls.
#pragma once

#include <string>

#include "server/process/config.h"

namespace server {

/// The text of every option, before it is parsed.
struct Texts {
  std::string name, data_dir, cluster_token, initial_cluster;
  std::string cluster_id;                               // empty: any
  std::string listen_client, listen_peer, listen_http;  // empty: read_listening() chooses
  std::string listen_etcd;                              // empty: nowhere
  std::string advertise_etcd;                           // empty: Config::etcd_address() chooses
  std::string certs;                                    // empty: no TLS
  std::string client_cert_auth = "true";
  std::string insecure = "false";
  std::string max_txn_ops = "128";
  std::string log_format = "console";
  std::string log_level = "info";
  std::string allow_faults = "false";
  std::string stall_reactions = "true";
  std::string protections_off;  // names with commas between them
  std::string join = "true";
  std::string auto_join = "false";
  std::string time_scale = "1";
  std::string log_bytes_max = std::to_string(64 << 20);
  std::string quota_bytes = "0";
  std::string compact_when_full = "true";
  std::string memory_bytes = "0";
  std::string probe_ms = "1000";
  std::string scrub_ms = "3600000";
  std::string heartbeat_ms = "50";
  std::string election_ms = "300";
  std::string phi_threshold = "8";
  std::string max_cluster_version = "4";
};
static_assert(kv::kMaxClusterVersion == 4, "the default above is the newest cluster version");

struct OptionRow {
  const char* name;  // without the two dashes
  std::string Texts::*text;
  const char* help;
};

inline constexpr const char* kClusterId = "cluster-id";
inline constexpr const char* kListenClient = "listen-client";
inline constexpr const char* kListenPeer = "listen-peer";
inline constexpr const char* kListenHttp = "listen-http";
inline constexpr const char* kListenEtcd = "listen-etcd";
inline constexpr const char* kAdvertiseEtcd = "advertise-etcd";

inline constexpr OptionRow kOptions[] = {
    {"name", &Texts::name, "this member's name; required"},
    {"data-dir", &Texts::data_dir,
     "where its data lives; created if missing, but its parent is not; required"},
    {"cluster-token", &Texts::cluster_token,
     "a random word that all members share and no other cluster has; it is no secret; required"},
    {"initial-cluster", &Texts::initial_cluster,
     "NAME=HOST:PEERPORT[@HOST:CLIENTPORT],… of every member; required"},
    {kClusterId, &Texts::cluster_id,
     "the id that `holdfast init` has printed: this member then founds no cluster, and\n"
     "uses the data of no other; never read from the environment (default: any)"},
    {kListenClient, &Texts::listen_client,
     "HOST:PORT for clients (default: what --initial-cluster says of this\nmember, or else "
     "127.0.0.1:7400)"},
    {kListenPeer, &Texts::listen_peer,
     "HOST:PORT for the other members (default: what --initial-cluster says\nof this member)"},
    {kListenHttp, &Texts::listen_http,
     "HOST:PORT for health and metrics (default: 127.0.0.1:7402)"},
    {kListenEtcd, &Texts::listen_etcd,
     "HOST:PORT,… for clients of etcd, such as 127.0.0.1:2379 (default: none)"},
    {kAdvertiseEtcd, &Texts::advertise_etcd,
     "HOST:PORT that clients of etcd are told (default: the first of --listen-etcd\nthat is not "
     "loopback)"},
    {"max-txn-ops", &Texts::max_txn_ops,
     "operations in each branch of a transaction at the etcd port (1 to 4000);\n"
     "at most 128 compares, and 4096 compares and operations in all"},
    {"certs", &Texts::certs,
     "the folder with ca.crt, tls.crt and tls.key of this member, or the one in which\n"
     "`holdfast cert member` has made it; all ports then use TLS"},
    {"client-cert-auth", &Texts::client_cert_auth,
     "false: with --certs, a client may show a password and no certificate; such a\n"
     "client is refused while authentication is off"},
    {"log-format", &Texts::log_format, "console or json"},
    {"log-level", &Texts::log_level, "trace, debug, info, warn or error"},
    {"time-scale", &Texts::time_scale, "stretches every tick; for slow builds (1 to 100)"},
    {"log-bytes-max", &Texts::log_bytes_max,
     "above this size the log loses the entries that every member has; above\n"
     "four times as much it loses others, too, and members that lack them get\na snapshot"},
    {"quota-bytes", &Texts::quota_bytes,
     "what the state may take on the disk (at least 16777216; 0: no quota); above\n"
     "it, only deletes are accepted"},
    {"compact-when-full", &Texts::compact_when_full,
     "false: keep the default million revisions even if they fill the volume;\nputs are then "
     "refused"},
    {"memory-bytes", &Texts::memory_bytes,
     "for the state's memtables and caches (at least 33554432; 0: 128 MiB, or an\n"
     "eighth of the machine's or the cgroup's memory if that is less)"},
    {"scrub-ms", &Texts::scrub_ms,
     "between comparisons of all members' states (at least 1000; 0: none)"},
    {"probe-ms", &Texts::probe_ms, "between probes of itself as a client; 0: none"},
    {"heartbeat-ms", &Texts::heartbeat_ms, "between heartbeats (10 to 10000)"},
    {"stall-reactions", &Texts::stall_reactions,
     "false: a leader whose disk hangs stays; for showing what it costs, with --allow-faults"},
    {"protections-off", &Texts::protections_off,
     "of shedding,turns,slices,ceiling: protections against overload that this\n"
     "member lacks; for showing what they are for, with --allow-faults"},
    {"election-ms", &Texts::election_ms, "the shortest election timeout; at least four heartbeats"},
    {"phi-threshold", &Texts::phi_threshold,
     "how unusual a peer's silence must be until it counts as dead, from 1 to\n"
     "100; a higher one waits longer for a peer that has paused before"},
    {"max-cluster-version", &Texts::max_cluster_version,
     "the newest cluster version to which this member agrees; with 2, a new\n"
     "cluster can go back to Holdfast 0.2.0, and with 1 to 0.1.0"},
};
inline constexpr const char* kAllowFaults = "allow-faults";
inline constexpr const char* kInsecure = "insecure";
inline constexpr const char* kJoin = "join";
inline constexpr const char* kAutoJoin = "auto-join";
inline constexpr const char* kConfigFile = "config-file";

/// A flag without a value. Its environment variable is true or false.
inline constexpr OptionRow kFlags[] = {
    {kAllowFaults, &Texts::allow_faults, "let clients inject faults; for tests only"},
    {kInsecure, &Texts::insecure,
     "listen for other machines without --certs; whoever reaches a port can then read and\n"
     "change everything"},
    {kJoin, &Texts::join,
     "with an empty data directory, wait for `holdfast init` or `holdfast member add` (default).\n"
     "--join=false founds a cluster by itself; use it only for clusters that you throw away"},
    {kAutoJoin, &Texts::auto_join,
     "with a new data directory, add this member to the cluster, or replace its lost\n"
     "directory; --initial-cluster must name all members, with their client addresses"},
};

/// Errors: kInvalidArgument, which names the flag.
base::Result<Config> understand(const Texts& texts);

}  // namespace server
