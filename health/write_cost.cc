#include "health/write_cost.h"

#include <algorithm>
#include <numeric>
#include <utility>

namespace health {
namespace {

using base::MemberId;

/// Over a slow link rows come late. They count for so many times Timeouts::fresh_ms.
constexpr std::uint32_t kRowLives = 3;
constexpr double kAsFastTimes = 2, kAsFastMs = 1;
constexpr double kBacklogMs = 50, kFewMessagesMs = 15;

/// Members of 0.1.0 tell medians and no peaks. This leaves room for their noise.
Delay from_median(std::optional<double> median_ms) {
  const double high_ms = 4 * median_ms.value_or(0) + 2;
  return {median_ms.value_or(0), high_ms, high_ms};
}

bool blames_own_network(const Row& row) {
  return std::ranges::any_of(row.conditions, [](const Condition& each) {
    return each.kind == ConditionKind::kSlow && each.stage == Stage::kNetwork;
  });
}

}  // namespace

double WriteCost::total_ms() const {
  return std::accumulate(stages_ms.begin(), stages_ms.end(), 0.0);
}

Stage WriteCost::worst_beside(const WriteCost& other) const {
  Stage worst = Stage::kDisk;
  for (const Stage stage : {Stage::kNetwork, Stage::kApply, Stage::kCpu}) {
    if ((*this)[stage] - other[stage] > (*this)[worst] - other[worst]) worst = stage;
  }
  return worst;
}

Estimate Estimate::at_distance(double ms) const {
  Estimate moved = *this;
  for (WriteCost* cost : {&moved.usual, &moved.peak}) {
    (*cost)[Stage::kNetwork] += ms - std::exchange(cost->distance_ms, ms);
  }
  return moved;
}

std::string describe(const WriteCost& cost, Stage stage, bool is_past) {
  constexpr std::string_view kTexts[kStages][2] = {
      {"its reads or log syncs take ", "its reads or log syncs took "},
      {"a round trip on its links takes ", "a round trip on its links took "},
      {"each batch waits for ", "each batch waited for "},
      {"its loop stood still for ", "its loop stood still for "}};
  return std::string(name_of(stage)) + ": " +
         std::string(kTexts[static_cast<std::size_t>(stage)][is_past ? 1 : 0]) + in_ms(cost[stage]);
}

OwnDelays delays_of(const Row& row) {
  return row.delays.value_or(OwnDelays{from_median(row.sync_ms), from_median(0), from_median(0)});
}

WriteCosts::WriteCosts(const Matrix& matrix, MemberId self, const std::vector<MemberId>& voters,
                       std::uint64_t now_ms, const Timeouts& timeouts)
    : matrix_(matrix),
      own_(matrix.rows().at(self).row),
      voters_(voters),
      now_ms_(now_ms),
      timeouts_(timeouts) {
  for (const MemberId id : voters) {
    const Row* row = row_of(id);
    if (row != nullptr && row->leads && leader_ != &own_) leader_ = row;
  }
}

const Row* WriteCosts::row_of(MemberId id) const {
  const auto known = matrix_.rows().find(id);
  if (known == matrix_.rows().end()) return nullptr;
  const bool recent = known->second.age_ms(now_ms_) <= kRowLives * timeouts_.fresh_ms;
  return recent ? &known->second.row : nullptr;
}

/// Nothing if the link does not work. Only the leader sends appends, so both ends of its links go
/// by its figure.
std::optional<double> WriteCosts::link_ms(const Row& row, const LinkView& link,
                                          Figure figure) const {
  const bool is_silent = link.silent_ms > timeouts_.overdue_ms;
  const double trip_ms = (row.delays ? link.trip : from_median(link.round_trip_ms)).*figure;
  // A leader waits for a silent link, too: one that is full is silent at times.
  if (row.leads) return std::max({trip_ms, link.append.*figure, is_silent ? link.silent_ms : 0.0});
  if (is_silent) return std::nullopt;
  const bool to_leader = leader_ != nullptr && link.peer == leader_->observer;
  const LinkView* fed = to_leader ? leader_->find(row.observer) : nullptr;
  // A link that has just come back delivers what was waiting.
  const auto is_settled = [&](const LinkView* each) {
    return each == nullptr ||
           (each->heard_for_ms >= timeouts_.settled_ms && each->silent_ms <= timeouts_.overdue_ms);
  };
  if (&row == &own_ && !(is_settled(&link) && is_settled(fed))) return 0;
  return std::max(trip_ms, fed == nullptr ? 0 : fed->append.*figure);
}

std::optional<WriteCost> WriteCosts::cost_of(const Row& row, Figure figure) const {
  const auto votes = [&](MemberId id) { return std::count(voters_.begin(), voters_.end(), id); };
  std::vector<std::pair<double, double>> links;  // what each costs, and its distance
  std::pair<double, double> to_leader;
  if (votes(row.observer) != 0) links.emplace_back();
  for (const LinkView& link : row.links) {
    const auto ms = votes(link.peer) == 0 ? std::nullopt : link_ms(row, link, figure);
    if (!ms) continue;
    const double distance_ms = matrix_.shortest_trip_ms(row.observer, link.peer).value_or(0);
    links.emplace_back(*ms, std::min(*ms, distance_ms));
    if (leader_ != nullptr && link.peer == leader_->observer) to_leader = links.back();
  }
  const bool hears_majority = links.size() > voters_.size() / 2;
  if (!hears_majority && &row != &own_) return std::nullopt;
  std::sort(links.begin(), links.end());
  auto network = hears_majority ? links[voters_.size() / 2] : std::pair(0.0, 0.0);
  // A narrow link shows only where entries pass. So followers compare their links to the leader.
  if (!own_.leads && to_leader.first - to_leader.second > network.first - network.second) {
    network = to_leader;
  }
  const OwnDelays delays = delays_of(row);
  return WriteCost{{delays.disk.*figure, network.first, delays.apply.*figure, delays.cpu.*figure},
                   network.second};
}

WriteCost WriteCosts::own() const {
  WriteCost cost = cost_of(own_, &Delay::now_ms).value_or(WriteCost());
  // The queue of a narrow link is empty in some rounds, so the median shows it best. Clients' calls
  // wait in the same queue, so it counts twice.
  const auto usual = own_.leads ? cost_of(own_, &Delay::usual_ms) : std::nullopt;
  if (const auto other = usual ? best_other() : std::nullopt) {
    const double elsewhere_ms = other->usual[Stage::kNetwork];
    const double queue_ms = (*usual)[Stage::kNetwork] - (*usual)[Stage::kCpu] - elsewhere_ms;
    if (queue_ms > elsewhere_ms + kLoopWaits * other->usual[Stage::kCpu])
      cost[Stage::kNetwork] = std::max(cost[Stage::kNetwork], elsewhere_ms + 2 * queue_ms);
  }
  // A process that stands still is late in every stage.
  for (const Stage stage : {Stage::kDisk, Stage::kNetwork, Stage::kApply}) {
    cost[stage] = std::max(0.0, cost[stage] - cost[Stage::kCpu]);
  }
  return cost;
}

WriteCost WriteCosts::own_share(bool has_load) const {
  WriteCost cost = own();
  std::vector<double> trips_ms;
  double fed_ms = 0;
  std::vector<double> others_fed_ms;  // on the leader's other links
  const auto works = [&](const LinkView* link) {
    return link != nullptr && link->silent_ms <= timeouts_.overdue_ms &&
           link->heard_for_ms >= timeouts_.settled_ms;
  };
  const auto is_fed_alike = [&](const Row& row) {
    return hindering(row.conditions, row.observer, Purpose::kWrite).empty() &&
           !row.has(ConditionKind::kSlow) && works(row.find(leader_->observer)) &&
           delays_of(row).disk.usual_ms < delays_of(own_).disk.usual_ms + kBacklogMs;
  };
  for (const LinkView& link : own_.links) {
    const Row* theirs = row_of(link.peer);
    if (theirs == nullptr || std::ranges::count(voters_, link.peer) == 0) continue;
    // What a follower has missed fills its link, and leaves the other ones no slack.
    const LinkView* back = theirs->find(own_.observer);
    if (own_.leads && back != nullptr &&
        (back->silent_ms > timeouts_.fresh_ms || back->heard_for_ms < timeouts_.settled_ms))
      continue;
    const double still_ms =
        kStandstills * std::max(0.0, delays_of(*theirs).cpu.peak_ms - delays_of(own_).cpu.peak_ms);
    const double distance_ms = matrix_.shortest_trip_ms(own_.observer, link.peer).value_or(0);
    trips_ms.push_back(link.trip.peak_ms - still_ms - distance_ms);
    if (!has_load || leader_ == nullptr || own_.leads) continue;
    const LinkView* fed = leader_->find(theirs == leader_ ? own_.observer : link.peer);
    if (!works(fed)) continue;
    if (theirs == leader_) {
      fed_ms = fed->append.now_ms - still_ms - distance_ms;
    } else if (is_fed_alike(*theirs)) {
      const double ms = std::max({fed->append.now_ms, fed->append.peak_ms, fed->trip.peak_ms,
                                  fed->append_age_ms - kBacklogMs}) -
                        matrix_.shortest_trip_ms(leader_->observer, link.peer).value_or(0);
      others_fed_ms.push_back(ms);
    }
  }
  std::ranges::sort(trips_ms);
  // The cost at a leader is that of most links already. Reports on any one of them confirm it.
  const bool leads_all =
      own_.leads && has_load && trips_ms.size() + 1 == voters_.size() &&
      std::ranges::all_of(own_.links, [&](const LinkView& link) { return works(&link); });
  const double of_most_ms =
      trips_ms.size() < 2 ? 0 : trips_ms[(trips_ms.size() - 1) / (leads_all ? 1 : 2)];
  std::ranges::sort(others_fed_ms);
  // Connections share a leader's full link unevenly.
  const bool fed_worse = !others_fed_ms.empty() && fed_ms > kAsFastTimes * others_fed_ms.back() &&
                         !blames_own_network(*leader_);
  double shown_ms = std::max(of_most_ms, fed_worse ? fed_ms : 0);
  // Where all links are narrow, a few messages in a row take a few times the shortest trip.
  if (shown_ms < std::min(4 * cost.distance_ms, kFewMessagesMs)) shown_ms = 0;
  // A full follower takes entries slowly on purpose.
  if (!own_.leads && own_.has(ConditionKind::kFull)) shown_ms = 0;
  cost[Stage::kNetwork] = std::min(cost[Stage::kNetwork], cost.distance_ms + shown_ms);
  return cost;
}

Stage WriteCosts::blame(WriteCost& own, const WriteCost& other) const {
  const Stage worst = own.worst_beside(other);
  const double still_ms = delays_of(own_).cpu.peak_ms;
  if (kStandstills * (still_ms - other[Stage::kCpu]) < own[worst] - other[worst]) return worst;
  own[Stage::kCpu] = still_ms;
  return Stage::kCpu;
}

std::optional<Estimate> WriteCosts::of(MemberId id) const {
  const Row* row = row_of(id);
  // A member that has just started seems to cost nothing.
  if (row == nullptr || (row->delays && !row->sync_ms)) return std::nullopt;
  const auto usual = cost_of(*row, &Delay::usual_ms), peak = cost_of(*row, &Delay::peak_ms);
  if (!usual || !peak) return std::nullopt;
  Estimate estimate{*usual, *peak};
  // Hiccups are rare, and this member may just have been lucky. So it also gets those of the others
  // that are usually as fast.
  for (const MemberId other : voters_) {
    const Row* theirs = other == own_.observer ? nullptr : row_of(other);
    if (theirs == nullptr) continue;
    const OwnDelays delays = delays_of(*theirs);
    for (const auto& [stage, delay] :
         {std::pair(Stage::kDisk, delays.disk), std::pair(Stage::kApply, delays.apply),
          std::pair(Stage::kCpu, delays.cpu)}) {
      const bool as_fast = delay.usual_ms <= kAsFastTimes * estimate.usual[stage] + kAsFastMs;
      if (as_fast) estimate.peak[stage] = std::max(estimate.peak[stage], delay.peak_ms);
    }
  }
  return estimate;
}

std::optional<Estimate> WriteCosts::best_other() const {
  const double distance_ms = cost_of(own_, &Delay::now_ms).value_or(WriteCost()).distance_ms;
  std::optional<Estimate> best;
  std::pair<bool, double> best_rank;
  for (const MemberId id : voters_) {
    const auto cost = id == own_.observer ? std::nullopt : of(id);
    if (!cost) continue;
    const Estimate here = cost->at_distance(distance_ms);
    // A member that is just back has timed little but its catch-up, which seems fast.
    const LinkView* link = own_.find(id);
    const std::pair rank(link == nullptr || link->heard_for_ms < 2 * timeouts_.settled_ms,
                         here.peak.total_ms());
    if (best && rank >= best_rank) continue;
    best = here;
    best_rank = rank;
  }
  return best;
}

bool WriteCosts::is_backlogged(MemberId id) const {
  std::optional<double> best_ms, its_ms;
  for (const MemberId voter : voters_) {
    const LinkView* link = own_.find(voter);
    if (link == nullptr || link->silent_ms > timeouts_.overdue_ms) continue;
    const double distance_ms = matrix_.shortest_trip_ms(own_.observer, voter).value_or(0);
    const double queue_ms = std::max(0.0, link->append.usual_ms - distance_ms);
    best_ms = std::min(best_ms.value_or(queue_ms), queue_ms);
    if (voter == id) its_ms = queue_ms;
  }
  return !its_ms || *its_ms > kAsFastTimes * best_ms.value_or(0) + kBacklogMs;
}

LinkRound WriteCosts::slowest_appends() const {
  LinkRound slowest;
  if (leader_ == nullptr) return slowest;
  for (const LinkView& link : leader_->links) {
    if ((!own_.leads && link.peer != own_.observer) || link.silent_ms > timeouts_.overdue_ms ||
        link.append.now_ms <= slowest.append_ms)
      continue;
    slowest = {.append_ms = link.append.now_ms,
               .trip_ms = link.trip.now_ms,
               .distance_ms = matrix_.shortest_trip_ms(leader_->observer, link.peer).value_or(0)};
  }
  return slowest;
}

std::optional<Stage> WriteCosts::bottleneck() const {
  constexpr double kLongMs = 25;
  auto cost = leader_ == nullptr ? std::nullopt : cost_of(*leader_, &Delay::usual_ms);
  if (!cost) return std::nullopt;
  (*cost)[Stage::kNetwork] -= cost->distance_ms;
  (*cost)[Stage::kDisk] = std::max((*cost)[Stage::kDisk], majority_disk_ms());
  (*cost)[Stage::kCpu] *= kLoopWaits;
  const Stage worst = cost->worst_beside(WriteCost());
  return (*cost)[worst] >= kLongMs ? std::optional(worst) : std::nullopt;
}

LinkQueues WriteCosts::link_queues() const {
  constexpr double kLagMs = 400;
  if (leader_ == nullptr) return {};
  const auto free = std::ranges::count_if(voters_, [&](MemberId id) {
    const LinkView* link = leader_->find(id);
    return link == nullptr || (link->silent_ms <= timeouts_.overdue_ms &&
                               link->append.now_ms < link->trip.now_ms + kBacklogMs);
  });
  const bool any_queues = std::ranges::any_of(leader_->links, [&](const LinkView& link) {
    return link.silent_ms <= timeouts_.overdue_ms && link.append.now_ms >= kBacklogMs;
  });
  const LinkView* own = leader_->find(own_.observer);
  return {.to_majority = any_queues && static_cast<std::size_t>(free) <= voters_.size() / 2,
          .to_self = own != nullptr && own->append.now_ms > 2 * own->trip.now_ms + kLagMs};
}

double WriteCosts::majority_disk_ms() const {
  std::vector<double> disks_ms;
  for (const MemberId id : voters_) {
    if (const Row* row = row_of(id)) disks_ms.push_back(delays_of(*row).disk.now_ms);
  }
  std::sort(disks_ms.begin(), disks_ms.end());
  return disks_ms.size() > voters_.size() / 2 ? disks_ms[voters_.size() / 2] : 0;
}

double WriteCosts::majority_standstill_ms() const {
  std::vector<double> all_ms;
  for (const MemberId id : voters_) {
    const Row* row = row_of(id);
    const LinkView* link = own_.find(id);
    if (row != nullptr && (link == nullptr || link->silent_ms <= timeouts_.overdue_ms))
      all_ms.push_back(delays_of(*row).cpu.peak_ms);
  }
  std::ranges::sort(all_ms);
  return all_ms.size() > voters_.size() / 2 ? all_ms[voters_.size() / 2] : 0;
}

bool WriteCosts::are_complete() const {
  return std::all_of(voters_.begin(), voters_.end(), [&](MemberId id) {
    const Row* row = row_of(id);
    return row == nullptr || row->delays.has_value();
  });
}

}  // namespace health
