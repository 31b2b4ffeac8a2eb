#include "server/detector/observer.h"

#include <algorithm>
#include <utility>

#include "health/samples.h"

namespace server {
namespace {

using base::MemberId;

/// Packed, such a report fits into 1,200 bytes with a heartbeat. That of five members is smaller.
constexpr std::size_t kMaxJoinedBytes = 900;
constexpr double kLateLoopMs = 10;
/// Periodic pauses can fall between all reports of an idle member. So its loop stays awake for one
/// in so many rounds, and then for as long as it is late.
constexpr std::uint64_t kAwakeOneIn = 30;

health::SwimOptions swim_options(std::uint32_t time_scale) {
  health::SwimOptions options;
  options.period_ms *= time_scale;
  options.timeout_ms *= time_scale;
  options.nack_ms *= time_scale;
  options.pause_ms *= time_scale;
  return options;
}

}  // namespace

Observer::Observer(ObserverOptions options, ObserverPort& port)
    : options_(std::move(options)),
      timeouts_{options_.time_scale, options_.election_ms},
      port_(port),
      swim_(options_.self, options_.self.value ^ options_.epoch, swim_options(options_.time_scale)),
      clock_(options_.time_scale),
      lag_(options_.time_scale),
      policy_(options_.time_scale) {}

bool Observer::advance(std::uint64_t now_us, std::uint64_t clock_ms) {
  clock_ms_ = clock_ms;
  const std::uint64_t tick_us = std::uint64_t{options_.limits.tick_ms} * 1000;
  const std::uint64_t due_us = std::max(turned_us_ + tick_us, sleeps_until_us_);
  const std::uint64_t late_us = turned_us_ == 0 ? 0 : now_us - std::min(now_us, due_us);
  const std::uint64_t gap_us = late_us + tick_us;
  const std::uint64_t overdue_us = std::uint64_t{timeouts_.overdue_ms} * 1000;
  if (gap_us > overdue_us / 2) starved_until_us_ = now_us + overdue_us;
  if (gap_us > scaled_us(kEveryMs)) {
    woke_us_ = now_us;
    paused_us_ = late_us;
    own_pauses_.heard(now_us / 1000, gap_us / 1000);
  }
  // A member that stutters is slow between its pauses, too.
  const auto stutter_us = static_cast<std::uint64_t>(own_pauses_.stutter_ms(now_us / 1000) * 1000);
  meter_.advance(now_us, std::max(late_us, stutter_us));
  turned_us_ = now_us;
  send(swim_.tick(now_us / 1000));
  return now_us >= schedule_.deadline_us();
}

std::uint32_t Observer::idle_ms() const {
  if (in_pool_ || stays_awake_ || schedule_.deadline_us() <= turned_us_) return 0;
  return static_cast<std::uint32_t>((schedule_.deadline_us() - turned_us_ + 999) / 1000);
}

void Observer::observe(std::uint64_t now_us, const ReplicaStatus& status, OwnReading own) {
  const raft::CoreStatus& core = status.core;
  own_ = std::move(own);
  const bool had_writes = measured_.links.log_bytes > 0;
  follow_members(now_us, core);
  follow_clock(now_us);
  follow_commit(now_us, core);
  disk_.round(own_.disk, now_us, core.log_stall_ms, shared_late_ms(now_us));
  measured_ = meter_.end_round(own_.times, core, disk_.slow_read_ms());
  for (auto& [id, peer] : peers_) {
    peer.trips.end_round(now_us);
    peer.loss.end_round(own_.segments[id].first, own_.segments[id].second);
  }
  look_at_self(now_us, status);
  const health::Row row = own_row(now_us, core);
  (void)matrix_.take(row, now_us / 1000, 0);
  // Pauses that most members share, as on one host, are no stutter of this one.
  const auto is_starved = [](const auto& each) { return each.second.row.starved; };
  if (row.starved &&
      2 * std::ranges::count_if(matrix_.rows(), is_starved) > std::ssize(matrix_.rows()))
    own_pauses_.forget();
  send(now_us, row);
  judge(now_us, core);
  compare_scrubs(now_us, status);
  assess(now_us);
  count_stops(now_us, core);
  judge_cost(now_us, core);
  if (doubts_a_loop()) compares_loops_until_us_ = now_us + scaled_us(3 * kEveryMs);
  stays_awake_ = sequence_ % kAwakeOneIn == 0 || measured_.delays.cpu.usual_ms >= kLateLoopMs ||
                 has_late_link();
  schedule_.sent(now_us, clock_ms_ * 1000,
                 !(had_writes && measured_.links.log_bytes > 0) && is_quiet());
}

/// Reports that keep step with heartbeats would always meet the same moment of a periodic fault.
bool Observer::is_quiet() const {
  return findings_.empty() && report_bytes_ <= kMaxJoinedBytes &&
         std::ranges::all_of(matrix_.rows(), [](const auto& each) {
           return health::pause_ms(each.second.row) < kLateLoopMs;
         });
}

bool Observer::doubts_a_loop() const {
  constexpr double kCoreWait = 0.1, kLateMs = 2;
  return !findings_.empty() || std::ranges::any_of(matrix_.rows(), [](const auto& each) {
    const health::Row& row = each.second.row;
    return row.cpu_wait >= kCoreWait || row.delays.cpu.usual_ms >= kLateMs ||
           health::pause_ms(row) >= kLateLoopMs;
  });
}

/// A loop that sleeps misses its own pauses, but the messages that arrive in them are late. So both
/// ends of a late link stay awake, before anybody blames the network.
bool Observer::has_late_link() const {
  const double late_ms = health::kWorseByMs * options_.time_scale;
  return std::ranges::any_of(peers_, [&](const auto& each) {
    const auto distance_ms = matrix_.shortest_trip_ms(options_.self, each.first);
    return distance_ms && each.second.trips.delay().usual_ms > *distance_ms + late_ms;
  });
}

void Observer::follow_members(std::uint64_t now_us, const raft::CoreStatus& core) {
  voters_.clear();
  for (const MemberId id : core.configuration.ids()) {
    if (core.configuration.find_voter(id) != nullptr) voters_.push_back(id);
  }
  follow_pool(core.configuration);
  answers_rows_ = core.configuration.voters.empty() && !core.unknown_directory &&
                  (core.leader || options_.awaits_restore);
  std::vector<MemberId> members = row_partners(core.configuration, now_us);
  std::erase_if(peers_, [&](const auto& peer) {
    return std::find(members.begin(), members.end(), peer.first) == members.end();
  });
  // A new data directory counts its rows from one again. So they would seem older than the last one
  // from the directory that it replaces.
  std::vector<MemberId> replaced;
  for (const MemberId id : members) {
    if (id == options_.self) continue;
    const auto [at, is_new] = peers_.try_emplace(id, timeouts_, options_.phi_threshold);
    if (is_new) at->second.heard_us = now_us;
    const auto fed = std::ranges::find(core.peers, id, &raft::PeerStatus::id);
    at->second.carries_copy =
        answers_rows_ || (fed != core.peers.end() && fed->snapshot && !fed->progress.last);
    if (answers_rows_) continue;
    const base::Incarnation directory = core.configuration.find(id)->incarnation;
    const base::Incarnation before = std::exchange(at->second.directory, directory);
    if (before && before != directory) replaced.push_back(id);
  }
  std::erase_if(members, [&](MemberId id) {
    return std::find(replaced.begin(), replaced.end(), id) != replaced.end();
  });
  matrix_.keep(members);
}

// ---- Rows ----

health::Row Observer::own_row(std::uint64_t now_us, const raft::CoreStatus& core) const {
  health::Row row;
  row.observer = options_.self;
  row.epoch = options_.epoch;
  row.sequence = sequence_ + 1;
  row.speed = policy_.judge().slow().machine().speed();
  row.score = policy_.judge().slow().machine().score();
  row.sync_ms = measured_.sync_ms;
  row.starved = now_us < starved_until_us_;
  row.leads = core.role == raft::Role::kLeader;
  row.load = own_.load;
  row.low_space = own_.low_space;
  row.min_silence_ms = timeouts_.min_silence_ms;
  row.late_call_ms = static_cast<std::uint32_t>(disk_.late_ms());
  row.clock = clock_state_;
  row.clock_off_ms = clock().off_us / 1000;
  row.conditions = own_conditions_;
  row.scrub_index = scrub_index_;
  row.scrub = scrub_;
  row.delays = measured_.delays;
  row.cpu_wait = measured_.cpu_wait;
  policy_.tell(row, now_us / 1000);
  for (const auto& [id, peer] : peers_) {
    health::LinkView link;
    link.peer = id;
    link.silent_ms = static_cast<std::uint32_t>((now_us - peer.heard_us) / 1000);
    if (peer.sent_us != 0) {
      link.heard_for_ms = static_cast<std::uint32_t>((now_us - peer.back_us) / 1000);
    }
    link.phi = peer.phi.value(link.silent_ms);
    link.limit_ms = peer.phi.limit_ms();
    link.round_trip_ms = peer.trips.median_ms();
    link.trip = peer.trips.delay();
    link.possible_loss_ms = peer.loss.possible_cost_ms();
    if (const auto theirs = matrix_.rows().find(id); theirs != matrix_.rows().end())
      link.append = health::filter_appends(meter_.appends_to(id), peer.loss.cost_ms(), row,
                                           theirs->second.row, timeouts_);
    for (const raft::PeerStatus& known : core.peers) {
      const bool waits = row.leads && known.id == id && !known.progress.needs_snapshot;
      if (waits)
        link.append_age_ms = static_cast<std::uint32_t>(
            std::min(std::uint64_t{known.stuck_ticks} * options_.limits.tick_ms,
                     (now_us - peer.hindered_us) / 1000));
    }
    row.links.push_back(link);
  }
  return row;
}

/// Whose rows the member `to` needs from this one: those of everybody whom `to` does not hear
/// itself. So each row reaches every member to which any way leads.
std::vector<MemberId> Observer::rows_for(MemberId to, std::uint64_t now_us) const {
  const auto told = matrix_.rows().find(to);
  const bool tells = told != matrix_.rows().end() && is_fresh(told->second, now_us);
  std::vector<MemberId> needed;
  for (const auto& [id, known] : matrix_.rows()) {
    if (id == options_.self || id == to || !is_fresh(known, now_us)) continue;
    const health::LinkView* link = tells ? told->second.row.find(id) : nullptr;
    if (link == nullptr || link->silent_ms > timeouts_.overdue_ms) needed.push_back(id);
  }
  if (needed.size() > kMostPassedOn) {
    const std::size_t first = sequence_ % needed.size();
    std::rotate(needed.begin(), needed.begin() + static_cast<std::ptrdiff_t>(first), needed.end());
    needed.resize(kMostPassedOn);
  }
  return needed;
}

void Observer::send(std::uint64_t now_us, const health::Row& own) {
  sequence_ = own.sequence;
  report_bytes_ = 0;
  SentRow first{own, 0, now_us, clock_ms_ * 1000, {}};
  for (const auto& [id, peer] : peers_) {
    if (peer.sent_us != 0) first.echoes.push_back({id, peer.sent_us, now_us - peer.heard_us});
  }
  std::map<std::vector<MemberId>, std::string> encoded;  // by whose rows go with the own one
  for (const auto& [to, peer] : peers_) {
    const std::vector<MemberId> passed_on = rows_for(to, now_us);
    std::string& bytes = encoded[passed_on];
    if (bytes.empty()) {
      std::vector<SentRow> rows = {first};
      for (const MemberId id : passed_on) {
        const health::Matrix::Known& known = matrix_.rows().at(id);
        rows.push_back({known.row, known.age_ms(now_us / 1000), 0, 0, {}});
      }
      bytes = encode_rows(rows);
    }
    report_bytes_ = std::max(report_bytes_, bytes.size());
    port_.send_rows(to, bytes);
  }
}

void Observer::receive(MemberId from, const std::string& bytes, std::uint64_t now_us) {
  if (const auto message = decode_swim(bytes)) return send(swim_.receive(from, *message));
  auto rows = decode_rows(bytes);
  if (!rows || rows->empty() || rows->front().row.observer != from) return;
  swim_.heard(from);
  if (answers_rows_ && from != options_.self && peers_.size() < kMostInMatrix)
    peers_.try_emplace(from, timeouts_, options_.phi_threshold);
  const auto at = peers_.find(from);
  if (at == peers_.end()) return;
  Peer& peer = at->second;
  const SentRow& first = rows->front();
  // A connection that is made anew leaves a gap of up to 0.7 s, which is no silence.
  const std::uint64_t silent_us = std::uint64_t{timeouts_.fresh_ms} * 1000;
  if (peer.sent_us == 0 || now_us - peer.heard_us > 3 * silent_us) peer.returned_us = now_us;
  if (peer.sent_us == 0 || now_us - peer.heard_us > silent_us) {
    peer.back_us = now_us;
    peer.trips.forget();
  }
  // Appends that wait for a known reason say nothing else.
  if (peer.back_us == now_us || health::holds_up_appends(first.row)) peer.hindered_us = now_us;
  const health::LinkView* back = first.row.find(options_.self);
  // It may have dropped appends until it sent the first row without that condition.
  const bool has_held_up =
      std::exchange(peer.holds_up_appends, health::holds_up_appends(first.row));
  if (has_held_up || peer.hindered_us == now_us ||
      (back != nullptr && back->silent_ms > timeouts_.fresh_ms))
    meter_.forget_appends(from);
  // A restart is no pause of the peer. Nor is the time for which this row may have lain unread.
  if (std::exchange(peer.epoch, first.row.epoch) != first.row.epoch) {
    peer.phi.forget();
  } else {
    const std::uint64_t from_us = peer.heard_us + (woke_us_ > peer.heard_us ? paused_us_ : 0);
    peer.phi.heard(now_us / 1000, (now_us - std::min(now_us, from_us)) / 1000);
  }
  peer.heard_us = now_us;
  peer.sent_us = first.sent_us;
  for (const Echo& echo : first.echoes) {
    if (echo.peer != options_.self || now_us < echo.echo_us + echo.held_us) continue;
    const auto trip_us = static_cast<double>(now_us - echo.echo_us - echo.held_us);
    // A row that left before the silence ended has waited for that, and tells nothing of the link.
    if (echo.echo_us >= peer.back_us && !peer.carries_copy) {
      peer.trips.add(trip_us / 1000);
      peer.all_trips->record_us(static_cast<std::uint64_t>(trip_us));
    }
    if (first.wall_us == 0) continue;
    clock_.sample(from, now_us, first.wall_us, now_us - echo.echo_us - echo.held_us);
  }
  for (SentRow& each : rows.value()) {
    if (each.row.observer == options_.self) continue;
    (void)matrix_.take(std::move(each.row), now_us / 1000, each.age_ms);
  }
}

ObserverReport Observer::report(std::uint64_t now_us) const {
  ObserverReport report;
  for (const bool own : {true, false}) {
    for (const auto& [id, known] : matrix_.rows()) {
      if ((id == options_.self) == own) {
        report.rows.push_back({known.row, known.age_ms(now_us / 1000)});
      }
    }
  }
  for (const auto& [id, peer] : peers_) {
    report.round_trips.emplace(id, peer.all_trips);
    if (const auto offset = clock_.offset(id, now_us, clock_ms_ * 1000)) {
      report.clock_offsets.emplace_back(id, *offset);
    }
  }
  report.conditions = conditions();
  report.write_path = write_path_;
  report.bottleneck = bottleneck_;
  report.agreement = agreement_;
  report.write_cost = policy_.judge().cost();
  if (in_pool_) report.swim = swim_.figures();
  report.stops_to_outage = stops_to_outage_;
  report.load_after_a_stop = load_after_a_stop(now_us);
  return report;
}

}  // namespace server
