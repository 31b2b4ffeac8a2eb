// `holdfast import`: copies the keys of a running etcd, or of a file. This file has the flags and
// the words; etcd_import.h does the work.
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/clock.h"
#include "base/size.h"
#include "base/text.h"
#include "cli/backup/etcd_import.h"
#include "cli/backup/etcd_verify.h"
#include "cli/command/bad_argument.h"
#include "cli/command/escape.h"
#include "cli/command/flags.h"
#include "cli/command/password.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/standard_input.h"
#include "cli/command/verb.h"
#include "etcd/source/reader.h"
#include "net/address.h"
#include "schema/dump/dump.h"

namespace client::ctl {
namespace {

std::string so_many(std::uint64_t count, const std::string& thing) {
  return std::to_string(count) + " " + thing + (count == 1 ? "" : "s");
}

/// What both commands have in common.
class ImportVerb : public Verb {
 public:
  base::Status prepare(const Global& global) override {
    return prefix_.empty() ? base::Status() : prepare_key(global, prefix_);
  }

 protected:
  /// What only one kind of source says in the report.
  struct Origin {
    std::string place;  // "etcd at revision 7"
    std::uint64_t revision = 0;
    bool covers_range = false;  // so the keys that only Holdfast has were counted
    std::string remarks{};
  };

  explicit ImportVerb(CLI::App& app) {
    app.add_option("--prefix", prefix_, "copy only keys that begin with this (default: all keys)");
    app.add_flag("--overwrite", options_.overwrite, "replace keys that are different in Holdfast");
    app.add_flag("--with-leases", options_.with_leases,
                 "also copy keys that have a lease; the lease keeps its id and time to live");
    app.add_flag("--revisions-go-back", options_.revisions_go_back,
                 "copy although Holdfast's revision is below that of etcd, or of Kubernetes' keys");
    app.add_flag("--force", options_.force,
                 "copy in spite of each doubt that the import would refuse, also that one");
  }

  void doubt(std::string text) { options_.doubts.push_back(std::move(text)); }
  void let_revisions_go_back() { options_.revisions_go_back = true; }
  void expect_moving_clients() { options_.moves_clients = true; }

  base::Status copy(ImportSource& from, BlockingClient& to, Format format) {
    options_.progress = [this, format](std::string_view step, auto done, auto all) {
      if (format == Format::kSimple) show_progress(step, done, all);
    };
    return import_keys(from, to, options_, counts_);
  }

  int succeeded(const ImportSource& from, const Origin& origin, Format format) const {
    return print(stdout, format == Format::kJson ? json(from, origin) : words(from.name(), origin),
                 kExitOk);
  }

  /// The usual words for an error are about one call. These also say what earlier calls have done.
  int failed(const base::Status& status, Format format) const {
    Outcome outcome;
    outcome.status = status;
    std::string text = failure("import", outcome, format);
    if (format == Format::kJson) {
      auto json = nlohmann::ordered_json::parse(text);
      if (counts_.written > 0) json["error"]["applied"] = "in part";
      json["error"]["written"] = counts_.written;
      text = json_line(json);
    } else if (counts_.written == 0 && status.applied() == base::Applied::kNo) {
      text += "No key was written.\n";
    } else {
      text += "The import is incomplete. It has written at least " +
              so_many(counts_.written, "key") +
              "; the next import skips what is already the same.\n";
    }
    return print(stderr, text, base::traits(status.code()).exit_code);
  }

  const std::string& prefix() const { return prefix_; }
  bool overwrites() const { return options_.overwrite; }
  bool has_flags_for_copying() const {
    return options_.overwrite || options_.with_leases || options_.revisions_go_back ||
           options_.force;
  }

  /// A line when a step begins, and then one a second.
  void show_progress(std::string_view step, std::uint64_t done, std::uint64_t all) {
    const std::uint64_t now_ms = base::boot_ms();
    if (step == shown_step_ && now_ms < shown_ms_ + 1000) return;
    shown_step_ = step;
    shown_ms_ = now_ms;
    print(stderr, shown_step_ + ": " + std::to_string(done) + " of " + so_many(all, "key") + "\n",
          kExitOk);
  }

 private:
  std::string words(const std::string& source, const Origin& origin) const {
    const std::uint64_t checked = counts_.written + counts_.unchanged;
    std::string text = "wrote " + so_many(counts_.written, "key") + " (" +
                       so_many(counts_.written_bytes, "byte") + ")";
    if (counts_.leases > 0) text += " and granted " + so_many(counts_.leases, "lease");
    if (counts_.unchanged > 0)
      text += "; Holdfast already had " + so_many(counts_.unchanged, "key");
    text += "\nchecked " + so_many(checked, "key") + ": the same as in " + origin.place + "\n";
    if (checked + counts_.left_out == 0) {
      text += source + " has no key" +
              (prefix_.empty() ? "" : " that begins with " + escape(prefix_)) + "\n";
    }
    if (counts_.left_out > 0) {
      text += "left out " + so_many(counts_.left_out, "key") +
              (options_.with_leases ? " whose lease has ended in " + source + "\n"
                                    : " with a lease; --with-leases copies such keys\n");
    }
    if (counts_.only_in_holdfast > 0)
      text += "kept " + so_many(counts_.only_in_holdfast, "key") + " that only Holdfast has\n";
    return text + origin.remarks;
  }

  std::string json(const ImportSource& from, const Origin& origin) const {
    nlohmann::ordered_json all = {{"revision", origin.revision},
                                  {"newest_revision", from.newest_revision()},
                                  {"written", counts_.written},
                                  {"written_bytes", counts_.written_bytes},
                                  {"unchanged", counts_.unchanged},
                                  {"left_out", counts_.left_out},
                                  {"only_in_holdfast", counts_.only_in_holdfast},
                                  {"leases", counts_.leases},
                                  {"holdfast_revision", counts_.holdfast_revision}};
    if (!origin.covers_range) all.erase("only_in_holdfast");
    return json_line(all);
  }

  std::string prefix_;
  ImportOptions options_;
  ImportCounts counts_;
  std::string shown_step_;
  std::uint64_t shown_ms_ = 0;
};

constexpr char kImportEtcdNotes[] =
    R"(Copies the keys as they are at one revision, and then compares each of them with etcd.
It changes nothing in etcd, and deletes nothing in Holdfast. --timeout also bounds each call to
etcd. docs/from-etcd.md has all steps.

1. It compares. If a key has another value in Holdfast, it writes nothing without --overwrite.
   It also writes nothing if a key is longer than 4 KiB, or a value than 1.5 MiB. Nor does it
   if the revision would go back, or if only etcd has authentication on: it then names a flag.
2. It writes the missing keys in many transactions, so readers can see a part of the import.
3. It reads both stores again, and compares each key, value and lease. Only then is the exit
   code 0.
If it is interrupted, run it again: it writes only what is still missing. It fails if etcd
compacts the revision that is being read.

With --with-leases, each lease that has a key in the prefix keeps its id, and begins its time to
live anew. A time above ten years becomes ten years. The import renews the leases until it ends;
afterwards their holders must. It writes nothing if Holdfast uses the id of a lease with another
time to live, or if a lease would get more keys than the limit.)";

class ImportEtcdVerb final : public ImportVerb {
 public:
  explicit ImportEtcdVerb(CLI::App& app) : ImportVerb(app) {
    app.add_option("ETCD", address_, "one member of etcd, as HOST:PORT or https://HOST:PORT")
        ->required();
    app.add_option("--etcd-cacert", endpoint_.ca_file, "the CA of etcd's certificate");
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
    CLI::Option* verify =
        app.add_option("--verify-at", verify_at_,
                       "copy nothing, but compare etcd with Holdfast at this revision, also in "
                       "revisions, versions and leases");
    CLI::Option* at = app.add_option("--etcd-rev", etcd_revision_,
                                     "compare with this revision of etcd, not its newest")
                          ->needs(verify);
    for (CLI::Option* each : {verify, at})
      each->transform(CLI::Validator(base::tidy_unsigned, ""))
          ->check(CLI::Range(std::int64_t{1}, INT64_MAX).description(""));
    app.footer(kImportEtcdNotes);
  }

  base::Status prepare(const Global& global) override {
    if (verify_at_ != 0 && has_flags_for_copying())
      return bad(
          "--verify-at copies nothing: leave out --overwrite, --with-leases, "
          "--revisions-go-back and --force");
    const bool https = base::lower_case(base::trimmed(address_)).starts_with("https://");
    if (address_.find(',') != std::string::npos) return bad("ETCD: name only one member of etcd");
    const base::Result<net::Address> address = net::parse_typed_address(address_, true);
    if (!address) return bad("ETCD: " + address.status().detail());
    endpoint_.host = address->host;
    endpoint_.port = address->port;
    endpoint_.tls = https || !endpoint_.ca_file.empty() || !endpoint_.cert_file.empty();
    if (may_hold_password(user_, password_file_, "HOLDFAST_ETCD_PASSWORD")) {
      return bad(
          "--etcd-user takes only a name, since everybody on this machine can read "
          "arguments: pass the password in --etcd-password-file or HOLDFAST_ETCD_PASSWORD");
    }
    return ImportVerb::prepare(global);
  }

  int run(const Global& global) override {
    const auto password = user_.empty() ? std::string()
                                        : read_password("Password of " + user_ + " in etcd",
                                                        password_file_, "HOLDFAST_ETCD_PASSWORD");
    if (!password) return fail("import", password.status(), global.format);
    auto client = BlockingClient::open(global);
    if (!client) return fail("import", client.status(), global.format);
    etcd::source::Reader etcd(endpoint_, {user_, password.value()}, global.client.timeout_ms);
    if (verify_at_ != 0) {
      const auto result = verify(etcd, *client.value(), global.format);
      return result ? verified(result.value(), etcd, global.format)
                    : fail("import", result.status(), global.format);
    }
    expect_moving_clients();
    const auto source = etcd_source(etcd, range_of_prefix(prefix()));
    base::Status status = etcd.checks_rights() ? check_protection(*client.value()) : base::Status();
    if (status.is_ok()) status = copy(*source, *client.value(), global.format);
    return status.is_ok() ? succeeded(*source, origin_of(etcd), global.format)
                          : failed(status, global.format);
  }

 private:
  base::Status check_protection(BlockingClient& holdfast) {
    const Outcome outcome = read_users(holdfast.reader(Consistency::kLinearizable),
                                       {.listed = kv::UsersOperation::Listed::kNothing});
    const auto* users = only<kv::UsersResult>(outcome);
    if (!outcome.status.is_ok() || (users != nullptr && users->enabled)) return outcome.status;
    doubt(
        "Only etcd has authentication on, so every client of Holdfast could read and write these "
        "keys: first make its users, and run `holdfast auth enable` (docs/security.md)");
    return {};
  }

  base::Result<Verified> verify(etcd::source::Reader& etcd, BlockingClient& holdfast,
                                Format format) {
    etcd.read_at(static_cast<std::int64_t>(etcd_revision_));
    return verify_keys(etcd, holdfast, range_of_prefix(prefix()), base::Revision(verify_at_),
                       [this, format](std::uint64_t done, std::uint64_t all) {
                         if (format == Format::kSimple) show_progress("verifying", done, all);
                       });
  }
  int verified(const Verified& result, const etcd::source::Reader& etcd, Format format) const {
    const bool is_same = result.difference.empty();
    nlohmann::ordered_json all = {{"same", is_same},
                                  {"verified", result.keys},
                                  {"revision", etcd.revision()},
                                  {"holdfast_revision", verify_at_}};
    if (!is_same) all["difference"] = result.difference;
    if (format == Format::kJson)
      return print(stdout, json_line(all), is_same ? kExitOk : kExitFailure);
    const std::string stores = "Holdfast at revision " + std::to_string(verify_at_) +
                               (is_same ? " is the same as" : " differs from") + " etcd at " +
                               std::to_string(etcd.revision());
    if (!is_same)
      return print(stderr, "holdfast: import: " + stores + ": " + result.difference + "\n",
                   kExitFailure);
    return print(stdout,
                 "verified " + so_many(result.keys, "key") +
                     (prefix().empty() ? "" : " with the prefix " + escape(prefix())) + ": " +
                     stores + "\n",
                 kExitOk);
  }

  Origin origin_of(const etcd::source::Reader& etcd) const {
    const std::string revision = std::to_string(etcd.revision());
    Origin origin{"etcd at revision " + revision, static_cast<std::uint64_t>(etcd.revision()),
                  true};
    if (!user_.empty())
      origin.remarks +=
          "the users and roles of etcd are not copied; see docs/security.md to make them\n";
    if (etcd.newest_revision() > etcd.revision()) {
      origin.remarks += "etcd has gone on to revision " + std::to_string(etcd.newest_revision()) +
                        " meanwhile; what its clients wrote after revision " + revision +
                        " is not copied\n";
    }
    return origin;
  }

  std::string address_, user_, password_file_;
  std::uint64_t verify_at_ = 0, etcd_revision_ = 0;
  etcd::source::Endpoint endpoint_;
};

class ImportFileVerb final : public ImportVerb {
 public:
  explicit ImportFileVerb(CLI::App& app) : ImportVerb(app) {
    app.add_option("FILE", path_, "the file; -: standard input")->required();
    app.footer(
        "holdfast import file app.jsonl\n"
        "consul kv export app/ | holdfast import file -\n"
        "Reads the output of `holdfast export`, `etcdctl get -w json` or `consul kv export`, or "
        "lines\n"
        "such as {\"key\":\"a\",\"value\":\"b\"}. It checks the whole file before it writes, and "
        "deletes\n"
        "nothing. If it is interrupted, run it again. A large file is sorted in $TMPDIR.");
  }

  int run(const Global& global) override {
    schema::Dump dump;
    if (const base::Status status = load(dump, global.format); !status.is_ok()) {
      const std::string name = path_ == "-" ? "standard input" : path_;
      return failed({status.code(), name + ": " + status.detail()}, global.format);
    }
    const schema::DumpSummary& summary = dump.summary();
    if (summary.is_export) let_revisions_go_back();
    if (summary.keys_with_flags > 0)
      doubt("The flags of " + so_many(summary.keys_with_flags, "key") +
            " would be lost, since a key of Holdfast has none");
    if (summary.may_be_encoded)
      doubt(
          "All keys and values look like base64, and would be stored as that text: if they are "
          "encoded, name the fields key_base64 and value_base64");
    if (summary.may_be_keys_only) {
      if (overwrites())
        return failed(bad("all values of the listing are empty; was it made with --keys-only? If "
                          "not, delete the keys that it is to replace, and leave out --overwrite"),
                      global.format);
      doubt("All values of the listing are empty: if it was made with --keys-only, make it anew");
    }
    auto client = BlockingClient::open(global);
    if (!client) return fail("import", client.status(), global.format);
    const auto source = file_source(dump);
    const base::Status status = copy(*source, *client.value(), global.format);
    if (!status.is_ok()) return failed(status, global.format);
    return succeeded(*source, {source->name(), summary.revision}, global.format);
  }

 private:
  base::Status load(schema::Dump& dump, Format format) const {
    if (path_ == "-") prompt_for("the keys, as lines of JSON");
    std::FILE* file = path_ == "-" ? stdin : std::fopen(path_.c_str(), "rb");
    if (file == nullptr) return bad(std::string("it cannot be opened: ") + std::strerror(errno));
    base::Status status = dump.load(file, prefix(), format == Format::kJson ? nullptr : stderr);
    if (file != stdin) (void)std::fclose(file);
    return status;
  }

  std::string path_;
};

}  // namespace

void add_import(Verbs& to) {
  Verbs import = to.add_group("import", "copy keys from another store, or from a file");
  import.add<ImportEtcdVerb>("etcd", "copy the keys of a running etcd, and check the copy");
  import.add<ImportFileVerb>(
      "file", "copy the keys of an export of Holdfast, etcd or Consul, and check the copy");
}

}  // namespace client::ctl
