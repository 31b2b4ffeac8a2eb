#include "server/process/certificates.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <memory>

#include "base/clock.h"
#include "base/metrics.h"
#include "base/text.h"
#include "net/tls.h"
#include "server/process/process_faults.h"

namespace server {

using base::Code;
using base::Status;

namespace {
constexpr std::uint64_t kDay = 24 * 3600;
constexpr std::uint64_t kWarnDays = 30;

std::vector<std::string> members_in(net::Dispute about) {
  const auto credentials = net::process_credentials();
  if (credentials == nullptr) return {};
  return credentials->disputes(about);
}

Status not_own_certificate(const Config& config, const net::Identity& own) {
  std::string why = certificates_folder(config) + "/tls.crt is the certificate of the " +
                    (own.is_member ? "member '" : "client '") + own.name + "'";
  if (own.of_one_cluster) why += " of the cluster '" + own.cluster + "'";
  why += ", and this is the member '" + config.name + "' of '" + config.cluster_token + "': ";
  if (own.is_member && own.name == config.name && !own.cluster.empty()) {
    why += "check --cluster-token. If the cluster was restored from '" + own.cluster +
           "', run `holdfast snapshot restore` here, too; or, if it runs already, start with an "
           "empty directory. Otherwise ";
  }
  return {Code::kInvalidArgument,
          why + "make one with `holdfast cert member " + base::shell_word(config.name) +
              " --cluster-token " + base::shell_word(config.cluster_token) +
              "`, or with the subject /CN=" + config.name + "/OU=member/O=" + config.cluster_token};
}

base::Result<std::shared_ptr<net::Credentials>> load_own(const Config& config) {
  auto credentials = net::Credentials::load(certificates_folder(config));
  if (!credentials) return credentials.status();
  const net::Identity own = credentials.value()->own();
  // Now, so that no data directory is made with a wrong token.
  std::error_code error;
  const bool is_new =
      !config.join && !std::filesystem::exists(config.data_dir + "/member", error) && !error;
  if (!own.is_member || own.name != config.name || own.cluster.empty() ||
      (is_new && own.cluster != config.cluster_token))
    return not_own_certificate(config, own);
  return credentials;
}

/// An agent may still be writing them, as after a boot. So that is no wrong setting.
bool awaits_files(const std::string& folder) {
  std::error_code error;
  if (!std::filesystem::is_directory(folder, error)) return false;
  return std::ranges::any_of(std::array{"/ca.crt", "/tls.crt", "/tls.key"}, [&](const char* name) {
    return std::filesystem::file_size(folder + name, error) == 0 || error;
  });
}

/// Short-lived certificates are renewed by programs, such as cert-manager after two thirds of their
/// time. An authority is replaced by people, however long it has lasted.
std::uint64_t warning_s(const net::ChainEnd& end) {
  if (!end.authority.empty()) return kWarnDays * kDay;
  return std::min(kWarnDays * kDay, (end.expires_s - std::min(end.begins_s, end.expires_s)) / 4);
}

std::string ends_in(std::uint64_t left_s) {
  if (left_s >= 2 * kDay) return "expires in " + std::to_string(left_s / kDay) + " days";
  if (left_s >= 2 * 3600) return "expires in " + std::to_string(left_s / 3600) + " hours";
  return "expires within two hours";
}
}  // namespace

std::string certificates_folder(const Config& config) {
  const std::string own = config.certs + "/" + config.name;
  std::error_code ignored;
  return std::filesystem::exists(own, ignored) ? own : config.certs;
}

Status check_certificates(const Config& config, std::vector<std::string>& warnings) {
  const auto credentials = load_own(config);
  if (credentials && credentials.value()->own().cluster != config.cluster_token) {
    warnings.push_back("the certificate is of the cluster '" + credentials.value()->own().cluster +
                       "', and the token is '" + config.cluster_token +
                       "': that suits only a cluster that was restored from that one");
  }
  return credentials.status();
}

Status use_certificates(const Config& config, FaultPlane& faults) {
  if (config.certs.empty()) return Status::ok();
  auto credentials = load_own(config);
  if (const std::string folder = certificates_folder(config);
      !credentials && awaits_files(folder)) {
    const std::string own =
        folder == config.certs ? "; nor is there " + folder + "/" + config.name + "/" : "";
    return {Code::kUnavailable, credentials.status().detail() + own};
  }
  if (!credentials) return credentials.status();
  credentials.value()->set_cluster_token(config.cluster_token);
  if (config.allow_faults) {
    ProcessFaults& process = faults.process();
    credentials.value()->meet(&process.fail_handshakes);
    credentials.value()->read_time_with([&process] { return skewed_ms(base::wall_ms(), process); });
  }
  net::set_process_credentials(std::move(credentials).value());
  return Status::ok();
}

Status check_certified_cluster(const Config& config, const std::optional<std::string>& revoked,
                               LogSink& lines) {
  const auto credentials = net::process_credentials();
  if (credentials == nullptr || config.certs.empty()) return Status::ok();
  const net::Identity own = credentials->own();
  if (own.cluster == config.cluster_token) return Status::ok();
  if (revoked) {
    const bool restored = net::Revocations(*revoked).descends_from(cluster_id_of(own.cluster));
    return restored ? Status::ok() : not_own_certificate(config, own);
  }
  lines.write(LogLevel::kWarn, "the certificate names another token than --cluster-token",
              {{"certificate", own.cluster},
               {"flag", config.cluster_token},
               {"effect", "this member gets in only if the cluster was restored from that one"}});
  return Status::ok();
}

std::string why_certificate_cannot_found(const Config& config) {
  const auto credentials = net::process_credentials();
  if (credentials == nullptr || config.certs.empty()) return "";
  const std::string certified = credentials->own().cluster;
  if (certified == config.cluster_token) return "";
  return "the certificate of " + config.name + " is of the cluster '" + certified +
         "', and its --cluster-token is '" + config.cluster_token +
         "'. Make certificates for this token; or stop the members, empty their data directories, "
         "and correct the token";
}

void refresh_certificates(LogSink& lines) {
  const auto credentials = net::process_credentials();
  if (credentials == nullptr) return;
  const auto renewed = credentials->refresh();
  if (!renewed) {
    lines.write(LogLevel::kError, "the new certificates cannot be used, the old ones stay",
                {{"reason", renewed.status().detail()}});
  } else if (renewed.value()) {
    lines.write(LogLevel::kInfo, "new connections use the new certificates",
                {{"expires_s", credentials->expires_s()}});
  }
}

void refuse_certificates(const std::string& revoked) {
  const auto credentials = net::process_credentials();
  if (credentials != nullptr) credentials->refuse(net::Revocations(revoked));
}

std::vector<std::string> members_that_refuse() {
  return members_in(net::Dispute::kRevoked);
}
std::vector<std::string> members_of_another_time() {
  return members_in(net::Dispute::kTime);
}
std::vector<std::string> members_with_expired_certificates() {
  return members_in(net::Dispute::kExpired);
}

std::string certificate_warning() {
  const auto credentials = net::process_credentials();
  if (credentials == nullptr) return "";
  const std::vector<std::string> refusing = members_that_refuse();
  if (!refusing.empty())
    return refusing.front() +
           " refuses its certificate: it was revoked, or this member was removed from the cluster";
  const net::ChainEnd end = credentials->chain_end();
  const std::uint64_t now_s = credentials->now_s();
  if (end.expires_s > now_s + warning_s(end)) return "";
  const std::string when = end.expires_s <= now_s ? "has expired" : ends_in(end.expires_s - now_s);
  if (!end.authority.empty()) {
    return "the CA '" + base::printable(end.authority) + "' of its certificate " + when +
           ", and all connections need it: rotate the CA; no restart is needed";
  }
  return "its certificate " + when +
         ": put a new one into the folder of --certs; no restart is needed";
}

std::string certificate_metrics() {
  const auto credentials = net::process_credentials();
  if (credentials == nullptr) return "";
  base::MetricsText text;
  text.gauge("holdfast_certificate_expiry_timestamp_seconds",
             "When this member's certificate or a CA above it expires, whichever is first.",
             static_cast<double>(credentials->chain_end().expires_s));
  return text.text();
}

}  // namespace server
