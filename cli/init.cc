// `holdfast init`: founds a cluster whose members wait with empty data directories.
#include <nlohmann/json.hpp>

#include "base/clock.h"
#include "base/natural_order.h"
#include "cli/command/report.h"
#include "cli/command/verb.h"
#include "client/founding.h"

namespace client::ctl {
namespace {

class InitVerb final : public Verb {
 public:
  explicit InitVerb(CLI::App& app) {
    app.footer(
        "Run it once, after you have started the members for the first time. It waits until each\n"
        "endpoint and each member of --initial-cluster answers, for a minute unless --timeout is\n"
        "given. If one of them has data, it changes nothing and exits with 0.\n\n"
        "Never run it at each boot or deployment: members whose volumes are not mounted look new,\n"
        "and would become an empty store. To prevent that, give each member the id that this "
        "command\n"
        "prints, as `cluster-id` in its config file.");
  }
  bool needs_user() const override { return false; }

  int run(const Global& global) override {
    constexpr std::uint64_t kPatienceMs = 60'000, kSilentMs = 3000;
    std::uint64_t tell_ms = base::boot_ms() + kSilentMs;
    net::Loop loop;
    const auto done = found_cluster(
        loop,
        {.endpoints = global.client.endpoints,
         .timeout_ms = global.client.waits_for_leader ? global.client.timeout_ms : kPatienceMs,
         .pinned = global.client.cluster,
         .listens = true,
         .waits = [&](const std::string& missing) {
           if (global.format == Format::kJson || base::boot_ms() < tell_ms) return true;
           note("init: waiting: " + missing);
           tell_ms = UINT64_MAX;
           return true;
         }});
    if (!done.is_ok()) return fail("init", done.status(), global.format);
    if (!done->empty.empty()) {
      note("init: there is no data at " + base::list_of_names(done->empty) +
           (done->is_being_restored
                ? ", since a restore has not ended. `holdfast status` says what it waits for"
                : ". Check that the volumes are mounted; `holdfast status` says what else to do"));
    }
    const std::string id = base::to_hex(done->cluster.value);
    if (global.format == Format::kJson) {
      nlohmann::ordered_json json = {{"founded", done->is_new}};
      if (done->cluster) json["cluster_id"] = id;
      json["empty"] = done->empty;
      return print(stdout, json.dump() + "\n", kExitOk);
    }
    const std::string text =
        done->is_new ? "the cluster is founded, and led by " + done->leader
                     : "the cluster exists already: " + done->detail + ". Nothing was changed";
    return print(stdout, text + "\n" + (done->cluster ? "cluster-id = " + id + "\n" : ""), kExitOk);
  }
};

}  // namespace

void add_init(Verbs& to) {
  to.add<InitVerb>("init", "found a new cluster, once its members run");
}

}  // namespace client::ctl
