// Tells people which members this one cannot reach, and which it reaches at another address than
// the cluster has stored. Loop thread.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "health/condition.h"
#include "net/peer/links.h"
#include "server/process/config.h"
#include "server/process/log_sink.h"
#include "server/status/journal.h"
#include "server/threads/contacts.h"

namespace server {

/// Invariants:
/// - An outage shorter than kPatienceMs is not told: members do not start at the same moment.
/// - The log has each reason of an outage once, and the journal once in kJournalEveryMs.
class ReachRecord {
 public:
  static constexpr std::uint64_t kPatienceMs = 1000;
  static constexpr std::uint64_t kJournalEveryMs = 3'600'000;

  /// `lines` and `journal` outlive this object.
  ReachRecord(LogSink& lines, Journal& journal) : lines_(lines), journal_(journal) {}

  /// Warns if the flags give this member other addresses than the configuration does.
  void compare_flags(const Config& config, const raft::Configuration& configuration);
  void note(const net::peer::Links& links, const Contacts& contacts, std::uint64_t now_ms);

 private:
  struct Outage {
    std::uint64_t since_ms = 0;
    std::set<std::string> told = {};
  };
  void tell(const std::string& name, const net::peer::DialFailure& failure, Outage& outage);

  LogSink& lines_;
  Journal& journal_;
  std::map<base::MemberId, Outage> outages_;
  std::set<std::string> journalled_;
  std::uint64_t forget_ms_ = 0;  // when journalled_ is cleared
};

/// A condition kMoved for each member that answers at another address than the stored one, and
/// kCopied for each of which a copy calls.
std::vector<health::Condition> conditions_of_links(const net::peer::Links& links,
                                                   const Contacts& contacts, const Config& config);

}  // namespace server
