// `holdfast member …`: lists or changes the members of the cluster.
#include <algorithm>
#include <cstdio>
#include <tuple>
#include <utility>

#include "base/clock.h"
#include "base/text.h"
#include "cli/command/ask_members.h"
#include "cli/command/blocking_client.h"
#include "cli/command/members.h"
#include "cli/command/report.h"
#include "cli/command/verb.h"
#include "net/address.h"

namespace client::ctl {
namespace {

using Kind = MemberChange::Kind;

constexpr std::uint32_t kAskEveryMs = 200;
constexpr std::uint32_t kProgressEveryMs = 2000;
/// The leader hears within this time from a new member that runs already.
constexpr std::uint32_t kHeardMs = 3000;

/// Tells a person what still has to be done after a change of the members. Empty: nothing.
std::string what_now(const MemberChange& change, const std::vector<Member>& members) {
  const Member* member = find_member(members, change.name);
  if (member == nullptr || member->voter) return "";
  const std::string name = base::printable(change.name);
  if (member->incarnation) {
    if (member->promote) return name + " catches up, and then votes by itself\n";
    return name + " is a learner: it gets all data, serves reads and does not vote\n";
  }
  return name + " has not been heard from yet. Start it with an empty data directory" +
         (member->promote ? "; once it has caught up it votes by itself\n" : "\n");
}

/// A lone member works with such an address, but the member that is added cannot reach it.
void warn_of_wildcards(const std::vector<Member>& members) {
  for (const Member& each : members) {
    const std::string& address =
        net::is_wildcard(each.peer_address) ? each.peer_address : each.client_address;
    if (!net::is_wildcard(address)) continue;
    note("member: warning: " + each.name + " has the address " + address +
         ", which other machines cannot reach. Run `holdfast member update " +
         base::shell_word(each.name) +
         " --peer-address HOST:PORT --client-address HOST:PORT` with the name or address of its "
         "machine");
  }
}

/// Waits a moment for a new member that runs already. People need not be told to start it.
Outcome wait_until_heard(BlockingClient& client, const std::string& name, Outcome outcome) {
  for (std::uint32_t waited_ms = 0; outcome.status.is_ok(); waited_ms += kAskEveryMs) {
    const Member* member = find_member(outcome.members, name);
    if (member == nullptr || member->incarnation || waited_ms >= kHeardMs) break;
    client.sleep_ms(kAskEveryMs);
    Outcome next = client.members({});
    if (!next.status.is_ok()) break;  // the change itself was made
    outcome = std::move(next);
  }
  return outcome;
}

/// Whether --wait is over. A member that stays a learner never votes.
bool has_arrived(const Member& member) {
  return member.voter || (!member.promote && member.incarnation);
}

/// Asks again and again until the member has arrived, and prints a message now and then. Gives up
/// after `timeout_ms`. Returns the last list that it has got: the change is made, so a question
/// that fails is no failure of the command.
Outcome wait_for_vote(BlockingClient& client, const std::string& name, Outcome outcome,
                      std::uint32_t timeout_ms) {
  const std::uint64_t end_ms = base::boot_ms() + timeout_ms;
  for (std::uint32_t waited_ms = 0; outcome.status.is_ok(); waited_ms += kAskEveryMs) {
    const Member* member = find_member(outcome.members, name);
    if (member == nullptr || has_arrived(*member) || base::boot_ms() >= end_ms) break;
    if (waited_ms % kProgressEveryMs == 0) {
      std::fprintf(stderr, "holdfast: member: waiting until %s %s\n", base::printable(name).c_str(),
                   member->incarnation ? "has caught up" : "answers");
    }
    client.sleep_ms(kAskEveryMs);
    if (Outcome next = client.members({}); next.status.is_ok()) outcome = std::move(next);
  }
  return outcome;
}

/// The change was made, but the wait for its effect has failed. kExitUnavailable would say that
/// nothing was done. `member` is null if somebody has removed it.
int not_yet(const std::string& name, const Member* member, Format format) {
  const char* state = member == nullptr     ? "has been removed since"
                      : member->incarnation ? "does not vote yet"
                                            : "does not vote yet: it has not been heard from";
  return fail_with(kExitUnknown, "member",
                   {base::Code::kTimeout, "the change is made, but " + base::printable(name) + " " +
                                              state + ". `holdfast member list` shows who votes."},
                   format, "yes");
}

/// `leader`: the member that has listed it.
bool is_healthy_voter(net::Loop& loop, const Options& options, const Member& member,
                      base::MemberId leader) {
  if (!member.voter) return false;
  const auto endpoints =
      member.client_address.empty() ? options.endpoints : std::vector{member.client_address};
  return std::ranges::any_of(ask_endpoints(loop, endpoints, member_timeout_ms(options)),
                             [&](const auto& each) {
                               const auto& status = each.second;
                               return status.is_ok() && status->header.member == member.id &&
                                      status->ready && status->leader == leader && status->commit;
                             });
}

/// The leader changes nothing for such a request, as long as the member works.
bool repeats_replace(const MemberChange& change, const Member& member) {
  const auto keeps = [](const std::string& asked, const std::string& has) {
    return asked.empty() || asked == has;
  };
  return member.replaced && keeps(change.peer_address, member.peer_address) &&
         keeps(change.client_address, member.client_address);
}

/// What a person may not expect of a `member replace`. Empty: nothing.
std::string remark_on_replace(const Member& before, const Member& after, bool was_healthy) {
  const auto place = [](const Member& each) {
    return std::tie(each.incarnation, each.peer_address, each.client_address);
  };
  if (place(before) == place(after)) {
    return "nothing was changed: " + after.name +
           (after.incarnation ? " was replaced already, and its new data directory works. --force "
                                "replaces it again, even if no majority is left"
                              : " already waits for a new data directory");
  }
  if (!was_healthy) return "";
  return "warning: " + after.name +
         " was a healthy voter, and its data directory is barred now. The cluster has one voter "
         "less until you start it with an empty one";
}

/// `list` and all changes. Which options there are depends on the kind of change.
class MemberVerb final : public Verb {
 public:
  MemberVerb(CLI::App& app, Kind kind) {
    change_.kind = kind;
    if (kind == Kind::kList) return;
    app.add_option("NAME", change_.name, "the member's name, or its id")->required();
    if (kind == Kind::kAdd || kind == Kind::kReplace || kind == Kind::kUpdate) {
      app.add_option("--peer-address", change_.peer_address,
                     "HOST:PORT where the other members reach it")
          ->required(kind == Kind::kAdd);
      app.add_option("--client-address", change_.client_address,
                     "HOST:PORT where clients reach it");
    }
    if (kind == Kind::kAdd)
      app.add_flag("--learner", change_.learner, "it stays a learner until `promote`");
    if (kind == Kind::kAdd || kind == Kind::kPromote || kind == Kind::kReplace)
      app.add_flag("--wait", waits_, "return once it votes, or when --timeout is over");
    if (kind == Kind::kRemove || kind == Kind::kReplace || kind == Kind::kUpdate)
      app.add_flag("--force", change_.force,
                   std::string("even if the members that work are no majority afterwards") +
                       (kind == Kind::kReplace ? ", or it was replaced already" : ""));
    if (kind == Kind::kReplace)
      app.add_flag("--even-if-healthy", bars_healthy_,
                   "also if it is a voter that works; --force includes this");
  }

  int run(const Global& global) override {
    const Format format = global.format;
    auto client = BlockingClient::open(global);
    if (!client.is_ok()) return fail("member", client.status(), format);
    Outcome outcome = send(*client.value(), global);
    if (!remark_.empty() && format != Format::kJson) note("member: " + remark_);
    if (change_.kind == Kind::kAdd) warn_of_wildcards(outcome.members);
    if (waits_) {
      outcome = wait_for_vote(*client.value(), change_.name, std::move(outcome),
                              global.client.timeout_ms);
    }
    if (change_.kind == Kind::kAdd && format != Format::kJson)
      outcome = wait_until_heard(*client.value(), change_.name, std::move(outcome));
    if (!outcome.status.is_ok()) return fail("member", outcome.status, format);
    const Member* changed = find_member(outcome.members, change_.name);
    const bool late = waits_ && (changed == nullptr || !has_arrived(*changed));
    const int exit_code = late ? not_yet(change_.name, changed, global.format) : kExitOk;
    if (change_.kind == Kind::kList && !outcome.open_change.empty()) {
      note(
          "member: " + outcome.open_change +
          " is not committed yet, and may or may not take effect. This list has what is committed");
    }
    if (format == Format::kJson)
      return print(stdout, json_members(outcome.members, remark_, outcome.open_change), exit_code);
    if (late) return exit_code;
    if (change_.kind != Kind::kList) {
      const std::string text = what_now(change_, outcome.members);
      std::fprintf(stderr, "%s%s", text.empty() ? "" : "holdfast: member: ", text.c_str());
    }
    return print(stdout, simple_members(outcome.members), kExitOk);
  }

  /// Members store an address as they get it, so they get its plain form.
  base::Status prepare(const Global& global) override {
    for (std::string* typed : {&change_.peer_address, &change_.client_address}) {
      if (typed->empty()) continue;
      const auto address = net::parse_typed_address(*typed, !global.certs.empty());
      if (address.is_ok()) *typed = address->to_string();
      // The leader says what else is wrong.
      if (!address.is_ok() && typed->find("://") != std::string::npos) return address.status();
    }
    return {};
  }

 private:
  Outcome send(BlockingClient& client, const Global& global) {
    if (change_.kind == Kind::kList || change_.kind == Kind::kAdd) return client.members(change_);
    Outcome listed = client.members({});
    if (listed.status.is_ok()) listed.status = check_name(listed.members, change_.name);
    if (!listed.status.is_ok()) return listed;
    if (change_.kind != Kind::kReplace) return client.members(change_);
    const Member& before = *find_member(listed.members, change_.name);
    const bool was_healthy =
        is_healthy_voter(client.loop(), global.client, before, listed.header.member);
    if (was_healthy && !bars_healthy_ && !change_.force && !repeats_replace(change_, before)) {
      listed.status = {base::Code::kInvalidArgument,
                       before.name +
                           " is a healthy voter, and its data directory would be barred for good. "
                           "Check the name. To replace it all the same, add --even-if-healthy"};
      return listed;
    }
    Outcome outcome = client.members(change_);
    if (const Member* after = find_member(outcome.members, change_.name))
      remark_ = remark_on_replace(before, *after, was_healthy);
    return outcome;
  }

  std::string remark_;
  MemberChange change_;
  bool bars_healthy_ = false;
  bool waits_ = false;  // return only once the new member votes
};

}  // namespace

void add_member(Verbs& to) {
  Verbs member = to.add_group("member", "list or change the members of the cluster");
  const auto add = [&](const char* name, Kind kind, const char* text) {
    member.add<MemberVerb>(name, text, kind);
  };
  add("list", Kind::kList, "every member, its addresses and whether it votes");
  add("add", Kind::kAdd, "a new member learns the state, then votes");
  add("promote", Kind::kPromote, "a learner votes as soon as it has caught up");
  add("remove", Kind::kRemove, "it votes no more and gets nothing more");
  add("replace", Kind::kReplace, "accept a new data directory for a member that lost its disk");
  add("update", Kind::kUpdate, "other addresses");
}

}  // namespace client::ctl
