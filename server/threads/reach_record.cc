#include "server/threads/reach_record.h"

#include "base/clock.h"
#include "base/text.h"
#include "base/wire_names.h"

namespace server {
namespace {

/// Whatever answers at a wrong address may give a new reason each time.
constexpr std::size_t kMaxReasonsOfOutage = 16;

std::string update_command(const std::string& name, const net::Address& peer,
                           const std::string& client_address) {
  return "`holdfast member update " + base::shell_word(name) + " --peer-address " +
         base::shell_word(peer.to_string()) +
         (client_address.empty() ? "" : " --client-address " + base::shell_word(client_address)) +
         "`";
}

}  // namespace

void ReachRecord::compare_flags(const Config& config, const raft::Configuration& configuration) {
  for (const MemberConfig& each : config.members) {
    const std::string peer = each.peer.to_string();
    const std::string& address = net::is_wildcard(peer) ? peer : each.client_address;
    if (config.members.size() == 1 || !net::is_wildcard(address)) continue;
    lines_.write(
        LogLevel::kWarn, "--initial-cluster has a wildcard address",
        {{"of", each.name},
         {"address", address},
         {"effect", std::string("the cluster may store it, and other machines cannot reach it")},
         {"advice", "write the name or address by which the others reach " + each.name +
                        ", and give the wildcard to --listen-peer and --listen-client. If "
                        "`holdfast member list` shows it, run `holdfast member update`"}});
  }
  const raft::Member* stored = configuration.find(config.self);
  const MemberConfig* flags = config.find(config.self);
  if (stored == nullptr || flags == nullptr || stored->peer_address.empty()) return;
  if (configuration.ids().size() == 1 && config.members.size() > 1) {
    lines_.write(
        LogLevel::kWarn, "this member is alone, but --initial-cluster names others",
        {{"effect", std::string("the flag adds no member to a cluster that exists. Any of them "
                                "that runs on data of its own is another cluster")},
         {"advice", std::string("start each with an empty directory, and run "
                                "`holdfast member add`")}});
  }
  const bool has_client = !flags->client_address.empty();
  if (stored->peer_address == flags->peer.to_string() &&
      (!has_client || stored->client_address == flags->client_address))
    return;
  lines_.write(LogLevel::kWarn, "--initial-cluster differs from the stored addresses",
               {{"stored_peer", stored->peer_address},
                {"stored_client", stored->client_address},
                {"advice", "if this member has moved, run " +
                               update_command(config.name, flags->peer, flags->client_address)}});
}

void ReachRecord::note(const net::peer::Links& links, const Contacts& contacts,
                       std::uint64_t now_ms) {
  if (now_ms >= forget_ms_) {
    forget_ms_ = now_ms + kJournalEveryMs;
    journalled_.clear();
  }
  std::erase_if(outages_, [&](const auto& each) { return !contacts.is_member(each.first); });
  for (const net::peer::PeerAddress& peer : contacts.members()) {
    const net::peer::Reach reach = links.reach(peer.id);
    if (reach.failures.empty()) {
      outages_.erase(peer.id);
      continue;
    }
    Outage& outage = outages_.try_emplace(peer.id, Outage{now_ms}).first->second;
    if (now_ms < outage.since_ms + kPatienceMs) continue;
    for (const auto& failure : reach.failures) tell(contacts.name_of(peer.id), failure, outage);
  }
}

void ReachRecord::tell(const std::string& name, const net::peer::DialFailure& failure,
                       Outage& outage) {
  const std::string address = failure.address.to_string();
  const std::string text = "at " + address + ": " + failure.reason;
  if (outage.told.size() >= kMaxReasonsOfOutage || !outage.told.insert(text).second) return;
  lines_.write(LogLevel::kWarn, "cannot reach a member",
               {{"peer", name}, {"address", address}, {"reason", failure.reason}});
  if (journalled_.insert(name + text).second)
    journal_.add({base::wall_ms(), base::event::kPeerUnreachable, 0, name, text});
}

std::vector<health::Condition> conditions_of_links(const net::peer::Links& links,
                                                   const Contacts& contacts, const Config& config) {
  std::vector<health::Condition> found;
  for (const net::peer::PeerAddress& peer : contacts.members()) {
    const net::peer::Reach reach = links.reach(peer.id);
    const std::optional<net::Address>& at = reach.moved_to;
    if (!reach.copy_at.empty()) {
      const std::string original = at.value_or(peer.address).to_string();
      const std::string advice =
          reach.failures.empty()
              ? ": stop it. The member is at " + original
              : ". The member no longer answers at " + original +
                    ": if its volume has moved for good, restart the second process; else stop it";
      found.push_back({health::ConditionKind::kCopied, peer.id, base::MemberId(),
                       "a second process runs on a copy of its data directory at " + reach.copy_at +
                           ", and is refused" + advice});
    }
    if (!at) continue;
    const MemberConfig* flags = config.find(peer.id);
    const std::string client = flags != nullptr && flags->peer == *at ? flags->client_address : "";
    found.push_back({health::ConditionKind::kMoved, peer.id, base::MemberId(),
                     "it no longer answers at " + peer.address.to_string() + ": run " +
                         update_command(contacts.name_of(peer.id), *at, client)});
  }
  return found;
}

}  // namespace server
