// `holdfast lease …`: grants, renews, lists and revokes leases.
#include <algorithm>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/clock.h"
#include "base/system_random.h"
#include "cli/command/blocking_client.h"
#include "cli/command/escape.h"
#include "cli/command/flags.h"
#include "cli/command/listing.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/signals.h"
#include "cli/command/verb.h"
#include "client/leases.h"

namespace client::ctl {
namespace {

using base::LeaseId;
using nlohmann::ordered_json;

/// "60s" or "1.5s", as `lease grant` takes it.
std::string seconds(std::uint64_t ms) {
  std::string text = std::to_string(ms / 1000);
  if (ms % 1000 != 0) {
    std::string rest = std::to_string(1000 + ms % 1000).substr(1);
    text += "." + rest.substr(0, rest.find_last_not_of('0') + 1);
  }
  return text + "s";
}

std::string name_of(LeaseId lease) {
  return base::to_hex(lease.value);
}

const std::vector<kv::Lease>& leases_of(const Outcome& outcome) {
  return std::get<kv::LeasesResult>(outcome.result.results.front()).leases;
}

/// What the commands of this group have in common: they need a client.
class LeaseVerb : public Verb {
 public:
  int run(const Global& global) final {
    auto client = BlockingClient::open(global);
    if (!client.is_ok()) return fail("lease", client.status(), global.format);
    hex_ = global.hex;
    return call(global.format, *client.value());
  }

 protected:
  bool hex_ = false;

  virtual int call(Format format, BlockingClient& client) = 0;
  static int say(Format format, const ordered_json& json, const std::string& text) {
    return print(stdout, (format == Format::kJson ? json.dump() : text) + "\n", kExitOk);
  }
  static void add_id(CLI::App& app, LeaseId& lease) {
    add_lease_id(app, "ID", lease, "in hex digits, as `grant` printed it")->required();
  }
};

class LeaseGrantVerb final : public LeaseVerb {
 public:
  explicit LeaseGrantVerb(CLI::App& app) {
    add_age(app, "TTL", ttl_ms_, "how long it lives unless it is renewed: 60, 60s, 500ms")
        ->required();
    add_lease_id(app, "--id", id_, "in hex digits (default: a random one)");
  }

 private:
  int call(Format format, BlockingClient& client) override {
    kv::Transaction transaction;
    transaction.then.push_back(
        kv::GrantOperation{id_ ? id_ : base::random_lease_id(), ttl_ms_, false});
    const Outcome outcome = client.write(std::move(transaction));
    if (!outcome.status.is_ok()) return fail("lease grant", outcome, format);
    const auto* result = only<kv::GrantResult>(outcome);
    const std::string id = name_of(result == nullptr ? LeaseId() : result->lease);
    return say(format, {{"id", id}, {"ttl_ms", ttl_ms_}},
               "lease " + id + " granted with TTL(" + seconds(ttl_ms_) + ")");
  }

  LeaseId id_;
  std::uint64_t ttl_ms_ = 0;
};

class LeaseRevokeVerb final : public LeaseVerb {
 public:
  explicit LeaseRevokeVerb(CLI::App& app) { add_id(app, id_); }

 private:
  int call(Format format, BlockingClient& client) override {
    kv::Transaction transaction;
    transaction.then.push_back(kv::RevokeOperation{id_});
    const Outcome outcome = client.write(std::move(transaction));
    if (!outcome.status.is_ok()) return fail("lease revoke", outcome, format);
    return say(format, {{"id", name_of(id_)}}, "lease " + name_of(id_) + " revoked");
  }

  LeaseId id_;
};

class LeaseTimeToLiveVerb final : public LeaseVerb {
 public:
  explicit LeaseTimeToLiveVerb(CLI::App& app) {
    add_id(app, id_);
    app.add_flag("--keys", keys_, "also print its keys");
  }

 private:
  int call(Format format, BlockingClient& client) override {
    const auto times = client.lease_times({id_}, false);
    if (!times.is_ok()) return fail("lease timetolive", times.status(), format);
    const LeaseTime time = times.value().front();
    if (time.ttl_ms == 0) {
      return fail("lease timetolive", {base::Code::kLeaseNotFound, "lease " + name_of(id_)},
                  format);
    }
    ordered_json json = {
        {"id", name_of(id_)}, {"granted_ttl_ms", time.ttl_ms}, {"remaining_ms", time.left_ms}};
    std::string text = "lease " + name_of(id_) + " granted with TTL(" + seconds(time.ttl_ms) +
                       "), remaining(" + seconds(time.left_ms) + ")";
    if (keys_) {
      const Outcome outcome = read_lease_keys(client.reader(Consistency::kLinearizable), id_);
      if (!outcome.status.is_ok()) return fail("lease timetolive", outcome, format);
      json["keys"] = ordered_json::array();
      text += ", attached keys([";
      for (const kv::Lease& lease : leases_of(outcome)) {
        for (const std::string& key : lease.keys) {
          text += (json["keys"].empty() ? "" : " ") + escape_for_output(key, hex_);
          json["keys"].push_back(base64(key));
        }
      }
      text += "])";
    }
    return say(format, json, text);
  }

  LeaseId id_;
  bool keys_ = false;
};

class LeaseListVerb final : public LeaseVerb {
 public:
  explicit LeaseListVerb(CLI::App& app) {
    app.add_flag("-l,--long", is_long_,
                 "also the TTL, the time that is left, and the number of keys");
  }

 private:
  int call(Format format, BlockingClient& client) override {
    const Outcome outcome = read_leases(client.reader(Consistency::kLinearizable));
    if (!outcome.status.is_ok()) return fail("lease list", outcome, format);
    const std::vector<kv::Lease>& leases = leases_of(outcome);
    std::vector<LeaseId> timed;
    for (const kv::Lease& lease : leases)
      if (is_long_) timed.push_back(lease.id);
    auto left_ms = client.time_left_ms(timed);
    if (!left_ms.is_ok()) return fail("lease list", left_ms.status(), format);
    ordered_json json = {{"leases", ordered_json::array()}};
    std::string text = "found " + std::to_string(leases.size()) + " leases";
    std::vector<std::vector<std::string>> rows = {{"LEASE", "TTL", "LEFT", "KEYS"}};
    for (const kv::Lease& lease : leases) {
      json["leases"].push_back(
          {{"id", name_of(lease.id)}, {"ttl_ms", lease.ttl_ms}, {"keys", lease.attached}});
      text += "\n" + name_of(lease.id);
      if (!is_long_) continue;
      json["leases"].back()["remaining_ms"] = left_ms.value()[lease.id];
      rows.push_back({name_of(lease.id), seconds(lease.ttl_ms), seconds(left_ms.value()[lease.id]),
                      std::to_string(lease.attached)});
    }
    if (is_long_ && format != Format::kJson) return print(stdout, table(std::move(rows)), kExitOk);
    return say(format, json, text);
  }

  bool is_long_ = false;
};

class LeaseKeepAliveVerb final : public LeaseVerb {
 public:
  explicit LeaseKeepAliveVerb(CLI::App& app) {
    add_id(app, id_);
    app.add_flag("--once", once_, "renew it once");
  }

 private:
  int call(Format format, BlockingClient& client) override {
    const Signals signals(client.loop());
    std::uint64_t ttl_ms = 1000;  // a guess, until the first answer says it
    std::uint64_t last_ms = base::boot_ms();
    for (;;) {
      const std::uint64_t asked_ms = base::boot_ms();
      const auto times = client.lease_times({id_}, true);
      // Ctrl-C ends the wait without an answer.
      if (signals.caught() != 0) return once_ ? 128 + signals.caught() : kExitOk;
      if (times.is_ok() && times.value().front().ttl_ms == 0) {
        return fail("lease keep-alive", {base::Code::kLeaseNotFound, "lease " + name_of(id_)},
                    format);
      }
      if (times.is_ok()) {
        ttl_ms = times.value().front().ttl_ms;
        last_ms = asked_ms;
        const int code =
            say(format, {{"id", name_of(id_)}, {"ttl_ms", ttl_ms}},
                "lease " + name_of(id_) + " keepalived with TTL(" + seconds(ttl_ms) + ")");
        if (code != kExitOk || once_) return code;
      } else {
        const int code = fail("lease keep-alive", times.status(), format);
        if (once_) return code;
        if (base::boot_ms() - last_ms > ttl_ms) {
          if (format != Format::kJson)
            note("lease keep-alive: lease " + name_of(id_) +
                 " was not renewed in time, and may have expired");
          return code;
        }
      }
      // After a failure the lease runs out. So this must not sleep when the members are back.
      const std::uint64_t most_ms = times.is_ok() ? 60'000 : 500;
      client.sleep_ms(static_cast<std::uint32_t>(std::min(ttl_ms / 3, most_ms)));
      if (signals.caught() != 0) return kExitOk;
    }
  }

  LeaseId id_;
  bool once_ = false;
};

}  // namespace

void add_lease(Verbs& to) {
  Verbs lease = to.add_group("lease", "grant, renew and revoke leases, with which keys expire");
  lease.add<LeaseGrantVerb>("grant", "a new lease; `put --lease` attaches keys to it");
  lease.add<LeaseRevokeVerb>("revoke", "end a lease and delete its keys");
  lease.add<LeaseTimeToLiveVerb>("timetolive", "how long a lease has left");
  lease.add<LeaseListVerb>("list", "all leases");
  lease.add<LeaseKeepAliveVerb>("keep-alive", "renew a lease until it is lost or ctrl-C");
}

}  // namespace client::ctl
