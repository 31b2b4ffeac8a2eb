// `holdfast import etcd`: copies the keys of a running etcd. This file has the flags and the words;
// etcd_import.h does the work.
#include <cstdio>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/clock.h"
#include "base/text.h"
#include "cli/bad_argument.h"
#include "cli/escape.h"
#include "cli/etcd_import.h"
#include "cli/flags.h"
#include "cli/password.h"
#include "cli/print.h"
#include "cli/report.h"
#include "cli/verb.h"
#include "net/address.h"

namespace client::ctl {
namespace {

std::string so_many(std::uint64_t count, const std::string& thing) {
  return std::to_string(count) + " " + thing + (count == 1 ? "" : "s");
}

class ImportEtcdVerb final : public Verb {
 public:
  explicit ImportEtcdVerb(CLI::App& app) {
    app.add_option("ETCD", address_, "one member of etcd, as HOST:PORT or https://HOST:PORT")
        ->required();
    app.add_option("--prefix", prefix_, "copy only keys that begin with this (default: all keys)");
    app.add_flag("--overwrite", options_.overwrite, "replace keys that are different in Holdfast");
    app.add_flag("--with-leases", options_.with_leases,
                 "also copy keys that have a lease; the lease keeps its id and time to live");
    app.add_flag("--revisions-go-back", options_.revisions_go_back,
                 "copy the keys of Kubernetes although Holdfast's revision is below etcd's");
    app.add_option("--etcd-cacert", endpoint_.ca_file, "the authority of etcd's certificate");
    CLI::Option* cert =
        app.add_option("--etcd-cert", endpoint_.cert_file, "the certificate to show to etcd");
    CLI::Option* key =
        app.add_option("--etcd-key", endpoint_.key_file, "the key of that certificate");
    cert->needs(key);
    key->needs(cert);
    CLI::Option* user = app.add_option(
        "--etcd-user", user_,
        "a user of etcd; the password is asked for, or is in HOLDFAST_ETCD_PASSWORD");
    app.add_option("--etcd-password-file", password_file_, "has the password (-: standard input)")
        ->needs(user);
    app.footer(
        "Copies the keys as they are at one revision, and then compares each of them with etcd.\n"
        "It changes nothing in etcd, and deletes nothing in Holdfast. If it is interrupted, run "
        "it\n"
        "again. --timeout also bounds each call to etcd. docs/from-etcd.md has all steps.");
  }

  base::Status prepare(const Global& global) override {
    const bool https = base::lower_case(base::trimmed(address_)).starts_with("https://");
    if (address_.find(',') != std::string::npos) return bad("ETCD: name only one member of etcd");
    const base::Result<net::Address> address = net::parse_typed_address(address_, true);
    if (!address) return bad("ETCD: " + address.status().detail());
    endpoint_.host = address->host;
    endpoint_.port = address->port;
    endpoint_.tls = https || !endpoint_.ca_file.empty() || !endpoint_.cert_file.empty();
    if (user_.find(':') != std::string::npos) {
      return bad(
          "--etcd-user takes only a name, since everybody on this machine can read "
          "arguments: pass the password in --etcd-password-file or HOLDFAST_ETCD_PASSWORD");
    }
    const base::Status escapes = prefix_.empty() ? base::Status() : prepare_key(global, prefix_);
    options_.range = range_of_prefix(prefix_);
    return escapes;
  }

  int run(const Global& global) override {
    std::vector<std::string> passwords = {""};
    if (!user_.empty()) {
      auto forms = read_password("Password of " + user_ + " in etcd", password_file_,
                                 "HOLDFAST_ETCD_PASSWORD");
      if (!forms) return fail("import", forms.status(), global.format);
      passwords = std::move(forms).value();
    }
    auto client = BlockingClient::open(global);
    if (!client) return fail("import", client.status(), global.format);
    options_.progress = [this, &global](std::string_view step, auto done, auto all) {
      if (global.format == Format::kSimple) show_progress(step, done, all);
    };
    ImportCounts counts;
    base::Status status;
    for (const std::string& password : passwords) {
      etcd::source::Reader etcd(endpoint_, {user_, password}, global.client.timeout_ms);
      status = import_keys(etcd, *client.value(), options_, counts);
      if (status.is_ok()) {
        if (std::cmp_less(counts.holdfast_revision, etcd.newest_revision())) {
          note("import: warning: the revision goes back from " +
               std::to_string(etcd.newest_revision()) + " to " +
               std::to_string(counts.holdfast_revision) +
               ", so a watch that resumes misses changes. Restart each client, or " +
               kHowToRaiseRevisions);
        }
        return print(stdout,
                     global.format == Format::kJson ? json(etcd, counts) : words(etcd, counts),
                     kExitOk);
      }
      if (status.code() != base::Code::kPermissionDenied || etcd.revision() != 0) break;
    }
    return failed(status, counts, global.format);
  }

 private:
  /// A line when a step begins, and then one a second.
  void show_progress(std::string_view step, std::uint64_t done, std::uint64_t all) {
    const std::uint64_t now_ms = base::boot_ms();
    if (step == shown_step_ && now_ms < shown_ms_ + 1000) return;
    shown_step_ = step;
    shown_ms_ = now_ms;
    print(stderr, shown_step_ + ": " + std::to_string(done) + " of " + so_many(all, "key") + "\n",
          kExitOk);
  }

  /// The usual words for an error are about one call. These also say what earlier calls have done.
  static int failed(const base::Status& status, const ImportCounts& counts, Format format) {
    Outcome outcome;
    outcome.status = status;
    std::string text = failure("import", outcome, format);
    if (format == Format::kJson) {
      auto json = nlohmann::ordered_json::parse(text);
      if (counts.written > 0) json["error"]["applied"] = "in part";
      json["error"]["written"] = counts.written;
      text = json_line(json);
    } else if (counts.written == 0 && status.applied() == base::Applied::kNo) {
      text += "No key was written.\n";
    } else {
      text += "The import is incomplete. It has written at least " +
              so_many(counts.written, "key") +
              "; the next import skips what is already the same.\n";
    }
    return print(stderr, text, base::traits(status.code()).exit_code);
  }

  std::string words(const etcd::source::Reader& etcd, const ImportCounts& counts) const {
    const std::string revision = std::to_string(etcd.revision());
    const std::uint64_t checked = counts.written + counts.unchanged;
    std::string text = "wrote " + so_many(counts.written, "key") + " (" +
                       so_many(counts.written_bytes, "byte") + ")";
    if (counts.leases > 0) text += " and granted " + so_many(counts.leases, "lease");
    if (counts.unchanged > 0) text += "; Holdfast already had " + so_many(counts.unchanged, "key");
    text += "\nchecked " + so_many(checked, "key") + ": the same as in etcd at revision " +
            revision + "\n";
    if (checked + counts.left_out == 0) {
      text += "etcd has no key" + (prefix_.empty() ? "" : " that begins with " + escape(prefix_)) +
              "\n";
    }
    if (counts.left_out > 0) {
      text += "left out " + so_many(counts.left_out, "key") +
              (options_.with_leases ? " whose lease has ended in etcd\n"
                                    : " with a lease; --with-leases copies such keys\n");
    }
    if (counts.only_in_holdfast > 0)
      text += "kept " + so_many(counts.only_in_holdfast, "key") + " that only Holdfast has\n";
    if (!user_.empty())
      text += "the users and roles of etcd are not copied; see docs/security.md to make them\n";
    if (etcd.newest_revision() > etcd.revision()) {
      text += "etcd has gone on to revision " + std::to_string(etcd.newest_revision()) +
              " meanwhile; what its clients wrote after revision " + revision + " is not copied\n";
    }
    return text;
  }

  static std::string json(const etcd::source::Reader& etcd, const ImportCounts& counts) {
    return json_line({{"revision", etcd.revision()},
                      {"newest_revision", etcd.newest_revision()},
                      {"written", counts.written},
                      {"written_bytes", counts.written_bytes},
                      {"unchanged", counts.unchanged},
                      {"left_out", counts.left_out},
                      {"only_in_holdfast", counts.only_in_holdfast},
                      {"leases", counts.leases},
                      {"holdfast_revision", counts.holdfast_revision}});
  }

  std::string address_, prefix_, user_, password_file_;
  etcd::source::Endpoint endpoint_;
  ImportOptions options_;
  std::string shown_step_;
  std::uint64_t shown_ms_ = 0;
};

}  // namespace

void add_import(Verbs& to) {
  to.add_group("import", "copy keys from another store")
      .add<ImportEtcdVerb>("etcd", "copy the keys of a running etcd, and check the copy");
}

}  // namespace client::ctl
