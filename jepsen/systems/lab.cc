// Members that the run starts itself, and breaks with the acts of the lab.
#include <algorithm>
#include <fstream>
#include <utility>

#include "jepsen/apis/etcd.h"
#include "jepsen/apis/native.h"
#include "jepsen/contents.h"
#include "jepsen/system.h"

namespace jepsen {
namespace {

/// Words that a member logs only if something is broken that must never break.
const char* const kAlarms[] = {
    "CHECK failed", "AddressSanitizer", "ThreadSanitizer", "runtime error:", "terminate called",
    "Assertion",
    // Members compare their states (kv/scrub.h), and no fault of a run changes a state.
    "the own state is not trusted", "condition=\"states-differ\""};

/// Faults that let the process of a member end by itself.
bool is_fatal(const lab::Act& act) {
  return act.is("torn-write") || act.is("fail-disk");
}

class LabSystem final : public System {
 public:
  LabSystem(Harness& harness, std::vector<lab::Node> nodes, const std::string& token)
      : harness_(harness),
        how_(harness.how),
        cluster_(std::move(nodes), options(token), &harness.loop),
        random_(how_.seed) {}

  base::Status start() override {
    for (const std::size_t i : cluster_.all()) cluster_.let_be_old(i, swaps_programs(how_.nemesis));
    harness_.say("starting " + std::to_string(how_.nodes) + " members");
    base::Status status = cluster_.start_all();
    // If it fails, the wait says which member has ended, and why.
    if (status.is_ok()) (void)cluster_.found(kPatienceMs);
    if (status.is_ok()) status = cluster_.wait_until(lab::Well::kWhole, kPatienceMs);
    if (!status.is_ok())
      return {status.code(),
              "the cluster did not come up: " + status.detail() + "; read " + how_.out + "/logs"};
    api_ = how_.api == "etcd" ? std::make_unique<EtcdApi>(harness_.loop, etcd_members())
                              : make_native_api(cluster_, how_);
    return {};
  }

  Api* api() override { return api_.get(); }
  std::optional<std::uint64_t> revision() override {
    std::optional<std::uint64_t> newest;
    for (const auto& status : cluster_.statuses()) {
      if (status) newest = std::max(newest.value_or(0), status->header.revision.value);
    }
    return newest;
  }

  std::vector<std::string> variables() const override {
    std::vector<std::string> all = etcdctl_variables(etcd_members().endpoints);
    std::string list;
    for (const std::string& each : cluster_.endpoints()) list += (list.empty() ? "" : ",") + each;
    all.push_back("HOLDFAST_ENDPOINTS=" + list);
    all.emplace_back("JEPSEN_PREFIX=jepsen/");
    return all;
  }

  std::vector<std::unique_ptr<Actor>> actors() override {
    const Stage stage{cluster_, harness_.recorder, how_.out, how_.seed};
    std::vector<std::unique_ptr<Actor>> all;
    if (how_.api == "etcd") return etcd_actors(harness_, static_cast<EtcdApi&>(*api_).members());
    if (how_.workload == "mixed" || how_.workload == "lock") all.push_back(make_holders(stage));
    if (how_.workload == "lock")
      all.push_back(make_etcd_holders(harness_, etcd_members(), kHolders + 1));
    if (how_.workload == "mixed" || how_.workload == "lease") all.push_back(make_leases(stage));
    return all;
  }

  bool await_members() override { return becomes(lab::Well::kWhole, "it does not recover: "); }

  void strike(const Strike& strike, std::uint64_t number, std::optional<std::size_t> spared,
              const Meanwhile& meanwhile) override {
    harness_.say(strike.order.text() + " of " + name_of(strike.target) + ", " +
                 harness_.progress());
    const std::size_t victims = strike.target == Target::kAll ? cluster_.size() : 1;
    ends_expected_ = is_fatal(*strike.order.act) ? victims : 0;
    lab::Scene scene{cluster_, random_, harness_.compactable};
    carry_out(scene, harness_.recorder, strike, number, spared, meanwhile);
    ends_expected_ = 0;
  }

  void recover() override {
    for (const std::size_t i : cluster_.all()) {
      const base::Status healed = cluster_.heal(i);
      if (!healed.is_ok()) harness_.wrong("cluster", "it cannot be healed: " + healed.to_string());
    }
    (void)await_members();
  }

  /// All members must hold the same data.
  std::optional<std::uint64_t> settle() override {
    if (!becomes(lab::Well::kCaughtUp, "a member does not catch up: ")) return std::nullopt;
    std::uint64_t revision = 0;
    Value digests = Value::map();
    for (const auto& status : at_one_entry()) {
      if (!status) continue;
      revision = std::max(revision, status->header.revision.value);
      digests.set(status->name, Value::text_of(base::to_hex(status->digest) + " at " +
                                               std::to_string(status->header.applied.value)));
    }
    harness_.recorder.note("harness", "digests", std::move(digests));
    // The digests are made from what each entry should have changed. Only the keys show whether a
    // member still has that.
    auto contents = contents_of(cluster_, base::Revision(revision));
    if (contents.is_ok()) {
      harness_.recorder.note("harness", "contents", std::move(contents).value());
    } else {
      harness_.wrong("cluster", "a member's keys cannot be read: " + contents.status().detail());
    }
    return revision;
  }

  void close() override { look_for_alarms(); }

 private:
  lab::ClusterOptions options(const std::string& token) {
    lab::ClusterOptions options;
    options.server = how_.server;
    options.old_server = how_.old_server;
    options.data = how_.out + "/data";
    options.logs = how_.out + "/logs";
    options.token = token;
    if (how_.secure) options.certs = how_.out + kCertificates;
    options.etcd = how_.api == "etcd" || how_.workload == "lock" || !how_.command.empty();
    options.time_scale = how_.time_scale;
    // With small logs, entries are cut and snapshots are sent within seconds.
    options.flags = {"--log-bytes-max", "65536", "--scrub-ms", "4000"};
    options.on_change = [this](const lab::Node& node) {
      if (!node.process) ended(node);
    };
    return options;
  }
  /// Whatever the run does next may start the member again, so its end must be noted now.
  void ended(const lab::Node& node) {
    harness_.recorder.note("harness", "process-ended", Value::text_of(node.name));
    if (node.state != "crashed") return;
    if (ends_expected_ > 0)
      --ends_expected_;
    else
      harness_.wrong(node.name, "it ended by itself: " + node.last_end());
  }

  EtcdMembers etcd_members() const {
    EtcdMembers members{{}, cluster_.names(), "", Api::kCallMs * how_.time_scale};
    const auto file = [this](const char* name) {
      return how_.secure ? lab::certificates_of_user(how_.out + kCertificates) + name : "";
    };
    for (const lab::Node& node : cluster_.nodes())
      members.endpoints.push_back({"127.0.0.1", node.etcd_port, how_.secure, file("/ca.crt"),
                                   file("/tls.crt"), file("/tls.key")});
    return members;
  }

  bool becomes(lab::Well wanted, const std::string& otherwise) {
    const base::Status well = cluster_.wait_until(wanted, kPatienceMs);
    if (!well.is_ok()) harness_.wrong("cluster", otherwise + well.detail());
    return well.is_ok();
  }

  /// The statuses of all members after the same entry. This may take several tries, because the
  /// members' own probes write an entry every second.
  lab::Statuses at_one_entry() {
    constexpr int kTries = 50;
    lab::Statuses statuses;
    for (int i = 0; i < kTries; ++i) {
      statuses = cluster_.statuses();
      const bool same = std::all_of(statuses.begin(), statuses.end(), [&](const auto& status) {
        return status && statuses[0] && status->header.applied == statuses[0]->header.applied;
      });
      if (same) break;
      cluster_.sleep_ms(100);
    }
    return statuses;
  }

  void look_for_alarms() {
    for (std::size_t i = 0; i < cluster_.size(); ++i) {
      std::ifstream log(cluster_.log_path(i));
      for (std::string line; std::getline(log, line);)
        for (const char* const alarm : kAlarms)
          if (line.find(alarm) != std::string::npos) harness_.wrong(cluster_.name(i), line);
    }
  }

  Harness& harness_;
  const RunArguments& how_;
  std::size_t ends_expected_ = 0;  // so many processes may end by themselves now
  lab::Cluster cluster_;
  base::Random random_;
  std::unique_ptr<Api> api_;
};

}  // namespace

std::unique_ptr<System> make_lab_system(Harness& harness, std::vector<lab::Node> nodes,
                                        const std::string& token) {
  return std::make_unique<LabSystem>(harness, std::move(nodes), token);
}

}  // namespace jepsen
