// `holdfast export`: writes the keys of a prefix as JSON lines, from a cluster or a snapshot file.
#include <map>
#include <optional>

#include "cli/backup/server_program.h"
#include "cli/command/bad_argument.h"
#include "cli/command/blocking_client.h"
#include "cli/command/escape.h"
#include "cli/command/flags.h"
#include "cli/command/folders.h"
#include "cli/command/report.h"
#include "cli/command/verb.h"
#include "schema/dump/writer.h"

namespace client::ctl {
namespace {

class ExportVerb final : public Verb {
 public:
  explicit ExportVerb(CLI::App& app) {
    prefix_option_ =
        app.add_option("PREFIX", prefix_, "only keys that begin with this (default: all)");
    app.add_option("--prefix", flagged_prefix_,
                   "only keys that begin with this; without a value, it changes nothing")
        ->expected(0, 1);
    CLI::Option* revision = app.add_option(
        "--rev", revision_.value, "the keys as they were after this revision (default: now)");
    app.add_option_function<std::string>(
           "--snapshot", [this](const std::string& path) { snapshot_ = path; },
           "read this snapshot file, by holdfastd and without a cluster; -: standard input")
        ->excludes(revision);
    app.footer(
        "holdfast export app/ > app.jsonl\n"
        "holdfast export app/config --snapshot backup.snap | holdfast import file - --overwrite\n"
        "Each key is a line such as {\"key\":\"a\",\"value\":\"b\"}. Bytes that are no UTF-8 are "
        "in\n"
        "key_base64 or value_base64. The first and the last line let `import file` notice a cut.");
  }

  base::Status prepare(const Global& global) override {
    // A script whose variable is unset must not get all keys, which it may then import.
    if (prefix_option_->count() > 0 && prefix_.empty())
      return bad("PREFIX is empty; give one that is not empty, or leave it out for all keys");
    if (!prefix_.empty() && !flagged_prefix_.empty())
      return bad("there are two prefixes, " + prefix_ + " and " + flagged_prefix_ + "; give one");
    prefix_ += flagged_prefix_;
    return prefix_.empty() ? base::Status() : prepare_key(global, prefix_);
  }
  bool needs_user() const override { return !snapshot_; }

  int run(const Global& global) override {
    if (snapshot_) {
      return become_server_program(
          {"snapshot", "export", "--prefix-base64", base64(prefix_), "--", *snapshot_}, global);
    }
    auto client = BlockingClient::open(global);
    const base::Status status =
        client ? write_keys(client.value()->reader(Consistency::kLinearizable), global.format)
               : client.status();
    return status.is_ok() ? kExitOk : fail("export", status, global.format);
  }

 private:
  base::Status write_keys(const Reader& read, Format format) {
    if (!revision_) {
      const Outcome now = read_range(
          read,
          {.range = range_of_prefix(prefix_), .limit = 1, .keys_only = true, .uncounted = true});
      if (!now.status.is_ok()) return now.status;
      revision_ = now.result.revision;
    }
    schema::DumpWriter writer(stdout, revision_, format == Format::kJson ? nullptr : stderr);
    const auto walked = walk_prefix(
        read, {.prefix = prefix_, .revision = revision_}, [&](const kv::KeyValue& item) {
          const base::Result<std::uint64_t> ttl_ms = ttl_ms_of(item.lease, read);
          return ttl_ms ? writer.add(item.key, item.value, item.lease, ttl_ms.value())
                        : ttl_ms.status();
        });
    return walked ? writer.finish() : walked.status();
  }

  /// Leases have no history. One that has ended since the revision gets 0.
  base::Result<std::uint64_t> ttl_ms_of(base::LeaseId lease, const Reader& read) {
    if (!lease) return std::uint64_t{0};
    if (!ttls_ms_) {
      const Outcome outcome = read_leases(read);
      if (!outcome.status.is_ok()) return outcome.status;
      ttls_ms_.emplace();
      for (const kv::Lease& each :
           std::get<kv::LeasesResult>(outcome.result.results.front()).leases)
        ttls_ms_->emplace(each.id, each.ttl_ms);
    }
    return (*ttls_ms_)[lease];
  }

  const CLI::Option* prefix_option_ = nullptr;
  std::string prefix_, flagged_prefix_;
  base::Revision revision_;
  std::optional<std::string> snapshot_;
  std::optional<std::map<base::LeaseId, std::uint64_t>> ttls_ms_;  // read for the first lease
};

}  // namespace

void add_export(Verbs& to) {
  to.add<ExportVerb>("export",
                     "print the keys of a prefix as JSON lines, also from a snapshot file");
}

}  // namespace client::ctl
