// `holdfast ls`: lists one level of keys.
#include <map>
#include <nlohmann/json.hpp>

#include "cli/command/blocking_client.h"
#include "cli/command/escape.h"
#include "cli/command/flags.h"
#include "cli/command/folders.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/verb.h"

namespace client::ctl {
namespace {

class LsVerb final : public Verb {
 public:
  explicit LsVerb(CLI::App& app) {
    app.add_option("PREFIX", prefix_, "the folder, with its last slash (default: the top)");
    app.add_flag("-l,--long", is_long_, "also the size, revision and lease of each key");
    app.add_flag("--ttl", shows_ttl_, "as -l, and also the time until each key's lease expires");
    app.footer("holdfast ls -l app/\nA name that ends with a slash stands for all keys below it.");
  }

  base::Status prepare(const Global& global) override {
    is_long_ = is_long_ || shows_ttl_;
    return prefix_.empty() ? base::Status() : prepare_key(global, prefix_);
  }

  int run(const Global& global) override {
    auto client = BlockingClient::open(global);
    if (!client) return fail("ls", client.status(), global.format);
    const auto revision =
        walk_prefix(client.value()->reader(Consistency::kLinearizable),
                    {.prefix = prefix_, .keys_only = !is_long_, .skips_folders = true},
                    [&](const kv::KeyValue& item) {
                      add(item, global);
                      return base::Status();
                    });
    if (!revision) return fail("ls", revision.status(), global.format);
    if (const base::Status status = shows_ttl_ ? add_ttls(*client.value()) : base::Status();
        !status.is_ok())
      return fail("ls", status, global.format);
    if (global.format == Format::kJson)
      return print(stdout,
                   json_line({{"revision", revision->value}, {"entries", std::move(entries_)}}),
                   kExitOk);
    return print(stdout, rows_.size() > 1 ? table(rows_) : names_, kExitOk);
  }

 private:
  base::Status add_ttls(BlockingClient& client) {
    auto times = client.time_left_ms(leases_);
    if (!times.is_ok()) return times.status();
    auto& left_ms = times.value();
    for (std::size_t i = 0; i < entries_.size(); ++i)
      if (leases_[i]) entries_[i]["remaining_ms"] = left_ms[leases_[i]];
    rows_[0].insert(rows_[0].end() - 1, "TTL");
    for (std::size_t i = 1; i < rows_.size(); ++i) {
      const base::LeaseId lease = leases_[i - 1];
      rows_[i].insert(rows_[i].end() - 1,
                      lease ? std::to_string(left_ms[lease] / 1000) + "s" : "-");
    }
    return {};
  }

  void add(const kv::KeyValue& item, const Global& global) {
    const std::string folder(folder_of(item.key, prefix_.size()));
    const bool is_folder = folder != prefix_;
    if (shows_ttl_) leases_.push_back(is_folder ? base::LeaseId() : item.lease);
    const std::string& name = is_folder ? folder : item.key;
    const std::string shown = key_for_output(name, global.hex),
                      lease = base::to_hex(item.lease.value);
    if (global.format == Format::kJson) {
      entries_.push_back({{"key", base64(name)}, {"folder", is_folder}});
      if (is_long_ && !is_folder)
        entries_.back().update({{"bytes", item.value.size()},
                                {"mod_revision", item.modify_revision.value},
                                {"lease", lease}});
    } else if (!is_long_) {
      names_ += shown + "\n";
    } else if (is_folder) {
      rows_.push_back({"-", "-", "-", shown});
    } else {
      rows_.push_back({std::to_string(item.value.size()),
                       std::to_string(item.modify_revision.value), item.lease ? lease : "-",
                       shown});
    }
  }

  std::string prefix_;
  bool is_long_ = false, shows_ttl_ = false;
  std::vector<base::LeaseId> leases_;  // of each entry or row
  // The output, in one of three forms.
  std::string names_;
  std::vector<std::vector<std::string>> rows_ = {{"BYTES", "REVISION", "LEASE", "KEY"}};
  nlohmann::ordered_json entries_ = nlohmann::ordered_json::array();
};

}  // namespace

void add_ls(Verbs& to) {
  to.add<LsVerb>("ls", "list the keys and folders one level below a prefix");
}

}  // namespace client::ctl
