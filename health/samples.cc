#include "health/samples.h"

#include <algorithm>

namespace health {
namespace {

/// Over a slow link rows come late. They count for so many times Timeouts::fresh_ms.
constexpr std::uint32_t kRowLives = 3;
/// TCP resends after 200 ms at the earliest. Rounds see such a wait as at least this long.
constexpr double kStallMs = 80;

}  // namespace

double pause_ms(const Row& row) {
  return row.delays.cpu.peak_ms;
}

double without_pause(double ms, double paused_ms) {
  return std::max(0.0, ms - paused_ms);
}

bool holds_up_appends(const Row& row) {
  return row.has(ConditionKind::kFull) || row.has(ConditionKind::kStalled);
}

Delay filter_appends(const Delay& timed, double loss_ms, const Row& leader, const Row& follower,
                     const Timeouts& timeouts) {
  // A follower that pauses, or whose fsyncs are long, acknowledges late. That time is subtracted,
  // since it is not the link's.
  const Delay disk = follower.delays.disk;
  const double stall_ms = kStallMs * timeouts.time_scale;
  const double held_ms = pause_ms(follower) + (disk.now_ms > stall_ms ? 2 * disk.peak_ms : 0);
  const auto net = [&](double ms) { return without_pause(ms, held_ms); };
  // A link that loses packets is fast, except that it stands still again and again. Clients' calls
  // meet the same loss. So it counts as slow in between, too.
  const double stalls_ms = without_pause(net(timed.peak_ms), pause_ms(leader));
  return {std::max({net(timed.now_ms), stalls_ms > stall_ms ? stalls_ms : 0, loss_ms}),
          net(timed.usual_ms), net(timed.peak_ms)};
}

const Row* Samples::row(base::MemberId id) const {
  const auto known = matrix.rows().find(id);
  if (known == matrix.rows().end()) return nullptr;
  const bool recent = known->second.age_ms(now_ms) <= kRowLives * timeouts.fresh_ms;
  return recent ? &known->second.row : nullptr;
}

const Row* Samples::leader() const {
  const Row* found = nullptr;
  for (const base::MemberId id : voters) {
    if (const Row* each = row(id); each != nullptr && each->leads && found != &own) found = each;
  }
  return found;
}

double Samples::distance_ms(base::MemberId from, base::MemberId to) const {
  return matrix.shortest_trip_ms(from, to).value_or(0);
}

std::optional<LinkSample> Samples::link(const Row& from, base::MemberId to) const {
  const Row* other = row(to);
  if (other == nullptr || holds_up_appends(from) || holds_up_appends(*other)) return std::nullopt;
  // A link that has just recovered delivers old messages, whose delays say nothing of it now.
  const auto is_settled = [&](const LinkView* each) {
    return each != nullptr && !is_overdue(*each) && each->heard_for_ms >= timeouts.settled_ms;
  };
  const LinkView *view = from.find(to), *back = other->find(from.observer);
  if (!is_settled(view) || !is_settled(back)) return std::nullopt;
  const double base_ms = distance_ms(from.observer, to);
  // Pauses of this member are subtracted from its cost elsewhere. A round trip can be delayed by
  // two pauses of another member, so those are subtracted here.
  const double paused_ms =
      2 * without_pause(std::max(pause_ms(from), pause_ms(*other)), pause_ms(own));
  return LinkSample{
      without_pause(view->trip.peak_ms - base_ms, paused_ms),
      without_pause(view->append.now_ms - base_ms, paused_ms),
      std::max({view->append.now_ms, view->append.peak_ms, view->trip.peak_ms}) - base_ms,
      without_pause(view->append.usual_ms - base_ms, paused_ms),
      std::max(view->possible_loss_ms, back->possible_loss_ms)};
}

}  // namespace health
