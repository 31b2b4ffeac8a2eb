// `holdfast cert …`: makes the certificates of a cluster, and revokes them.
#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/text.h"
#include "cli/access/revocation.h"
#include "cli/command/bad_argument.h"
#include "cli/command/blocking_client.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/verb.h"
#include "client/certificate_files.h"
#include "lab/process.h"
#include "net/address.h"

namespace client::ctl {
namespace {

using base::Result;
using base::Status;

void add_folder(CLI::App& app, std::string& folder) {
  app.add_option("--dir", folder, "where the CA's files are (default certs)");
}

void add_days(CLI::App& app, std::uint32_t& days) {
  app.add_option("--days", days, "how long it is valid (default " + std::to_string(days) + ")")
      ->check(CLI::Range(1, 36500));
}

class CertAuthorityVerb final : public Verb {
 public:
  bool needs_user() const override { return false; }
  explicit CertAuthorityVerb(CLI::App& app) {
    app.add_option("--cluster-token", token_, "the value of the members' flag of that name")
        ->required();
    add_folder(app, folder_);
    add_days(app, days_);
    app.footer(
        "Whoever has ca.key can make members and clients of the cluster. Keep it off the\n"
        "members' machines.");
  }

  int run(const Global& global) override {
    const Status status = make_authority_files(folder_, token_, days_);
    if (!status.is_ok()) return fail("cert ca", status, global.format);
    if (global.format == Format::kJson) {
      return print(stdout,
                   json_line({{"cluster_token", token_},
                              {"certificate", folder_ + "/ca.crt"},
                              {"key", folder_ + "/ca.key"}}),
                   kExitOk);
    }
    return print(
        stdout,
        base::printable(folder_ + "/ca.crt and " + folder_ + "/ca.key are the CA of '" + token_) +
            "'\nnext: holdfast cert member NAME, and holdfast cert client NAME\n",
        kExitOk);
  }

 private:
  std::string token_, folder_ = "certs";
  std::uint32_t days_ = 3650;
};

/// `cert member` and `cert client`.
class CertVerb final : public Verb {
 public:
  CertVerb(CLI::App& app, bool is_member) {
    options_.is_member = is_member;
    app.add_option("NAME", options_.name, is_member ? "the member's --name" : "of the client")
        ->required();
    if (is_member) {
      app.add_option("--host", options_.hosts,
                     "host names and addresses at which clients of etcd and browsers reach it "
                     "(default: those of its last certificate)")
          ->delimiter(',');
    }
    app.add_option("--cluster-token", options_.cluster,
                   "the cluster that it is for (default: that of its last certificate, or the O "
                   "of the CA)");
    add_folder(app, folder_);
    add_days(app, options_.days);
    app.footer(
        "Writes the folder DIR/NAME with ca.crt, tls.crt and tls.key. Call it again to renew a\n"
        "certificate: a member that runs takes the new files by itself.");
  }

  bool needs_user() const override { return false; }
  Status prepare(const Global& /*global*/) override {
    for (const std::string& list : std::exchange(options_.hosts, {})) {
      for (const std::string& host : base::split_list(list)) {
        if (host.find('/') != std::string::npos || net::parse_address(host).is_ok())
          return bad("--host: \"" + host + "\" is no host: leave out the port and the scheme");
        options_.hosts.push_back(host);
      }
    }
    const bool plain =
        options_.name.find('/') == std::string::npos && !options_.name.starts_with('.');
    return plain ? Status::ok()
                 : bad("cert: \"" + options_.name + "\" cannot be the name of a folder");
  }

  int run(const Global& global) override {
    const std::string made = folder_ + "/" + options_.name;
    if (const auto earlier = lab::read_file(made + "/tls.crt")) options_.renews = earlier.value();
    if (options_.is_member) complete_hosts();
    const Status status = make_certificate_files(folder_, options_);
    if (!status.is_ok()) return fail("cert", status, global.format);
    if (global.format == Format::kJson) {
      return print(stdout,
                   json_line({{"name", options_.name},
                              {"kind", options_.is_member ? "member" : "client"},
                              {"dir", made},
                              {"hosts", options_.hosts}}),
                   kExitOk);
    }
    return print(stdout,
                 base::printable(made) + " has the certificate of the " +
                     (options_.is_member ? "member" : "client") + " '" +
                     base::printable(options_.name) +
                     "'\nuse it: " + (options_.is_member ? "holdfastd" : "holdfast") + " --certs " +
                     base::printable(base::shell_word(made)) + " …\n" + words_on_hosts(),
                 kExitOk);
  }

 private:
  /// A renewal without --host keeps the hosts, or clients of etcd would refuse the member.
  void complete_hosts() {
    std::vector<std::string>& hosts = options_.hosts;
    if (hosts.empty()) hosts = net::hosts_of(options_.renews);
    for (const char* here : {"localhost", "127.0.0.1", "::1"})
      if (std::ranges::count(hosts, here) == 0) hosts.push_back(here);
  }

  std::string words_on_hosts() const {
    std::string listed;
    for (const std::string& host : options_.hosts) listed += (listed.empty() ? "" : ", ") + host;
    if (listed.empty()) return "";
    return "clients of etcd and browsers accept it only at " + listed + "; --host names others\n";
  }
  net::CertificateOptions options_;
  std::string folder_ = "certs";
};

class CertRevokeVerb final : public Verb {
 public:
  explicit CertRevokeVerb(CLI::App& app) {
    app.add_option("WHO", who_, "a name that the CA knows, or the path of a certificate")
        ->required();
    add_folder(app, folder_);
    app.add_flag("--force", force_, "even if the members that work are no majority afterwards");
    app.footer(
        "All members refuse the certificates of WHO within a second, and end the connections that\n"
        "use them. `cert client` or `cert member` then makes a new one for the same name.");
  }

  int run(const Global& global) override {
    const auto serials = find();
    if (!serials) return fail("cert revoke", serials.status(), global.format);
    auto client = BlockingClient::open(global);
    if (!client) return fail("cert revoke", client.status(), global.format);
    const Status quorum =
        force_ ? Status() : check_revocation(*client.value(), who_, serials.value());
    if (!quorum.is_ok()) return fail("cert revoke", quorum, global.format);
    for (const std::string& serial : serials.value()) {
      MemberChange change;
      change.kind = MemberChange::Kind::kRevoke;
      change.name = serial;
      const Outcome outcome = client.value()->members(change);
      if (!outcome.status.is_ok()) return fail("cert revoke", outcome, global.format);
      const bool json = global.format == Format::kJson;
      print(stdout, json ? json_line({{"revoked", serial}}) : "revoked: " + serial + "\n", kExitOk);
    }
    return std::ferror(stdout) == 0 ? kExitOk : kExitFailure;
  }

 private:
  Result<std::vector<std::string>> find() const {
    if (!std::filesystem::is_regular_file(who_)) return issued_certificates(folder_, who_);
    const auto text = lab::read_file(who_);
    if (!text) return text.status();
    const auto serial = net::serial_of(text.value());
    if (!serial) return bad(who_ + ": " + serial.status().detail());
    return std::vector{serial.value()};
  }

  std::string who_, folder_ = "certs";
  bool force_ = false;
};

class CertUnrevokeVerb final : public Verb {
 public:
  explicit CertUnrevokeVerb(CLI::App& app) {
    app.add_option("SERIAL", serials_, "serial numbers, as `cert revoke` has printed them")
        ->required();
    app.footer(
        "Members accept such a certificate again, unless it has expired or its CA is no\n"
        "longer trusted. The CA's file ca.issued has each number with its expiry.");
  }

  int run(const Global& global) override {
    auto client = BlockingClient::open(global);
    if (!client) return fail("cert unrevoke", client.status(), global.format);
    for (const std::string& serial : serials_) {
      MemberChange change;
      change.kind = MemberChange::Kind::kUnrevoke;
      change.name = serial;
      const Outcome outcome = client.value()->members(change);
      if (!outcome.status.is_ok()) return fail("cert unrevoke", outcome, global.format);
      const bool json = global.format == Format::kJson;
      print(stdout,
            json ? json_line({{"unrevoked", serial}}) : "not on the list now: " + serial + "\n",
            kExitOk);
    }
    return std::ferror(stdout) == 0 ? kExitOk : kExitFailure;
  }

 private:
  std::vector<std::string> serials_;
};

}  // namespace

void add_cert(Verbs& to) {
  Verbs group = to.add_group("cert", "make and revoke the certificates of a cluster");
  group.add<CertAuthorityVerb>("ca", "the CA that signs all others");
  group.add<CertVerb>("member", "for a member, made anew each time", true);
  group.add<CertVerb>("client", "for a client, made anew each time", false);
  group.add<CertRevokeVerb>("revoke", "members refuse somebody's certificates from now on");
  group.add<CertUnrevokeVerb>("unrevoke",
                              "take certificates off the revocation list, to make room");
}

}  // namespace client::ctl
