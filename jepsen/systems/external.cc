// A cluster that somebody else runs. The run touches only keys below a new prefix, and the user's
// own commands are its nemesis.
#include <map>
#include <set>
#include <utility>

#include "base/clock.h"
#include "base/system_random.h"
#include "base/text.h"
#include "jepsen/apis/etcd.h"
#include "jepsen/apis/etcd_messages.h"
#include "jepsen/system.h"
#include "jepsen/systems/user_faults.h"

namespace jepsen {
namespace {

/// The run writes this key first and last. Its revisions bound the feed.
constexpr char kMarkKey[] = "mark";
/// After Ctrl-C nobody wants to wait for long.
constexpr std::uint64_t kHurriedMs = 10'000;

class ExternalSystem final : public System {
 public:
  explicit ExternalSystem(Harness& harness)
      : harness_(harness), how_(harness.how.external), random_(harness.how.seed) {}

  base::Status start() override {
    const auto id = base::system_random();
    if (!id) return id.status();
    prefix_ = how_.prefix + base::to_hex(id.value()) + "/";
    for (const auto& endpoint : how_.endpoints) names_.push_back(endpoint.address());
    api_ = std::make_unique<EtcdApi>(
        harness_.loop,
        EtcdMembers{how_.endpoints, names_, prefix_, Api::kCallMs * harness_.how.time_scale});
    if (const std::string why = why_unready(); !why.empty())
      return {base::Code::kUnavailable,
              why + "; check --endpoints and --prefix, and with TLS --cacert, --cert and --key"};
    harness_.say("writing below " + prefix_);
    const client::Outcome marked = api_->call(0, kv::PutOperation{kMarkKey, "begin"});
    first_revision_ = marked.result.revision.value;
    if (marked.status.is_ok()) return {};
    if (marked.status.applied() != base::Applied::kNo) close();
    return {base::Code::kUnavailable,
            names_[0] + " takes no write below " + prefix_ + ": " + marked.status.detail()};
  }

  Api* api() override { return api_.get(); }
  std::uint64_t first_revision() const override { return first_revision_; }
  std::optional<std::uint64_t> revision() override {
    const client::Outcome read = api_->call(0, kv::RangeOperation{{kMarkKey, ""}});
    return read.status.is_ok() ? std::optional(read.result.revision.value) : std::nullopt;
  }

  std::vector<std::string> variables() const override {
    std::vector<std::string> all = etcdctl_variables(how_.endpoints);
    all.push_back("JEPSEN_PREFIX=" + prefix_ + "command/");
    return all;
  }

  std::vector<std::unique_ptr<Actor>> actors() override {
    return etcd_actors(harness_, api_->members());
  }

  bool await_members() override {
    recover();
    return harness_.goes_on();
  }

  void strike(const Strike& strike, std::uint64_t number, std::optional<std::size_t> spared,
              const Meanwhile& meanwhile) override {
    const std::size_t member = victim_of(strike.target, spared);
    UserVictim victim{
        member,
        names_[member],
        {"JEPSEN_HOST=" + how_.endpoints[member].host, "JEPSEN_ENDPOINT=" + names_[member]}};
    std::set<std::size_t> refused;
    victim.after_fault = [this] { may_be_down_.merge(who_refuses()); };
    victim.before_healing = [&] { refused = who_refuses(); };
    // The healing may restart members, too.
    victim.after_healing = [&] {
      for (const std::size_t each : who_refuses())
        if (each == member || !refused.contains(each)) may_be_down_.insert(each);
    };
    carry_out_user_fault(harness_, strike, number, victim, meanwhile);
  }

  void recover() override {
    std::string why;
    if (has_crash_) return;
    if (!persist([&] { return (why = why_unready()).empty() || finds_crash(); }))
      harness_.abandon("the cluster does not recover: " + why);
    may_be_down_.clear();
    refuses_since_ms_.clear();
  }

  std::optional<std::uint64_t> settle() override {
    const client::Outcome marked = write_anywhere(kv::PutOperation{kMarkKey, "end"});
    if (marked.status.is_ok()) return marked.result.revision.value;
    harness_.abandon("the last write has failed: " + marked.status.detail());
    return std::nullopt;
  }

  /// Keys that remain say nothing about the store's consistency, so they change no verdict.
  void close() override {
    client::Outcome removed;
    std::size_t turn = 0;
    const auto remove = [&] {
      removed = api_->call(turn++ % names_.size(), kv::DeleteOperation{all_keys()});
      return removed.status.is_ok();
    };
    if (harness_.wait_until(remove, kHurriedMs))
      return harness_.say("removed the keys below " + prefix_);
    const std::string left = "the keys of the run may remain: " + removed.status.detail() +
                             "; remove them with `etcdctl del --prefix " +
                             base::shell_word(prefix_) + "`";
    harness_.say(left);
    harness_.recorder.note("harness", "keys-left", Value::text_of(left));
  }

 private:
  using Standing = EtcdApi::Standing;

  bool refuses(std::size_t member) {
    constexpr std::uint32_t kGlanceMs = 100;
    return api_->standing_of(member, kGlanceMs) == Standing::kRefusesConnections;
  }

  std::set<std::size_t> who_refuses() {
    std::set<std::size_t> all;
    for (std::size_t i = 0; i < names_.size(); ++i)
      if (refuses(i)) all.insert(i);
    return all;
  }

  /// Whether a member that no fault has ended has refused connections for some seconds.
  bool finds_crash() {
    constexpr std::uint64_t kGoneMs = 5000;
    for (std::size_t i = 0; i < names_.size() && !has_crash_; ++i) {
      if (may_be_down_.contains(i) || !refuses(i)) {
        refuses_since_ms_.erase(i);
        continue;
      }
      const std::uint64_t since_ms =
          refuses_since_ms_.try_emplace(i, base::boot_ms()).first->second;
      if (base::boot_ms() - since_ms < kGoneMs * harness_.how.time_scale) continue;
      has_crash_ = true;
      const std::string why =
          "it refuses connections, although no fault has ended it; read its log";
      harness_.recorder.note("crashed member", "wrong", Value::text_of(names_[i] + ": " + why));
      harness_.abandon(names_[i] + " has crashed, or somebody else has stopped it");
    }
    return has_crash_;
  }

  bool persist(const std::function<bool()>& succeeds) {
    for (std::uint64_t ms = 0; ms < kPatienceMs; ms += kHurriedMs) {
      if (harness_.wait_until(succeeds, kHurriedMs)) return true;
      if (is_interrupted() || harness_.is_abandoned()) break;
    }
    return false;
  }

  client::Outcome write_anywhere(const kv::Operation& operation) {
    client::Outcome outcome;
    std::size_t turn = 0;
    (void)persist([&] {
      outcome = api_->call(turn++ % names_.size(), operation);
      return outcome.status.is_ok();
    });
    return outcome;
  }

  /// Empty if all endpoints serve linearizable reads of one cluster.
  std::string why_unready() {
    base::ClusterId cluster;
    for (std::size_t i = 0; i < names_.size(); ++i) {
      const client::Outcome read = api_->call(i, kv::RangeOperation{{kMarkKey, ""}});
      if (!read.status.is_ok()) return names_[i] + " serves no read: " + read.status.detail();
      if (i > 0 && read.header.cluster != cluster)
        return names_[0] + " and " + names_[i] + " belong to different clusters";
      cluster = read.header.cluster;
    }
    return "";
  }

  /// Any member, if none has the wanted role.
  std::size_t victim_of(Target target, std::optional<std::size_t> spared) {
    std::size_t first = random_.below(names_.size());
    if (first == spared) first = (first + 1) % names_.size();
    for (std::size_t i = 0; i < names_.size() && target != Target::kRandom; ++i) {
      const std::size_t member = (first + i) % names_.size();
      if (member == spared) continue;
      const bool leads = api_->standing_of(member, api_->members().timeout_ms) == Standing::kLeads;
      if (leads == (target == Target::kLeader)) return member;
    }
    return first;
  }

  Harness& harness_;
  const ExternalArguments& how_;
  base::Random random_;
  std::string prefix_;
  std::vector<std::string> names_;
  std::uint64_t first_revision_ = 0;
  std::unique_ptr<EtcdApi> api_;
  std::set<std::size_t> may_be_down_;  // by the faults since the last recovery
  std::map<std::size_t, std::uint64_t> refuses_since_ms_;
  bool has_crash_ = false;
};

}  // namespace

std::vector<std::unique_ptr<Actor>> etcd_actors(Harness& harness, const EtcdMembers& members) {
  std::vector<std::unique_ptr<Actor>> all;
  if (harness.how.workload == "lock") all.push_back(make_etcd_holders(harness, members));
  if (harness.how.workload == "lease") all.push_back(make_etcd_leases(harness, members));
  return all;
}

std::unique_ptr<System> make_external_system(Harness& harness) {
  return std::make_unique<ExternalSystem>(harness);
}

}  // namespace jepsen
