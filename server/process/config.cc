// Checks the text of each option, and makes a Config of them.
#include "server/process/config.h"

#include <arpa/inet.h>

#include <algorithm>
#include <charconv>
#include <set>

#include "base/cluster_pin.h"
#include "base/duration.h"
#include "base/size.h"
#include "base/text.h"
#include "net/loopback.h"
#include "server/process/option_table.h"
#include "storage/state/memory_budget.h"

namespace server {
namespace {

using base::Code;
using base::Result;
using base::Status;

/// With less, the newest rows, which are still in memory, would matter more than those on the disk.
constexpr std::uint64_t kLeastQuotaBytes = 16 << 20;

Status wrong(const std::string& option, const std::string& why) {
  return {Code::kInvalidArgument, "--" + option + ": " + why};
}

/// The name of a flag says whether its number may have a unit, and which.
Result<std::uint64_t> number_of(std::string_view option, const std::string& typed) {
  if (option.find("bytes") != std::string_view::npos) return base::parse_size(typed);
  const std::string_view text = base::trimmed(typed);
  std::uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error == std::errc() && end == text.data() + text.size()) return value;
  const bool is_time = option.ends_with("-ms");
  // Without its unit, parse_age_ms() would take 1.5 for seconds.
  if (is_time && text.find_first_not_of("0123456789.") != std::string_view::npos) {
    if (auto ms = base::parse_age_ms(typed)) return ms;
  }
  return Status(Code::kInvalidArgument,
                "'" + typed + "' is not a whole number" +
                    (is_time ? " of milliseconds, or a duration such as 500ms or 1h30m" : ""));
}

template <class Number>
Status read_number(const char* option, const std::string& text, Number low, Number high,
                   Number* out) {
  const auto value = number_of(option, text);
  if (!value) return wrong(option, value.status().detail());
  if (value.value() < low || value.value() > high) {
    return wrong(option, "'" + text + "' is not from " + std::to_string(low) + " to " +
                             std::to_string(high));
  }
  *out = static_cast<Number>(value.value());
  return Status::ok();
}

/// One of a few fixed words, however it was typed.
std::string word_of(const std::string& text) {
  return base::lower_case(base::trimmed(text));
}

/// Where a member listens that the others reach at `reached`. A machine may know its own name by
/// another address than the others do: Debian maps it to 127.0.1.1. So a member with a name listens
/// on all addresses.
net::Address listening_for(const net::Address& reached) {
  in6_addr number{};
  const bool is_number = inet_pton(AF_INET, reached.host.c_str(), &number) == 1 ||
                         reached.host.find(':') != std::string::npos;  // IPv6, perhaps with a zone
  if (is_number || reached.host == "localhost") return reached;
  return {"::", reached.port};
}

/// Requires: the members are read already.
Status read_listening(const Texts& texts, Config* config) {
  const MemberConfig& self = *config->find(config->self);
  config->listen_peer = listening_for(self.peer);
  if (!self.client_address.empty()) {
    auto client = net::parse_address(self.client_address);
    if (!client) return wrong("initial-cluster", client.status().detail());
    config->listen_client = listening_for(client.value());
  }
  Status status;
  const auto read = [&](const char* option, const std::string& text, net::Address* out) {
    if (!status.is_ok() || text.empty()) return;
    auto address = net::parse_typed_address(text, !texts.certs.empty());
    if (address) *out = address.value();
    if (!address) status = wrong(option, address.status().detail());
  };
  read(kListenClient, texts.listen_client, &config->listen_client);
  read(kListenPeer, texts.listen_peer, &config->listen_peer);
  read(kListenHttp, texts.listen_http, &config->listen_http);
  for (const std::string& each : base::split_list(texts.listen_etcd))
    read(kListenEtcd, each, &config->listen_etcd.emplace_back());
  if (status.is_ok() && config->listen_etcd.empty() && !texts.listen_etcd.empty())
    return wrong(kListenEtcd, "'" + texts.listen_etcd + "' names no address");
  if (texts.advertise_etcd.empty()) return status;
  if (texts.advertise_etcd.find(',') != std::string::npos)
    return wrong(kAdvertiseEtcd, "takes one address");
  read(kAdvertiseEtcd, texts.advertise_etcd, &config->advertise_etcd.emplace());
  if (status.is_ok() && config->listen_etcd.empty())
    return wrong(kAdvertiseEtcd, "needs --listen-etcd");
  if (status.is_ok() &&
      (config->advertise_etcd->is_wildcard() || config->advertise_etcd->port == 0))
    return wrong(kAdvertiseEtcd,
                 "no client can connect to " + texts.advertise_etcd + ": name one host and port");
  return status;
}

Status read_bool(const char* option, const std::string& text, bool* out) {
  const std::string word = word_of(text);
  if (word == "true" || word == "1" || word == "yes" || word == "on") {
    *out = true;
  } else if (word == "false" || word == "0" || word == "no" || word == "off") {
    *out = false;
  } else {
    return wrong(option, "'" + text + "' is neither true nor false");
  }
  return Status::ok();
}

Status read_logging(const Texts& texts, Config* config) {
  const std::string format = word_of(texts.log_format);
  if (format == "json") {
    config->log_format = LogFormat::kJson;
  } else if (format != "console") {
    return wrong("log-format", "'" + texts.log_format + "' is neither console nor json");
  }
  std::string word = word_of(texts.log_level);
  if (word == "warning") word = "warn";
  for (const auto level :
       {LogLevel::kTrace, LogLevel::kDebug, LogLevel::kInfo, LogLevel::kWarn, LogLevel::kError}) {
    if (word != name_of(level)) continue;
    config->log_level = level;
    return Status::ok();
  }
  return wrong("log-level", "'" + texts.log_level + "' is none of trace, debug, info, warn, error");
}

Status read_identity(const Texts& texts, Config* config) {
  std::string missing;
  for (const auto& [option, text] :
       {std::pair{"name", &texts.name}, std::pair{"data-dir", &texts.data_dir},
        std::pair{"cluster-token", &texts.cluster_token},
        std::pair{"initial-cluster", &texts.initial_cluster}}) {
    if (text->empty()) missing += (missing.empty() ? "" : ", --") + std::string(option);
  }
  if (!missing.empty()) {
    return wrong(missing,
                 "required, as in: holdfastd --name n1 --data-dir n1 --cluster-token A-RANDOM-WORD "
                 "--initial-cluster n1=127.0.0.1:7401");
  }
  config->name = texts.name;
  config->data_dir = texts.data_dir;
  config->cluster_token = texts.cluster_token;
  config->cluster = cluster_id_of(texts.cluster_token);
  config->self = member_id_of(texts.cluster_token, texts.name);
  auto members =
      parse_members(texts.initial_cluster, texts.cluster_token, texts.name, !texts.certs.empty());
  if (!members) return wrong("initial-cluster", members.status().detail());
  config->members = std::move(members).value();
  if (config->find(config->self) == nullptr) {
    return wrong("initial-cluster", "does not name '" + texts.name + "' (--name)");
  }
  return Status::ok();
}

Status read_phi_threshold(const std::string& text, double* out) {
  const std::string typed(base::trimmed(text));
  const char* end = typed.data() + typed.size();
  const auto read = std::from_chars(typed.data(), end, *out, std::chars_format::fixed);
  if (read.ec == std::errc() && read.ptr == end && *out >= 1 && *out <= 100) return Status::ok();
  return wrong("phi-threshold", "'" + text + "' is not a number from 1 to 100");
}

Status read_numbers(const Texts& texts, Config* config) {
  Status status = read_number("time-scale", texts.time_scale, 1u, 100u, &config->time_scale);
  if (!status.is_ok()) return status;
  status = read_number("log-bytes-max", texts.log_bytes_max, std::uint64_t{1} << 16,
                       std::uint64_t{1} << 40, &config->log_bytes_max);
  if (!status.is_ok()) return status;
  status = read_number("quota-bytes", texts.quota_bytes, std::uint64_t{0}, std::uint64_t{1} << 50,
                       &config->quota_bytes);
  if (!status.is_ok()) return status;
  if (config->quota_bytes != 0 && config->quota_bytes < kLeastQuotaBytes) {
    return wrong("quota-bytes", "at least " + std::to_string(kLeastQuotaBytes) + ", or 0 for none");
  }
  status = read_number("memory-bytes", texts.memory_bytes, std::uint64_t{0}, std::uint64_t{1} << 40,
                       &config->memory_bytes);
  if (!status.is_ok()) return status;
  constexpr std::uint64_t kLeastMemoryBytes = storage::MemoryBudget::kLeastBytes;
  if (config->memory_bytes != 0 && config->memory_bytes < kLeastMemoryBytes) {
    return wrong("memory-bytes",
                 "at least " + std::to_string(kLeastMemoryBytes) + ", or 0 for the default");
  }
  status = read_number("max-txn-ops", texts.max_txn_ops, 1u, 4000u, &config->max_txn_ops);
  if (!status.is_ok()) return status;
  status = read_number("probe-ms", texts.probe_ms, 0u, 3'600'000u, &config->probe_ms);
  if (!status.is_ok()) return status;
  status = read_number("scrub-ms", texts.scrub_ms, 0u, 2'000'000'000u, &config->scrub_ms);
  if (!status.is_ok()) return status;
  if (config->scrub_ms != 0 && config->scrub_ms < 1000) {
    return wrong("scrub-ms", "at least 1000, or 0 for none");
  }
  status = read_number("max-cluster-version", texts.max_cluster_version, kv::kFirstClusterVersion,
                       kv::kMaxClusterVersion, &config->max_cluster_version);
  if (!status.is_ok()) return status;
  status = read_phi_threshold(texts.phi_threshold, &config->phi_threshold);
  if (!status.is_ok()) return status;
  status = read_number("heartbeat-ms", texts.heartbeat_ms, 10u, 10'000u, &config->heartbeat_ms);
  if (!status.is_ok()) return status;
  return read_number("election-ms", texts.election_ms, 4 * config->heartbeat_ms, 60'000u,
                     &config->election_ms);
}

Status read_security(const Texts& texts, Config* config) {
  config->certs = texts.certs;
  const Status status = read_bool(kInsecure, texts.insecure, &config->insecure);
  const std::string exposed = config->exposed();
  if (!status.is_ok() || config->insecure || exposed.empty()) return status;
  return {Code::kInvalidArgument,
          "whoever reaches " + exposed +
              " from another machine could read and change everything: give --certs DIR, which "
              "`holdfast cert` makes, or else --insecure"};
}

/// With --allow-faults, anybody who reaches the client port can stop this member. So that port must
/// be on loopback.
Status read_allow_faults(const Texts& texts, Config* config) {
  Status status = read_bool(kAllowFaults, texts.allow_faults, &config->allow_faults);
  if (!status.is_ok() || !config->allow_faults) return status;
  const std::string& host = config->listen_client.host;
  if (net::is_loopback(host)) return status;
  return wrong(kAllowFaults, "needs a --listen-client on loopback, such as 127.0.0.1:7400: on " +
                                 host + " anybody could inject them");
}

/// Without these reactions, a leader whose disk hangs stays leader and holds up the whole cluster.
/// That is good only for showing it, so it needs --allow-faults.
Status read_stall_reactions(const Texts& texts, Config* config) {
  Status status = read_bool("stall-reactions", texts.stall_reactions, &config->stall_reactions);
  if (!status.is_ok() || config->stall_reactions || config->allow_faults) return status;
  return wrong("stall-reactions", "can be switched off only with --allow-faults");
}

Status read_auto_join(const Texts& texts, Config* config) {
  Status status = read_bool(kAutoJoin, texts.auto_join, &config->auto_join);
  if (!status.is_ok() || !config->auto_join) return status;
  if (config->members.size() == 1)
    return wrong(kAutoJoin, "needs other members in --initial-cluster, which it can ask");
  for (const MemberConfig& each : config->members) {
    if (each.client_address.empty())
      return wrong(kAutoJoin, "needs the client address of '" + each.name +
                                  "' in --initial-cluster: NAME=HOST:PEERPORT@HOST:CLIENTPORT");
  }
  return status;
}

Status read_pin(const Texts& texts, Config* config) {
  if (texts.cluster_id.empty()) return Status::ok();
  const auto id = base::parse_cluster_pin(texts.cluster_id);
  if (!id) return wrong(kClusterId, id.status().detail());
  config->pinned_cluster = id.value();
  config->join = true;
  return Status::ok();
}

Status read_protections(const Texts& texts, Config* config) {
  const std::vector<std::string> names = base::split_list(texts.protections_off);
  if (!names.empty() && !config->allow_faults)
    return wrong("protections-off", "works only with --allow-faults");
  for (const std::string& name : names) {
    const auto* row = std::find_if(std::begin(kProtections), std::end(kProtections),
                                   [&](const ProtectionRow& each) { return name == each.name; });
    if (row == std::end(kProtections)) {
      return wrong("protections-off", "'" + name + "' is none of shedding, turns, slices, ceiling");
    }
    config->protections.*row->on = false;
  }
  return Status::ok();
}

}  // namespace

Result<Config> understand(const Texts& texts) {
  Config config;
  Status status = read_identity(texts, &config);
  if (status.is_ok()) status = read_listening(texts, &config);
  if (status.is_ok()) status = read_security(texts, &config);
  if (status.is_ok()) status = read_logging(texts, &config);
  if (status.is_ok()) status = read_allow_faults(texts, &config);
  if (status.is_ok()) status = read_stall_reactions(texts, &config);
  if (status.is_ok()) status = read_protections(texts, &config);
  if (status.is_ok())
    status = read_bool("compact-when-full", texts.compact_when_full, &config.compact_when_full);
  if (status.is_ok())
    status = read_bool("client-cert-auth", texts.client_cert_auth, &config.client_cert_auth);
  if (status.is_ok()) status = read_bool(kJoin, texts.join, &config.join);
  if (status.is_ok()) status = read_pin(texts, &config);
  if (status.is_ok()) status = read_auto_join(texts, &config);
  if (status.is_ok()) status = read_numbers(texts, &config);
  if (!status.is_ok()) return status;
  return config;
}

const MemberConfig* Config::find(base::MemberId id) const {
  const auto at = std::find_if(members.begin(), members.end(),
                               [&](const MemberConfig& member) { return member.id == id; });
  return at == members.end() ? nullptr : &*at;
}

std::string Config::exposed() const {
  if (!certs.empty()) return "";
  std::string exposed;
  for (const auto& [flag, each] : ports()) {
    if (!net::is_loopback(each.host)) exposed += (exposed.empty() ? "" : ", ") + each.to_string();
  }
  return exposed;
}

std::string Config::etcd_address() const {
  if (advertise_etcd) return advertise_etcd->to_string();
  if (listen_etcd.empty()) return "";
  const auto outer = std::ranges::find_if_not(listen_etcd, net::is_loopback, &net::Address::host);
  const net::Address& at = outer == listen_etcd.end() ? listen_etcd.front() : *outer;
  return net::Address{at.is_wildcard() ? find(self)->peer.host : at.host, at.port}.to_string();
}

std::vector<std::pair<std::string, net::Address>> Config::ports() const {
  std::vector<std::pair<std::string, net::Address>> all = {
      {kListenClient, listen_client}, {kListenPeer, listen_peer}, {kListenHttp, listen_http}};
  for (const net::Address& each : listen_etcd) all.emplace_back(kListenEtcd, each);
  return all;
}

Result<std::vector<MemberConfig>> parse_members(const std::string& typed, const std::string& token,
                                                const std::string& self, bool tls) {
  // A member may have been made with a space in its name. Its id depends on that.
  const bool exact_names = base::trimmed(self) != self;
  std::string text(exact_names ? typed : base::trimmed(typed));
  if (text.ends_with(',')) text.pop_back();
  std::vector<MemberConfig> members;
  std::set<std::string> names;
  std::set<base::MemberId> ids;
  for (std::size_t at = 0; at <= text.size();) {
    const std::size_t comma = std::min(text.find(',', at), text.size());
    const std::string part = text.substr(at, comma - at);
    at = comma + 1;
    const std::size_t equals = part.find('=');
    MemberConfig member;
    member.name = part.substr(0, equals);
    if (!exact_names) member.name = std::string(base::trimmed(member.name));
    if (equals == std::string::npos || member.name.empty()) {
      return Status(Code::kInvalidArgument,
                    "'" + part + "' is not NAME=HOST:PEERPORT[@HOST:CLIENTPORT]");
    }
    member.id = member_id_of(token, member.name);
    const std::string addresses = part.substr(equals + 1);
    if (addresses.find('=') != std::string::npos)
      return Status(Code::kInvalidArgument, "'" + part + "': members are parted by commas");
    const std::size_t sign = addresses.find('@');
    auto peer = net::parse_typed_address(addresses.substr(0, sign), tls);
    if (!peer) return peer.status();
    member.peer = std::move(peer).value();
    if (sign != std::string::npos) {
      auto client = net::parse_typed_address(addresses.substr(sign + 1), tls);
      if (!client) return client.status();
      member.client_address = client->to_string();
    }
    if (!names.insert(member.name).second || !ids.insert(member.id).second) {
      return Status(Code::kInvalidArgument, "'" + member.name + "' is named twice");
    }
    members.push_back(std::move(member));
  }
  return members;
}

raft::Configuration initial_configuration(const std::vector<MemberConfig>& members) {
  raft::Configuration initial;
  for (const auto& member : members) {
    initial.voters.push_back(
        {member.id, {}, member.name, member.peer.to_string(), member.client_address});
  }
  std::sort(initial.voters.begin(), initial.voters.end(),
            [](const raft::Member& a, const raft::Member& b) { return a.id < b.id; });
  return initial;
}

std::string listening_advice(const Config& config, const std::string& failure) {
  for (const auto& [flag, address] : config.ports()) {
    // The character behind the address is compared, too: port 740 is the beginning of port 7400.
    const std::string named = " " + address.to_string();
    if (failure.find(named + ":") == std::string::npos &&
        failure.find(named + " ") == std::string::npos)
      continue;
    return "--" + flag +
           " HOST:PORT chooses another address. Each member on one machine needs ports of its own; "
           "0.0.0.0 stands for all addresses of the machine";
  }
  return "";
}

raft::Options core_options(const Config& config, base::Opening opening,
                           base::Incarnation incarnation) {
  raft::Options options;
  options.self = config.self;
  options.incarnation = incarnation;
  options.opening = opening;
  options.seed = opening.nonce ^ config.self.value;
  // A tick lasts 10 ms times time_scale. The flags are in milliseconds of a time_scale of 1, so
  // that one factor stretches them all.
  options.heartbeat_ticks = config.heartbeat_ms / 10;
  options.election_ticks = config.election_ms / 10;
  options.check_quorum_ticks = 2 * options.election_ticks;
  options.stall_ticks = 2 * options.election_ticks;
  options.step_down_on_stall = options.withdraw_support = config.stall_reactions;
  options.max_cluster_version = config.max_cluster_version;
  return options;
}

}  // namespace server
