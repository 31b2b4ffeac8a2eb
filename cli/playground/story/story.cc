#include "cli/playground/story/story.h"

#include <algorithm>
#include <utility>

#include "base/natural_order.h"
#include "base/wire_names.h"

namespace client::ctl::playground {
namespace {

using Sign = Entry::Kind;

/// Right after a healing, another number of clients belongs to the story of that failure.
constexpr std::uint64_t kAfterHealingMs = 3000;
/// A member that asks again is refused only if it is no candidate within this time.
constexpr std::uint64_t kRefusedMs = 500;
/// Clients write all the time, so a longer pause has a reason.
constexpr std::uint64_t kLongPauseMs = 240;

bool is_same(const lab::Standing& a, const lab::Standing& b) {
  return a.member == b.member && a.since_ms == b.since_ms && a.act == b.act;
}

bool is_told(const JournalEvent& event) {
  return event.what == base::event::kStalled || event.what == base::event::kHandedOver ||
         event.what == base::event::kSteppedDown ||
         event.what == base::event::kBecamePreCandidate ||
         event.what == base::event::kBecameCandidate;
}

}  // namespace

Story::Story(std::vector<std::string> names, std::uint32_t time_scale, std::size_t clients)
    : names_(std::move(names)), time_scale_(time_scale), clients_(clients) {}

// ---- What comes in ----

void Story::at(std::uint64_t at_ms, std::function<void()> happen) {
  due_.emplace(at_ms, std::move(happen));
}

void Story::begin(std::uint64_t at_ms) {
  from_ms_ = std::min(from_ms_, at_ms);
}

void Story::did(Done done) {
  begin(done.began_ms);
  const std::uint64_t began_ms = done.began_ms;
  at(began_ms, [this, done = std::move(done)] { tell_order(done); });
}

void Story::saw(std::uint64_t at_ms, Sight sight) {
  at(at_ms, [this, at_ms, sight = std::move(sight)] {
    take_standing(sight.standing, at_ms);
    const bool is_troubled = !faults_.empty() || (has_begun_ && !sight.is_healthy);
    pauses_.see(at_ms, {sight.has_clients, sight.writes_go_on, is_troubled});
  });
}

void Story::read(const std::vector<Happening>& happenings,
                 const std::vector<JournalEvent>& events) {
  happenings_ = happenings;
  const std::set<std::string> before = std::exchange(read_, {});
  const auto is_new = [&](const std::string& what, std::uint64_t at_ms) {
    const auto [key, is_first] = read_.insert(what + " " + std::to_string(at_ms));
    return is_first && !before.contains(*key);
  };
  for (const JournalEvent& each : events) {
    if (is_told(each) && is_new(each.by + " " + each.what, each.at_ms))
      at(each.at_ms, [this, each] { tell_event(each); });
  }
  for (const Happening& each : happenings) {
    if (each.kind == Happening::Kind::kLeaderChange && terms_.insert(each.term).second)
      at(each.at_ms, [this, term = each.term] { tell_election(term); });
    const auto& [kind, stage, member, other] = each.condition;
    if (!kind.empty() && is_new(kind + " " + stage + " " + member + " " + other, each.at_ms))
      at(each.at_ms, [this, each] { tell_finding(each); });
  }
}

void Story::answered(std::uint64_t at_ms, bool is_beside) {
  at(at_ms, [this, at_ms, is_beside] {
    auto entry = is_beside ? pauses_.answered_beside(at_ms, kLongPauseMs * time_scale_)
                           : pauses_.answered(at_ms);
    if (entry) tell(std::move(*entry));
  });
}

void Story::offered(std::uint64_t at_ms, const lab::OfferSecond& second, bool is_last) {
  at(at_ms, [this, at_ms, second, is_last] {
    if (!burst_) return;
    for (Entry& entry : burst_->add(second, is_last)) {
      entry.at_ms = at_ms;
      tell(std::move(entry));
    }
  });
}

void Story::stopped_load(std::uint64_t at_ms) {
  at(at_ms, [this, at_ms] { end_load(at_ms); });
}

void Story::note(Entry entry, std::string key) {
  const std::uint64_t at_ms = entry.at_ms;
  at(at_ms, [this, entry = std::move(entry), key = std::move(key)] {
    key.empty() ? tell(entry) : tell_once(key, entry);
  });
}

std::vector<Entry> Story::tell_until(std::uint64_t at_ms) {
  while (!due_.empty() && due_.begin()->first <= at_ms) due_.extract(due_.begin()).mapped()();
  return std::exchange(untaken_, {});
}

// ---- What was done ----

void Story::tell_order(const Done& done) {
  const lab::Order& order = done.wish.order;
  const std::uint64_t at_ms = time_of_order(done);
  const bool begins = begins_incident(done);
  if (order.sets_clients() && order.clients() == clients_) {
    has_begun_ = has_begun_ && !(begins && done.wish.from == Wish::From::kFirstStep);
    return;
  }
  if (begins) burst_.reset();
  const bool is_act = done.wrong.empty() && !order.is_load();
  Entry entry = is_act ? entry_of(order, names_, leader_)
                : done.wrong.empty()
                    ? entry_of_load(done.wish, at_ms)
                    : Entry{0, Sign::kFound, "This could not be done: " + order.text(), done.wrong};
  const bool breaks = is_act && !order.act->ends_others();
  if (breaks) pauses_.broke(at_ms, faults_.empty());
  if (is_act && !breaks) start_afresh(healed_ms_ = at_ms);
  take_standing(done.standing, at_ms);
  const auto is_parted = [](const Fault& each) { return each.standing.act->is("partition"); };
  if (is_act && order.act->is("heal") && std::ranges::any_of(faults_, is_parted))
    entry.more = "The partition stays. “Heal everything” ends it.";
  const bool hits_leader = breaks && std::ranges::any_of(faults_, [&](const Fault& each) {
                             return each.standing.since_ms >= done.began_ms && each.links.empty() &&
                                    names_[each.standing.member] == leader_;
                           });
  if (hits_leader && leader_hit_ms_ == 0) leader_hit_ms_ = at_ms;
  if (hits_leader && (order.act->is("kill") || order.act->is("kill-all"))) leader_.clear();
  if (faults_.empty()) leader_hit_ms_ = 0;
  clicked_ms_ = std::max(clicked_ms_, at_ms);
  if (done.wrong.empty()) clicks_.add(clicked_ms_, order, hits_leader);
  entry.at_ms = at_ms;
  entry.begins = begins;
  if (is_act) entry.what = "order";
  tell(std::move(entry));
}

/// A scenario is one incident, however often it heals.
bool Story::begins_incident(const Done& done) const {
  const lab::Order& order = done.wish.order;
  if (!is_well() || done.wish.from == Wish::From::kLaterStep) return false;
  if (done.wish.from == Wish::From::kFirstStep) return true;
  if (order.sets_clients()) return done.began_ms > healed_ms_ + kAfterHealingMs;
  return order.is_load() || !order.act->ends_others();
}

/// If a member has injected the fault into itself, its journal says when, and so does `why`.
std::uint64_t Story::time_of_order(const Done& done) const {
  const auto injected = std::ranges::find_if(happenings_, [&](const Happening& each) {
    return each.kind == Happening::Kind::kFault && !each.is_cleared &&
           each.at_ms >= done.began_ms && each.at_ms <= done.ended_ms;
  });
  const lab::Act& act = *done.wish.order.act;
  const bool injects = act.deed.make == nullptr && !act.ends_others();
  return injects && injected != happenings_.end() ? injected->at_ms : done.began_ms;
}

Entry Story::entry_of_load(const Wish& wish, std::uint64_t at_ms) {
  if (!wish.order.sets_clients()) {
    end_load(at_ms);
    burst_.emplace(wish.goodput);
    return {0, Sign::kFault,
            "New writes come at a fixed rate, and those that time out are tried again",
            in_quotes(wish.order.text())};
  }
  const std::size_t before = std::exchange(clients_, wish.order.clients());
  const std::string who = clients_ == 0   ? "No client writes"
                          : clients_ == 1 ? "One client writes"
                                          : std::to_string(clients_) + " clients write";
  return {0, Sign::kStep, who + " now",
          std::string("That is ") + (clients_ > before ? "more" : "fewer") + " than the " +
              std::to_string(before) + " before."};
}

void Story::end_load(std::uint64_t at_ms) {
  if (!burst_ || !burst_->goes_on()) return;
  burst_->stop();
  clicks_.end_load(at_ms);
  tell({at_ms, Sign::kStep, "The load was stopped", "It ends before its time."});
}

void Story::take_standing(const std::vector<lab::Standing>& standing, std::uint64_t at_ms) {
  std::vector<Fault> faults;
  for (const lab::Standing& each : standing) {
    const auto known = std::ranges::find_if(
        faults_, [&](const Fault& fault) { return is_same(fault.standing, each); });
    faults.push_back(known != faults_.end()
                         ? *known
                         : Fault{each, at_ms, leader_,
                                 links_cut_by(lab::parse_order(each.order).value(), names_)});
  }
  faults_ = std::move(faults);
}

// ---- What the members did ----

void Story::tell_election(std::uint64_t term) {
  const auto change = std::ranges::find(happenings_, term, &Happening::term);
  if (change == happenings_.end()) return;
  std::optional<std::uint64_t> took_ms = change->took_ms;
  if (term > leader_term_) {
    // `why` may count from the last entry of the log, and the leader still led after that.
    if (took_ms && leader_hit_ms_ != 0 && leader_hit_ms_ <= change->at_ms)
      took_ms = std::min(*took_ms, change->at_ms - leader_hit_ms_);
    leader_ = change->member;
    leader_term_ = term;
    leader_hit_ms_ = 0;
    asked_.reset();
    told_.erase("refused");
    if (change->at_ms >= from_ms_) pauses_.elected(took_ms.value_or(0));
  }
  tell({change->at_ms, Sign::kGood, change->member + " leads now",
        took_ms ? "Nobody led for " + in_words(*took_ms) + "."
                : "Each leader begins a new term. This is term " + std::to_string(term) + ".",
        base::event::kBecameLeader, took_ms});
}

void Story::tell_finding(const Happening& finding) {
  const auto& [kind, stage, member, other] = finding.condition;
  const std::vector<std::string>& by = finding.sources;
  const std::string finders = by.size() > 2               ? std::to_string(by.size()) + " members"
                              : by == std::vector{member} ? "itself"
                                                          : base::list_of_names(by);
  // The member may have said why before.
  const bool is_explained = kind == base::kind::kStalled && told_.contains("stalled " + member);
  const std::string reason = finding.text.substr(std::min(kind.size() + 2, finding.text.size()));
  tell_once(member + " " + kind + " " + stage,
            {finding.at_ms, Sign::kFound, member + " " + finding_of(kind, stage),
             "Found by " + finders +
                 (is_explained || reason.empty() ? "" : ": " + in_quotes(reason)) + ".",
             base::event::kCondition});
}

void Story::tell_event(const JournalEvent& event) {
  const std::string& who = event.by;
  if (event.what == base::event::kStalled) {
    const char* const fails = event.condition.stage == "apply" ? "applies no" : "cannot store";
    tell_once("stalled " + who,
              {event.at_ms, Sign::kFound, who + " notices that it " + fails + " writes",
               "It says: " + in_quotes(event.reason), event.what});
  } else if (event.what == base::event::kHandedOver) {
    tell({event.at_ms, Sign::kStep, who + " asks " + event.peer + " to lead in its place",
          event.peer + " has a copy of every write.", event.what});
  } else if (event.what == base::event::kSteppedDown) {
    if (who == leader_ && event.term >= leader_term_) leader_.clear();
    if (told_.contains("stalled " + who)) return;
    tell({event.at_ms, Sign::kStep, who + " stops leading", in_quotes(event.reason), event.what});
  } else if (event.what == base::event::kBecameCandidate) {
    if (asked_ && asked_->by == who) agreed_ms_ = event.at_ms;
  } else if (has_begun_ && event.at_ms >= fresh_ms_) {
    tell_asking(event);
  }
}

/// A member asks again only if too few have agreed so far.
void Story::tell_asking(const JournalEvent& event) {
  if (!asked_) {
    asked_ = event;
    return tell({event.at_ms, Sign::kStep,
                 event.by + " no longer hears the leader, and asks whether it may lead",
                 "The others agree only if they do not hear it, either.", event.what});
  }
  if (asked_->by != event.by) return;
  at(event.at_ms + kRefusedMs * time_scale_, [this, event, first_ms = asked_->at_ms] {
    if (!asked_ || asked_->at_ms != first_ms || agreed_ms_ >= event.at_ms) return;
    tell_once("refused",
              {event.at_ms, Sign::kStep, "Too few members agree, so " + event.by + " cannot lead"});
  });
}

// ---- What goes out ----

/// What comes late from before a healing may have been told then.
void Story::tell_once(const std::string& key, Entry entry) {
  if (entry.at_ms < std::max(fresh_ms_, from_ms_) || told_.contains(key)) return;
  tell(std::move(entry));
  told_.insert(key);
}

void Story::tell(Entry entry) {
  if (entry.at_ms < from_ms_) return;
  // A cluster can have faults that nobody has ordered here.
  entry.begins = entry.begins || !has_begun_;
  has_begun_ = true;
  if (entry.begins) start_afresh(entry.at_ms);
  untaken_.push_back(std::move(entry));
}

void Story::start_afresh(std::uint64_t at_ms) {
  fresh_ms_ = at_ms;
  told_.clear();
  asked_.reset();
}

nlohmann::ordered_json Story::json() const {
  auto faults = nlohmann::ordered_json::array();
  for (const auto& [standing, at_ms, leader, links] : faults_) {
    auto pairs = nlohmann::ordered_json::array();
    for (const auto& [a, b] : links) pairs.push_back(nlohmann::ordered_json::array({a, b}));
    faults.push_back({{"act", standing.act->name},
                      {"order", standing.order},
                      {"member", names_[standing.member]},
                      {"at_ms", at_ms},
                      {"leader", leader},
                      {"links", std::move(pairs)}});
  }
  return {{"faults", std::move(faults)},
          {"offer", burst_ ? burst_->json() : nullptr},
          {"pause_ms", pauses_.longest_ms()},
          {"pause_beside_ms", pauses_.longest_beside_ms()},
          {"can_save", !clicks_.empty()}};
}

}  // namespace client::ctl::playground
