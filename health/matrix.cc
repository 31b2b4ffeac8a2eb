#include "health/matrix.h"

#include <algorithm>
#include <cmath>
#include <set>

#include "base/duration.h"
#include "health/phi.h"
#include "health/samples.h"

namespace health {
namespace {

using base::MemberId;

/// Rows come ten times a second. If nothing has followed a row for so long, any later row may
/// replace it.
constexpr std::uint64_t kOutlivedMs = 10'000;
/// The shortest round trip of a link is known for one to two such periods.
constexpr std::uint64_t kTripPeriodMs = 12 * 3'600'000;
/// A round trip is slow if it takes so many times longer than what is usual on the other links, and
/// than what it took on the same link before. A short one never is.
constexpr double kSlowLinkTimes = 8, kSlowLinkMs = 20;

double median(std::vector<double> values) {
  std::sort(values.begin(), values.end());
  const std::size_t half = values.size() / 2;
  return values.size() % 2 == 1 ? values[half] : (values[half - 1] + values[half]) / 2;
}

/// Finds the conditions of one moment from the fresh rows.
class Judgement {
 public:
  Judgement(const Matrix& matrix, MemberId self, const Members& members, std::uint64_t now_ms,
            const Timeouts& timeouts, const NameOf& name_of, RangeName range_name)
      : matrix_(matrix),
        self_(self),
        voters_(members.voters),
        everybody_(members.voters),
        timeouts_(timeouts),
        name_of_(name_of),
        range_name_(range_name) {
    everybody_.insert(everybody_.end(), members.learners.begin(), members.learners.end());
    for (const MemberId id : everybody_) {
      const auto known = matrix.rows().find(id);
      if (known == matrix.rows().end()) continue;
      const std::uint32_t age_ms = known->second.age_ms(now_ms);
      if (age_ms <= timeouts.fresh_ms) fresh_[id] = {&known->second.row, age_ms};
    }
  }

  std::vector<Condition> run() {
    const auto own = fresh_.find(self_);
    if (own == fresh_.end() || own->second.row->starved) return {};
    if (isolated()) return std::move(conditions_);
    for (const MemberId id : everybody_) judge_member(id);
    for (std::size_t i = 0; i < voters_.size(); ++i) {
      for (std::size_t j = i + 1; j < voters_.size(); ++j) judge_link(voters_[i], voters_[j]);
    }
    judge_round_trips();
    for (const auto& [a, b] : stuttering_)
      report(ConditionKind::kSlowLink, a, b, "it falls silent again and again");
    judge_states();
    std::stable_sort(conditions_.begin(), conditions_.end(),
                     [](const Condition& a, const Condition& b) {
                       return std::pair(a.kind, a.subject) < std::pair(b.kind, b.subject);
                     });
    return std::move(conditions_);
  }

 private:
  struct Fresh {
    const Row* row = nullptr;
    std::uint32_t age_ms = 0;
  };

  void report(ConditionKind kind, MemberId subject, MemberId other, std::string reason) {
    conditions_.push_back({kind, subject, other, std::move(reason)});
  }
  bool votes(MemberId id) const {
    return std::find(voters_.begin(), voters_.end(), id) != voters_.end();
  }
  std::size_t quorum() const { return voters_.size() / 2 + 1; }

  /// What `from` says of how it hears `to`. Null if `from` gives no evidence: its row is missing,
  /// old or starved.
  const LinkView* view(MemberId from, MemberId to) const {
    const auto at = fresh_.find(from);
    if (at == fresh_.end() || at->second.row->starved) return nullptr;
    return at->second.row->find(to);
  }
  /// How long ago `from` last heard `to`, as far as is known. Since its row was written, `from` may
  /// have been cut off itself. So the age of the row counts, too. Requires: view(from, to).
  std::uint64_t last_heard_ms(MemberId from, MemberId to) const {
    return std::uint64_t{view(from, to)->silent_ms} + fresh_.at(from).age_ms;
  }
  // If it is not known whether `from` hears `to`, hears() and deaf() are both false. Only hears()
  // counts the age of the row: if deaf() did, one late row would make its author look deaf to all.
  bool hears(MemberId from, MemberId to) const {
    return view(from, to) != nullptr && last_heard_ms(from, to) <= view(from, to)->limit_ms;
  }
  bool deaf(MemberId from, MemberId to) const {
    const LinkView* link = view(from, to);
    return link != nullptr && link->silent_ms > link->limit_ms;
  }
  /// Whether `from` would be deaf to `to`, if it had not learnt that such pauses end.
  bool tolerates(MemberId from, MemberId to) const {
    const LinkView* link = view(from, to);
    if (link == nullptr || deaf(from, to)) return false;
    const Row& row = *fresh_.at(from).row;
    return row.is_irregular(*link) && link->silent_ms > row.min_silence_ms;
  }
  /// Whether `from` hears `to`, and has done so for long enough to judge the link.
  bool hears_steadily(MemberId from, MemberId to) const {
    return hears(from, to) && last_heard_ms(from, to) <= timeouts_.overdue_ms &&
           view(from, to)->heard_for_ms >= timeouts_.settled_ms;
  }

  bool isolated() {
    const std::size_t own = votes(self_) ? 1 : 0;
    std::size_t heard = own;
    for (const MemberId id : voters_) heard += id != self_ && hears(self_, id) ? 1 : 0;
    if (heard >= quorum()) return false;
    report(ConditionKind::kIsolated, self_, MemberId(),
           name_of_(self_) + " hears " + std::to_string(heard - own) + " of " +
               std::to_string(voters_.size() - own) +
               " other voters, too few to tell what is wrong with them");
    return true;
  }

  void judge_member(MemberId id) {
    if (judge_dead(id)) return;
    const auto known = matrix_.rows().find(id);
    if (known == matrix_.rows().end() || (!fresh_.contains(id) && !hears(self_, id))) return;
    for (const Condition& own : known->second.row.conditions) {
      if (!is_repeated(own.kind)) continue;
      report(own.kind, id, MemberId(), own.reason);
      conditions_.back().stage = own.stage;
    }
    judge_pauses(known->second.row);
    if (fresh_.contains(id)) judge_gray(id);
  }

  /// Pauses that phi has learnt are still a fault. It is that of the member if a majority waits for
  /// it, and that of a link if the member's reports have come by another way.
  void judge_pauses(const Row& last) {
    const MemberId id = last.observer;
    std::vector<MemberId> waiting = voters_;
    std::erase_if(waiting, [&](MemberId from) { return !tolerates(from, id); });
    if (last.has(ConditionKind::kSlow)) return;
    if (waiting.size() >= quorum()) {
      const bool stood_still = pause_ms(last) > timeouts_.report_ms;
      const Stage stage = stood_still || last.starved ? Stage::kCpu : Stage::kNetwork;
      report(ConditionKind::kSlow, id, MemberId(),
             std::string(name_of(stage)) + ": it falls silent again and again");
      conditions_.back().stage = stage;
      return;
    }
    for (const MemberId from : waiting) {
      if (!votes(id) || view(id, from) == nullptr ||
          fresh_.at(id).age_ms > timeouts_.overdue_ms / 2)
        continue;
      stuttering_.insert(std::minmax(from, id));
    }
  }

  /// A member is dead if nobody hears it. Everybody who can tell must agree, and they must be a
  /// majority. An observer that has just started counts each silence from its own start. So a short
  /// silence is a sign of life only if the observer has heard the member before.
  bool judge_dead(MemberId id) {
    if (id == self_) return false;
    std::size_t say = 0;
    std::uint64_t least_ms = UINT64_MAX;
    const LinkView* witness = nullptr;  // the most patient one
    for (const MemberId from : everybody_) {
      if (from == id) continue;
      if (hears(from, id) && !tolerates(from, id) && view(from, id)->heard_for_ms > 0) return false;
      if (!votes(from) || !deaf(from, id)) continue;
      ++say;
      if (witness == nullptr || view(from, id)->limit_ms > witness->limit_ms)
        witness = view(from, id);
      least_ms = std::min(least_ms, last_heard_ms(from, id));
    }
    if (witness == nullptr || say < quorum()) return false;
    const auto last = matrix_.rows().find(id);
    if (last != matrix_.rows().end() && last->second.row.has(ConditionKind::kDraining)) {
      report(ConditionKind::kStopped, id, MemberId(),
             "it was shut down " + base::format_duration(least_ms) + " ago");
    } else {
      report(ConditionKind::kDead, id, MemberId(),
             "none of " + std::to_string(say) + " members has heard it for " +
                 base::format_duration(least_ms) + " (" +
                 describe_phi(witness->phi, witness->limit_ms) + ")");
    }
    if (last != matrix_.rows().end() && last->second.row.has(ConditionKind::kLogFailed)) {
      report(ConditionKind::kLogFailed, id, MemberId(),
             "a write of the log had failed when it was last heard: check its disk");
    }
    dead_.insert(id);
    return true;
  }

  /// Whether `id` is heard, and calls itself well. After a silence it needs some time to take in
  /// what it has missed.
  bool should_take_appends(MemberId leader, MemberId id) const {
    if (!fresh_.at(leader).row->leads || !fresh_.contains(id) || !hears_steadily(leader, id))
      return false;
    const Row& row = *fresh_.at(id).row;
    for (const ConditionKind known :
         {ConditionKind::kQuarantined, ConditionKind::kNoMember, ConditionKind::kNeedsSnapshot,
          ConditionKind::kLogFailed, ConditionKind::kStalled, ConditionKind::kFull}) {
      if (row.has(known)) return false;
    }
    return true;
  }

  /// Whether it has acknowledged no append all the same, for this share of the limit.
  bool misses_appends(MemberId leader, MemberId id, double share) const {
    if (!should_take_appends(leader, id)) return false;
    const Row &led = *fresh_.at(leader).row, &row = *fresh_.at(id).row;
    // Its term, a probe and the entries may each take a round trip and an fsync.
    const double step_ms =
        std::max(row.sync_ms.value_or(0), led.sync_ms.value_or(0)) + view(leader, id)->trip.peak_ms;
    return view(leader, id)->append_age_ms > share * timeouts_.append_ms + 3 * step_ms;
  }

  /// If no follower gets its appends, the leader's own link is to blame. It steps down at the full
  /// limit, so it is named before.
  bool reaches_no_follower(MemberId leader) const {
    std::size_t followers = 0;
    for (const MemberId id : voters_) {
      if (id == leader || !should_take_appends(leader, id)) continue;
      if (!hears(id, leader) || !misses_appends(leader, id, 0.6)) return false;
      ++followers;
    }
    return followers >= 2;
  }

  /// The member answers, but acknowledges none of the leader's entries. Yet it calls itself well.
  void judge_gray(MemberId id) {
    if (reaches_no_follower(id)) {
      return report(ConditionKind::kGray, id, MemberId(),
                    "its followers answer its heartbeats, but none has acknowledged its appends");
    }
    for (const auto& [from, fresh] : fresh_) {
      if (from == id || !misses_appends(from, id, 1) || reaches_no_follower(from)) continue;
      const std::uint32_t append_age_ms = view(from, id)->append_age_ms;
      report(ConditionKind::kGray, id, MemberId(),
             "it answers " + name_of_(from) +
                 " and calls itself well, but has acknowledged no append for " +
                 std::to_string(append_age_ms) + " ms");
      return;
    }
  }

  void judge_link(MemberId a, MemberId b) {
    if (dead_.contains(a) || dead_.contains(b)) return;
    const bool a_deaf = deaf(a, b), b_deaf = deaf(b, a);
    if (a_deaf && b_deaf) {
      for (const MemberId third : everybody_) {
        if (third == a || third == b || !hears_steadily(third, a) || !hears_steadily(third, b))
          continue;
        report(ConditionKind::kPartial, a, b,
               "neither hears the other for " +
                   base::format_duration(std::min(last_heard_ms(a, b), last_heard_ms(b, a))) +
                   "; " + name_of_(third) + " hears both");
        return;
      }
    } else if (b_deaf) {
      judge_one_way(a, b);
    } else if (a_deaf) {
      judge_one_way(b, a);
    }
  }
  /// `to` does not hear `from`. If both directions were cut at the same time, the two ends notice
  /// it one after the other. So `from` must have heard `to` for clearly longer than the reverse.
  void judge_one_way(MemberId from, MemberId to) {
    if (!hears_steadily(from, to)) return;
    const std::uint64_t silent_ms = last_heard_ms(to, from);
    if (silent_ms < last_heard_ms(from, to) + timeouts_.overdue_ms / 2) return;
    report(ConditionKind::kOneWay, from, to,
           name_of_(to) + " has not heard " + name_of_(from) + " for " +
               base::format_duration(silent_ms) + ", which hears it");
  }

  /// The round trip between two members. Both ends measure it, and the shorter figure counts,
  /// without the standstills of their loops.
  std::optional<double> round_trip(MemberId a, MemberId b) const {
    std::optional<double> best;
    for (const auto& [from, to] : {std::pair(a, b), std::pair(b, a)}) {
      if (!hears_steadily(from, to)) continue;
      const LinkView* link = view(from, to);
      if (link->round_trip_ms) best = std::min(best.value_or(1e9), *link->round_trip_ms);
      if (best) best = std::min(*best, link->trip.now_ms);
    }
    for (const MemberId end : {a, b}) {
      if (!best || !fresh_.contains(end)) return std::nullopt;
      best = without_pause(*best, pause_ms(*fresh_.at(end).row));
    }
    return best;
  }

  using Link = std::pair<MemberId, MemberId>;

  /// The links with slow round trips, and a sentence about each. A long link is always slower than
  /// a short one. So a link is compared with the others and with its own past.
  std::map<Link, std::string> slow_links() const {
    std::map<Link, double> trips;
    std::vector<double> all;
    for (std::size_t i = 0; i < voters_.size(); ++i) {
      for (std::size_t j = i + 1; j < voters_.size(); ++j) {
        const auto trip = round_trip(voters_[i], voters_[j]);
        if (!trip) continue;
        trips[{voters_[i], voters_[j]}] = *trip;
        all.push_back(*trip);
      }
    }
    // Only the faster half of the links tells what is usual. With three members, one slow member
    // already makes two of the three links slow.
    std::sort(all.begin(), all.end());
    all.resize(all.size() / 2);
    const double usual_ms = all.empty() ? 0 : median(all);
    std::map<Link, std::string> slow;
    for (const auto& [link, trip_ms] : trips) {
      const double before_ms = matrix_.shortest_trip_ms(link.first, link.second).value_or(0);
      const double limit_ms = std::max(kSlowLinkMs * timeouts_.time_scale,
                                       kSlowLinkTimes * std::max(usual_ms, before_ms));
      if (trip_ms <= limit_ms) continue;
      // Rounded apart, so that it never says "20 ms, more than 20 ms".
      slow[link] = "a round trip takes " + in_ms(std::ceil(trip_ms)) + ", more than " +
                   in_ms(std::floor(limit_ms));
    }
    return slow;
  }

  /// Then small messages wait behind appends, which take far longer still. A delay hits both alike.
  bool is_full_of_entries(MemberId from, MemberId to) const {
    const auto known = matrix_.rows().find(from);
    const LinkView* link = known == matrix_.rows().end() ? nullptr : known->second.row.find(to);
    return link != nullptr && link->append.usual_ms > 2 * link->round_trip_ms.value_or(0);
  }

  /// If most links of a member are slow, the member is to blame and says so itself (slowness.h).
  void judge_round_trips() {
    const std::map<Link, std::string> slow = slow_links();
    std::map<MemberId, std::size_t> links;  // how many slow ones each member has
    for (const auto& [link, reason] : slow) {
      ++links[link.first];
      ++links[link.second];
    }
    for (const auto& [link, reason] : slow) {
      if (std::max(links[link.first], links[link.second]) >= quorum()) continue;
      if (stuttering_.contains(std::minmax(link.first, link.second))) continue;
      if (is_full_of_entries(link.first, link.second) ||
          is_full_of_entries(link.second, link.first))
        continue;
      report(ConditionKind::kSlowLink, link.first, link.second, reason);
    }
  }

  /// Compares digests that members took of their states after the same entry: the newest one for
  /// which a majority has digests. A member has a wrong state if a majority agrees on another one.
  /// Only voters count towards a majority.
  void judge_states() {
    std::map<std::uint64_t, std::size_t> taken;
    for (const auto& [id, fresh] : fresh_) {
      if (votes(id) && !fresh.row->scrub.empty()) ++taken[fresh.row->scrub_index];
    }
    std::erase_if(taken, [&](const auto& each) { return each.second < quorum(); });
    if (taken.empty()) return;
    const std::uint64_t index = taken.rbegin()->first;
    std::map<std::vector<std::uint64_t>, std::size_t> states;
    for (const auto& [id, fresh] : fresh_) {
      const bool counts = votes(id) && fresh.row->scrub_index == index;
      if (counts && !fresh.row->scrub.empty()) ++states[fresh.row->scrub];
    }
    bool decided = false;
    for (const auto& [sound, count] : states) {
      if (count < quorum()) continue;
      decided = true;
      for (const auto& [id, fresh] : fresh_) {
        const Row& row = *fresh.row;
        if (row.scrub_index != index || row.scrub.empty() || row.scrub == sound) continue;
        report(ConditionKind::kDiverged, id, MemberId(),
               "its state after entry " + std::to_string(index) + " is not that of " +
                   std::to_string(count) + " of " + std::to_string(voters_.size()) +
                   " voters: " + ranges(row.scrub, sound));
      }
    }
    if (!decided) report_undecided(index, states.begin()->first, states.rbegin()->first);
  }
  /// Nobody knows which state is right. A condition needs a subject, so the first member with a
  /// state after this entry is named.
  void report_undecided(std::uint64_t index, const std::vector<std::uint64_t>& one,
                        const std::vector<std::uint64_t>& other) {
    for (const MemberId id : voters_) {
      const auto fresh = fresh_.find(id);
      if (fresh == fresh_.end() || fresh->second.row->scrub_index != index) continue;
      return report(ConditionKind::kStatesDiffer, id, MemberId(),
                    "after entry " + std::to_string(index) +
                        " members' states differ, and none is a majority's: " + ranges(one, other));
    }
  }
  std::string ranges(const std::vector<std::uint64_t>& one,
                     const std::vector<std::uint64_t>& other) const {
    std::string text;
    for (std::size_t i = 0; i < std::min(one.size(), other.size()); ++i) {
      if (one[i] == other[i]) continue;
      text += text.empty() ? "" : ", ";
      text += range_name_ ? range_name_(i) : std::to_string(i);
    }
    return text;
  }

  const Matrix& matrix_;
  const MemberId self_;
  const std::vector<MemberId>& voters_;
  std::vector<MemberId> everybody_;  // voters and learners
  const Timeouts& timeouts_;
  const NameOf& name_of_;
  const RangeName range_name_;
  std::map<MemberId, Fresh> fresh_;
  std::set<MemberId> dead_;
  std::set<Link> stuttering_;
  std::vector<Condition> conditions_;
};

}  // namespace

const LinkView* Row::find(MemberId peer) const {
  const auto at = std::find_if(links.begin(), links.end(),
                               [&](const LinkView& link) { return link.peer == peer; });
  return at == links.end() ? nullptr : &*at;
}

bool Row::has(ConditionKind kind) const {
  return std::any_of(conditions.begin(), conditions.end(),
                     [&](const Condition& each) { return each.kind == kind; });
}

bool Matrix::take(Row row, std::uint64_t now_ms, std::uint32_t age_ms) {
  Known& known = rows_[row.observer];
  const std::uint64_t at_ms = now_ms > age_ms ? now_ms - age_ms : 0;
  const bool newer =
      std::pair(row.epoch, row.sequence) > std::pair(known.row.epoch, known.row.sequence);
  // A damaged row may have a number that is far too high. It must not keep out all later ones for
  // ever.
  const bool outlived = at_ms > known.at_ms + kOutlivedMs;
  if (!newer && !outlived) return false;
  note_trips(row, now_ms);
  known.row = std::move(row);
  known.at_ms = at_ms;
  return true;
}

void Matrix::keep(const std::vector<MemberId>& members) {
  const auto is_gone = [&](MemberId id) {
    return std::find(members.begin(), members.end(), id) == members.end();
  };
  std::erase_if(rows_, [&](const auto& each) { return is_gone(each.first); });
  std::erase_if(shortest_trips_, [&](const auto& each) {
    return is_gone(each.first.first) || is_gone(each.first.second);
  });
}

void Matrix::note_trips(const Row& row, std::uint64_t now_ms) {
  for (const LinkView& link : row.links) {
    if (!link.round_trip_ms) continue;
    const double trip_ms = *link.round_trip_ms;
    const Link ends = std::minmax(row.observer, link.peer);
    ShortestTrip& known =
        shortest_trips_.try_emplace(ends, ShortestTrip{trip_ms, trip_ms, now_ms}).first->second;
    if (now_ms >= known.period_began_ms + kTripPeriodMs) known = {known.now_ms, trip_ms, now_ms};
    known.now_ms = std::min(known.now_ms, trip_ms);
  }
}

std::optional<double> Matrix::shortest_trip_ms(MemberId one, MemberId other) const {
  const auto known = shortest_trips_.find(std::minmax(one, other));
  if (known == shortest_trips_.end()) return std::nullopt;
  return std::min(known->second.before_ms, known->second.now_ms);
}

std::vector<Condition> judge(const Matrix& matrix, MemberId self, const Members& members,
                             std::uint64_t now_ms, const Timeouts& timeouts, const NameOf& name_of,
                             RangeName range_name) {
  return Judgement(matrix, self, members, now_ms, timeouts, name_of, range_name).run();
}

}  // namespace health
