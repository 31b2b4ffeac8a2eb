#include "server/replica/store_time.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/duration.h"
#include "storage/codec.h"

namespace server {

using base::Code;
using base::HybridTime;
using health::ClockState;

namespace {

/// How often a leader proposes a kv::Tick while reads wait for one.
constexpr std::uint64_t kTickEveryMs = 50;
/// How often a follower asks its leader for one.
constexpr std::uint64_t kAskEveryMs = 300;
/// How long a read waits for its time to pass before it fails.
constexpr std::uint64_t kPatienceMs = 3000;
/// How often the core is told which timestamps are too far in the future.
constexpr std::uint64_t kBoundEveryMs = 100;
/// For how long a leader remembers that followers wait for a time. They ask again while they do.
constexpr std::uint64_t kWantedMs = 3 * kAskEveryMs;

/// The latest past time that the transaction reads at; 0 if it reads at none.
HybridTime newest_time(const kv::Transaction& transaction) {
  HybridTime newest;
  (void)kv::any_operation(transaction, [&newest](const kv::Operation& operation) {
    const auto* range = std::get_if<kv::RangeOperation>(&operation);
    if (range != nullptr) newest = std::max(newest, range->time);
    return false;  // go on to the next one
  });
  return newest;
}

}  // namespace

StoreTime::StoreTime(Host& host, const raft::Core& core, const kv::Position& position,
                     const std::uint64_t& boot_ms, std::uint64_t hold_ms)
    : host_(host), core_(core), position_(position), boot_ms_(boot_ms), hold_ms_(hold_ms) {
  observe_position();
}

// ---- The clock ----

void StoreTime::set_clocks(std::uint64_t boot_ms, std::uint64_t wall_ms,
                           std::optional<health::ClockVerdict> agreed) {
  has_clocks_ = true;
  wall_ms_ = wall_ms;
  agreed_ = agreed;
  if (agreed && agreed->state != ClockState::kUnknown) {
    const auto last = std::exchange(boot_time_ms_, now_ms() - boot_ms);
    // The core would refuse the next timestamp, and give the entry the time of the last one.
    if (last &&
        static_cast<std::int64_t>(*boot_time_ms_ - *last) > std::int64_t{kClocksDifferMs} / 2) {
      next_bound_ms_ = 0;
      bound_stamps();
    }
  }
}

/// The wall clock, corrected by the time that the members agree on, if they do.
std::uint64_t StoreTime::now_ms() const {
  const bool known = agreed_ && agreed_->state != ClockState::kUnknown;
  return known ? agreed_->corrected_ms(wall_ms_) : wall_ms_;
}

/// Whether this member's clock can be trusted, so that new entries can get the present time.
bool StoreTime::has_time() const {
  return !agreed_ || agreed_->state == ClockState::kAgreed;
}

/// Timestamps never go back. So after most clocks were ahead, they stand nearly still until the
/// clocks have caught up, and say nothing about when an entry was written.
bool StoreTime::is_time_ahead() const {
  const bool known = agreed_ && agreed_->state != ClockState::kUnknown;
  const std::uint64_t latest_ms = known ? agreed_->latest_ms(wall_ms_) : wall_ms_;
  return has_clocks_ && position_.time.milliseconds() > latest_ms + 2 * kClocksDifferMs;
}

/// Whether the newest applied entry is surely no older than `age_ms`. This member's wall clock may
/// be wrong. So if it is cut off, it counts on from the last agreed time with its boot-time clock.
bool StoreTime::is_state_within(std::uint32_t age_ms) const {
  const bool is_cut_off = agreed_ && agreed_->state == ClockState::kUnknown;
  if (is_cut_off && !boot_time_ms_) return false;
  const std::uint64_t now = is_cut_off ? *boot_time_ms_ + boot_ms_ : now_ms();
  const std::uint64_t applied = position_.time.milliseconds();
  // A timestamp that is ahead tells no age.
  return now <= applied + age_ms && applied <= now + 2 * kClocksDifferMs;
}

std::string StoreTime::time_ahead() const {
  // Without an agreed time, it may be this member's clock that is wrong.
  if (agreed_ && agreed_->state == ClockState::kUnknown) return "";
  return is_time_ahead() ? describe_time_ahead() : "";
}

std::string StoreTime::describe_time_ahead() const {
  constexpr std::uint64_t kHourMs = 3'600'000;
  const std::uint64_t ahead_ms = position_.time.milliseconds() - now_ms();
  const std::string ahead = ahead_ms < 2 * kHourMs
                                ? base::format_duration(ahead_ms)
                                : std::to_string((ahead_ms + kHourMs / 2) / kHourMs) + " h";
  return "the store's time is " + ahead +
         " ahead of the clocks: until they have caught up, writes get wrong timestamps, and "
         "compaction by age stands still";
}

/// A leader that has not compared its clock with a majority yet would give writes the time of the
/// last entry, which may be days old, or 1970. So it holds them. None could be committed before its
/// first entry. From then on the wait is bounded, since health reports may not get through.
bool StoreTime::holds_writes() {
  const raft::CoreSummary core = core_.summary();
  if (core.role != raft::Role::kLeader || !agreed_ || !agreed_->lacks_samples) {
    hold_until_ms_ = 0;
    return false;
  }
  if (!core.can_read || hold_until_ms_ == 0) hold_until_ms_ = boot_ms_ + hold_ms_;
  return boot_ms_ < hold_until_ms_;
}

/// The timestamp for a new entry. If the members agree on no time, the core takes the last
/// timestamp plus one, but none from before the beginning of this generation.
HybridTime StoreTime::stamp() {
  if (agreed_ && agreed_->state == ClockState::kUnknown) {
    const HybridTime began = position_.compacted_time;
    return began > position_.time && began.milliseconds() <= wall_ms_ ? began : HybridTime();
  }
  // It may have stamped entries during a jump that were never committed.
  const HybridTime time = clock_.now(now_ms());
  return time.milliseconds() > now_ms() + kClocksDifferMs ? HybridTime(now_ms(), 0) : time;
}

/// Runs at each tick. A leader logs what the state must know of jumps.
void StoreTime::follow_jumps(std::uint64_t boot_ms) {
  constexpr std::uint64_t kAgainMs = 500;
  if (agreed_ && agreed_->state == ClockState::kUnknown) return;
  jumps_.observe(boot_ms, now_ms(), position_);
  if (position_.cluster_version < kv::kWrongTimes || host_.has_failed() ||
      boot_ms_ < next_jump_entry_ms_ || core_.summary().role != raft::Role::kLeader)
    return;
  std::optional<kv::Command> due;
  // In a quiet store each entry could be a leap, and none would ever be believed.
  if (position_.leap.is_on_trial() &&
      now_ms() > position_.time.milliseconds() + kv::Leap::kSteadyMs / 2)
    due = kv::Tick{};
  if (const auto told = jumps_.due(position_, is_time_ahead())) due = *told;
  if (!due) return;
  jumps_.proposed(core_.summary().term);
  next_jump_entry_ms_ = boot_ms_ + kAgainMs;
  host_.propose_own(*due, /*goes_first=*/true);
}

/// Refuses reads at times that are wrong, or may be, while the state does not say so yet.
base::Status StoreTime::check(const kv::Transaction& transaction) const {
  if (newest_time(transaction) == HybridTime()) return base::Status::ok();
  if (is_time_ahead() &&
      !position_.wrong_times.explain(HybridTime(now_ms(), UINT16_MAX), position_.time))
    return {Code::kFutureRevision, describe_time_ahead() + "; read at a revision instead (--rev)"};
  base::Status status;
  (void)kv::any_operation(transaction, [&](const kv::Operation& operation) {
    if (const auto* range = std::get_if<kv::RangeOperation>(&operation))
      status = jumps_.check(range->time);
    return !status.is_ok();
  });
  return status;
}

/// Decodes the write only in that short time, or before kv::kWrongTimes.
base::Status StoreTime::check(const std::string& write) const {
  if (!jumps_.due(position_, is_time_ahead())) return base::Status::ok();
  const auto command = storage::decode_command(write);
  const auto* found = command ? std::get_if<kv::Write>(&command.value()) : nullptr;
  return found == nullptr ? base::Status::ok() : check(found->transaction);
}

/// Makes sure that later entries get a later timestamp than `time`, which a client has seen. The
/// clock ignores times that are too far ahead.
void StoreTime::merge(HybridTime time) {
  if (has_time()) (void)clock_.receive(time, now_ms());
}

/// Tells the core the latest timestamp that an honest leader can give by now. Later ones are
/// refused.
void StoreTime::bound_stamps() {
  if (!agreed_ || boot_ms_ < next_bound_ms_) return;
  next_bound_ms_ = boot_ms_ + kBoundEveryMs;
  // While the members agree on no time, every timestamp passes.
  raft::NewestStamp newest{HybridTime(UINT64_MAX)};
  if (agreed_->state != ClockState::kUnknown) {
    newest.time = HybridTime(agreed_->latest_ms(wall_ms_) + kClocksDifferMs, UINT16_MAX);
  }
  host_.step(newest);
}

// ---- Reads of a past time ----

/// Reads at followers wait until an entry with a later timestamp than `time` is applied. Zero: none
/// does.
void StoreTime::want(HybridTime time) {
  // No honest follower waits for a time that is far in the future.
  if (time == HybridTime() || time.milliseconds() > now_ms() + kClocksDifferMs) return;
  wanted_time_ = std::max(wanted_time_, time);
  wanted_until_ms_ = boot_ms_ + kWantedMs;
}

base::Result<bool> StoreTime::holds_read(Request request, const kv::Transaction& transaction) {
  if (base::Status status = check(transaction); !status.is_ok()) return status;
  const HybridTime time = newest_time(transaction);
  if (time <= position_.time) return false;
  if (time.milliseconds() > now_ms() + kClocksDifferMs) {
    return base::Status(Code::kFutureRevision, "that time is " +
                                                   std::to_string(time.milliseconds() - now_ms()) +
                                                   " ms ahead of this member's clock");
  }
  waiting_times_.emplace(time, std::pair(request, boot_ms_));
  return true;
}

/// Runs at each tick. Fails the reads that have waited too long for their time to pass.
void StoreTime::fail_late_reads() {
  std::vector<Request> over;
  for (const auto& [time, waiting] : waiting_times_) {
    if (boot_ms_ - waiting.second >= kPatienceMs) over.push_back(waiting.first);
  }
  std::erase_if(waiting_times_, [&](const auto& each) {
    return std::find(over.begin(), over.end(), each.second.first) != over.end();
  });
  for (const Request request : over) {
    host_.fail(
        request, Code::kUnavailable,
        has_time()
            ? "no entry of that time was applied"
            : "no entry of that time was applied: this member's clock and those of a majority "
              "do not agree",
        core_.summary().leader);
  }
}

/// Sees to it that an entry comes if reads of a past time wait for one: a leader
/// proposes it, and a follower asks its leader for it.
void StoreTime::ask_for_an_entry() {
  if (waiting_times_.empty() && !is_wanted()) return;
  const bool leads = core_.summary().role == raft::Role::kLeader;
  const bool forgets = boot_ms_ >= wanted_until_ms_ || wanted_time_ <= position_.time;
  if (!leads || forgets) wanted_time_ = {};
  HybridTime next = wanted_time_;
  if (!waiting_times_.empty()) {
    next = next == HybridTime() ? waiting_times_.begin()->first
                                : std::min(next, waiting_times_.begin()->first);
  }
  if (next == HybridTime() || host_.has_failed() || boot_ms_ < next_time_tick_ms_) return;
  // Without a time, a new entry gets the last timestamp plus one, which helps no read.
  if (leads && !has_time()) return;
  if (!leads) {
    next_time_tick_ms_ = boot_ms_ + kAskEveryMs;
    host_.step(raft::WantLaterEntry{waiting_times_.rbegin()->first});
  } else if (now_ms() >= next.milliseconds()) {
    next_time_tick_ms_ = boot_ms_ + kTickEveryMs;
    host_.propose_own(kv::Tick{}, /*goes_first=*/false);
  }
}

/// Starts the reads whose time has passed.
void StoreTime::release_reads() {
  const auto end = waiting_times_.upper_bound(position_.time);
  std::vector<Request> over;
  for (auto at = waiting_times_.begin(); at != end; ++at) over.push_back(at->second.first);
  waiting_times_.erase(waiting_times_.begin(), end);
  // The request has its answer. The leader bounds how many entries such reads cost.
  if (!over.empty() && core_.summary().role != raft::Role::kLeader) next_time_tick_ms_ = 0;
  for (const Request request : over) host_.resume_read(request);
}

}  // namespace server
