#include "server/process/etcd_settings.h"

#include <utility>

namespace server {

std::string advice_on_etcd_setting(std::string_view key) {
  // Each key stands between spaces.
  static constexpr std::pair<std::string_view, std::string_view> kAdvice[] = {
      {" advertise-client-urls ", "use advertise-etcd, with HOST:PORT"},
      {" listen-client-urls listen-client-http-urls ", "use listen-etcd, with HOST:PORT"},
      {" listen-peer-urls ", "use listen-peer, with HOST:PORT"},
      {" listen-metrics-urls ", "use listen-http, with HOST:PORT"},
      {" initial-advertise-peer-urls discovery discovery-srv ",
       "name all members in initial-cluster"},
      {" initial-cluster-token ", "use cluster-token"},
      {" initial-cluster-state ", "leave it out, and run `holdfast init` once for a new cluster"},
      {" quota-backend-bytes ", "use quota-bytes"},
      {" election-timeout ", "use election-ms"},
      {" heartbeat-interval ", "use heartbeat-ms"},
      {" snapshot-count max-wals max-snapshots ", "use log-bytes-max"},
      {" wal-dir ", "the log is in data-dir"},
      {" auto-compaction-retention auto-compaction-mode ",
       "run `holdfast compact` once, with --keep-age or --keep-revisions"},
      {" cert-file key-file trusted-ca-file peer-cert-file peer-key-file peer-trusted-ca-file "
       "peer-client-cert-auth auto-tls peer-auto-tls client-transport-security "
       "peer-transport-security ",
       "use certs, a folder with ca.crt, tls.crt and tls.key"},
      {" force-new-cluster ", "run `holdfast recover`"},
      {" logger log-outputs ", "a member logs to stderr; see log-format"},
      {" max-request-bytes ", "leave it out, since a request has at most about 1.5 MiB"},
      {" max-txn-ops ", "use max-txn-ops, with at most 4000"},
      {" auth-token pre-vote strict-reconfig-check enable-grpc-gateway ", "leave it out"},
  };
  constexpr std::string_view kOfVariable = "etcd-";
  const bool is_variable = key.starts_with(kOfVariable);
  const std::string name(key.substr(is_variable ? kOfVariable.size() : 0));
  for (const auto& [keys, advice] : kAdvice) {
    if (keys.find(" " + name + " ") != std::string_view::npos)
      return name + " is a setting of etcd: " + std::string(advice);
  }
  return "";
}

}  // namespace server
