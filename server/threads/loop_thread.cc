// The loop thread at work. A tick, a message, a client's request or another thread's result is each
// handled in a turn of class Host: run_turn() is the place to begin.
#include "server/threads/loop_thread.h"

#include <kj/exception.h>

#include <algorithm>
#include <exception>
#include <optional>
#include <utility>

#include "base/clock.h"
#include "base/excerpt.h"
#include "base/text.h"
#include "net/names.h"
#include "net/revocations.h"
#include "net/ticker.h"
#include "server/process/certificates.h"
#include "server/replica/generation_fence.h"
#include "server/status/event_record.h"
#include "server/status/intake.h"
#include "server/threads/claim_checks.h"
#include "server/threads/contacts.h"
#include "server/threads/cpu_wait.h"
#include "server/threads/history_pressure.h"
#include "server/threads/long_work.h"
#include "server/threads/reach_record.h"
#include "server/threads/refusal_lines.h"

namespace server {
namespace {

/// Each health report publishes the status, so this matters only with scaled times.
constexpr std::uint64_t kPublishEveryMs = 150;
/// How often a member tells the others where it can be reached.
constexpr std::uint64_t kIntroduceEveryMs = 3000;
/// After a certificate was revoked, or a member removed, their connections stay for a moment. So a
/// removed leader can hand over, and a removed member hears that it was removed.
constexpr std::uint64_t kFarewellMs = 500;
/// Entries that follow each other within this time are a load. Those of the probe are not.
constexpr std::uint64_t kBusyMs = 500;

}  // namespace

/// The replica with its links to the other members, and the implementation of most of its ports.
/// The replica is only called within a turn().
class LoopThread::Host : private LogPort,
                         private SnapshotPort,
                         private Transport,
                         private ClientPort,
                         private TraceSink,
                         private ObserverPort {
 public:
  Host(net::Loop& loop, LoopOptions options, Shared& shared, const LoopPorts& ports)
      : shared_(shared),
        ports_(ports),
        clock_(&shared.faults.process()),
        generation_(options.position, options.recovered),
        replica_(options.replica, options.core, std::move(options.recovered),
                 std::move(options.position),
                 {.log = this,
                  .apply = &ports.apply,
                  .snapshots = this,
                  .transport = this,
                  .clients = this,
                  .trace = this}),
        links_options_(std::move(options.links)),
        claims_(loop, links_options_),
        contacts_(links_options_.self, links_options_.peers),
        refusals_(shared.lines),
        reach_(shared.lines, shared.journal),
        observer_(options.observer, *this),
        record_(shared.lines, shared.journal),
        loop_(loop),
        tick_ms_(options.replica.tick_ms),
        ticker_(loop, [this] { turn([] {}); }),
        fenced_at_start_(std::move(options.fenced)) {}

  base::Status start() {
    auto links = net::peer::Links::start(
        loop_, links_options_,
        {.message = [this](raft::Message message) { turn([&] { receive(std::move(message)); }); },
         .rows = [this](
                     base::MemberId from,
                     std::string rows) { turn([&] { observer_.receive(from, rows, now_us_); }); },
         .link_up =
             [this](base::MemberId peer) {
               turn([&] {
                 if (contacts_.is_member(peer)) links_->introduce(peer);
                 if (!links_->reach(peer).cluster) replica_.calling_stores().forget(peer);
                 replica_.link_up(peer);
                 note_calling_stores();
               });
             },
         .link_down = [this](base::MemberId peer) { turn([&] { replica_.link_down(peer); }); },
         .introduced =
             [this](net::peer::PeerAddress peer) {
               turn([&] {
                 if (member_id_of(shared_.config.cluster_token, peer.name) == peer.id)
                   contacts_.name(peer.id, base::printable(base::excerpt(peer.name)));
                 if (contacts_.introduced(std::move(peer), now_us_ / 1000)) connect();
               });
             },
         .bulk_up = [this](base::MemberId peer) { turn([&] { replica_.link_up(peer); }); },
         .forwarding = ports_.forwarding,
         .is_quarantined = [this] { return replica_.summary().quarantined; },
         .cluster = [this] { return replica_.expected_cluster(); },
         .generation = [this] { return generation_.own(); },
         .superseded = [this](const net::peer::PeerAddress& by,
                              std::uint64_t generation) { turn([&] { fence(by, generation); }); }});
    if (!links) return links.status();
    links_ = std::move(links).value();
    // Until it is added, a new member knows nobody's name but from its flags.
    for (const MemberConfig& each : shared_.config.members) contacts_.name(each.id, each.name);
    contacts_.follow(replica_.status().core.configuration, base::boot_ms());
    reach_.compare_flags(shared_.config, replica_.status().core.configuration);
    connect();
    turn([this] {
      if (fenced_at_start_) fence(*fenced_at_start_);
    });
    return base::Status::ok();
  }
  std::uint16_t port() const { return links_->port(); }

  void take(std::vector<std::vector<LoopEvent>> events,
            std::vector<std::vector<ClientRequest>> requests) {
    turn([&] {
      for (auto& batch : events) {
        for (auto& event : batch) handle(std::move(event));
      }
      for (auto& batch : requests) {
        for (auto& request : batch) handle(std::move(request));
      }
    });
  }

 private:
  /// KJ would swallow an exception here, and the replica would go on after half of a step. So we
  /// abort.
  template <class Work>
  void turn(Work work) {
    CHECK(!turning_, "a port called back from within a turn");
    try {
      run_turn(std::move(work));
    } catch (const kj::Exception& exception) {
      CHECK(false, exception.getDescription().cStr());
    } catch (const std::exception& exception) {
      CHECK(false, exception.what());
    }
  }

  template <class Work>
  void run_turn(Work work) {
    turning_ = true;
    shared_.faults.process().stall_loop.hold();
    now_us_ = base::boot_us();
    const std::uint64_t now = now_us_ / 1000;
    // A stuck member stays so until it has published what it is now. It may have led before.
    auto& turned_ms = shared_.activities.loop.at_ms;
    const std::uint64_t before_ms = turned_ms.load(std::memory_order_relaxed);
    const bool was_stuck = before_ms != 0 && now >= before_ms + shared_.limits.stuck_ms;
    if (!was_stuck) turned_ms.store(now, std::memory_order_relaxed);
    const std::uint64_t clock_ms = clock_.read(base::wall_ms(), now);
    bool due = observer_.advance(now_us_, clock_ms) && links_ != nullptr;
    // The core takes a long Tick for a pause of the process. The sleep before it was none.
    if (idle_until_ms_ != 0 && now > idle_until_ms_ + 3 * std::uint64_t{tick_ms_})
      replica_.advance(idle_until_ms_, clock_ms - (now - idle_until_ms_), observer_.clock());
    replica_.advance(now, clock_ms, observer_.clock());
    replica_.refuse_stores(shared_.space.full() ? shared_.space.reason() : "");
    if (due) begin_round(now);
    work();
    replica_.pump();
    if (!due && observer_.joins_heartbeat()) {
      due = true;
      begin_round(now);
      replica_.pump();
    }
    note_timelines();
    const bool has_news = changed_;
    if (due || changed_ || drains_ || now >= next_publish_ms_) {
      next_publish_ms_ = now + kPublishEveryMs;
      publish(std::exchange(says_farewell_, false) || due);
      if (links_ != nullptr) refusals_.note(*links_, now);
      introduce_again(now);
      if (contacts_.has_guests()) connect();
    }
    if (was_stuck) turned_ms.store(now, std::memory_order_release);
    if (has_news) ports_.answer({});  // an idle door looks at the status
    if (!answers_.empty()) ports_.answer(std::exchange(answers_, {}));
    sleep();
    turning_ = false;
  }

  /// What is done once for each health report.
  void begin_round(std::uint64_t now_ms) {
    links_->check();
    note_refusals();
    note_calling_stores();
    note_long_work();
    reach_.note(*links_, contacts_, now_ms);
    count_keys(now_ms);
    if (const auto times = base::read_scheduler_times()) {
      replica_.expect_cpu_waits(cpu_wait_.add(*times));
      cpu_wait_us_ = times->waited_ns / 1000;
    }
  }

  /// An idle member sleeps until its next heartbeat, timeout or health report. If writes come
  /// and the CPU may be short, it ticks between them: late ticks show which member lacks it.
  void sleep() {
    const std::uint64_t now_ms = now_us_ / 1000;
    if (const base::Index last = replica_.summary().last; std::exchange(last_, last) != last) {
      if (now_ms < std::exchange(appended_ms_, now_ms) + kBusyMs) busy_until_ms_ = now_ms + kBusyMs;
    }
    const bool ticks = now_ms < busy_until_ms_ && observer_.compares_loops();
    const std::uint32_t idle_ms = ticks ? 0 : std::min(replica_.idle_ms(), observer_.idle_ms());
    const std::uint64_t sleep_us = ticker_.wake_after(std::max(idle_ms, tick_ms_));
    observer_.sleeps_until(now_us_ + sleep_us);
    idle_until_ms_ = sleep_us / 1000 > tick_ms_ ? now_ms + sleep_us / 1000 - tick_ms_ : 0;
  }

  /// A guest is not believed: it has chosen the address at which it is dialled.
  void fence(const net::peer::PeerAddress& by, std::uint64_t generation) {
    if (replica_.is_fenced() || std::ranges::count(contacts_.members(), by) == 0) return;
    const FenceMark mark{generation, name_of(by.id) + " at " + by.address.to_string()};
    ports_.disk.store_fence(shared_.member_directory, mark);
    fence(mark);
  }
  void fence(const FenceMark& mark) {
    const ReplicaStatus status = replica_.status();
    const std::string reason = generation_.why_fenced(
        mark.by, mark.generation,
        !status.position.applied || status.last_write.is_missing_at(status.position));
    shared_.lines.write(LogLevel::kError, "fenced by a newer generation", {{"reason", reason}});
    replica_.fence(reason);
    changed_ = true;
  }

  void note_refusals() {
    for (const std::string& refusing : members_that_refuse()) {
      for (const base::MemberId id : contacts_.ids_of(refusing)) replica_.disowned(id);
    }
  }

  /// The members of --initial-cluster need not be noted: one that has data refuses its vote.
  void note_calling_stores() {
    if (replica_.cluster() || !shared_.config.join) return;
    for (const net::peer::PeerAddress& peer : contacts_.guests()) {
      if (!links_->reach(peer.id).cluster) continue;
      replica_.calling_stores().heard(peer.id, name_of(peer.id) + " at " + peer.address.to_string(),
                                      now_us_ / 1000);
      changed_ = true;
    }
  }

  void note_long_work() {
    if (!shared_.config.protections.slices) return;
    const Activity& apply = shared_.activities.apply;
    const std::uint64_t began_ms = apply.at_ms.load(std::memory_order_relaxed);
    const std::uint64_t since_ms = std::max(began_ms, applied_ms_);
    const std::uint64_t used_us = processor_us(apply).value_or(0);
    if (long_work_.goes_on(now_us_ / 1000, since_ms, used_us)) replica_.apply_goes_on();
  }

  /// A count walks over all keys. So it runs only if somebody reads the metrics, or if the state is
  /// tiny.
  bool wants_key_count(std::uint64_t now_ms) const {
    constexpr std::uint64_t kTinyStateBytes = 64 << 10, kSizeKnownAfterMs = 2000;
    const std::uint64_t scraped_ms = shared_.scraped_ms.load(std::memory_order_relaxed);
    if (scraped_ms != 0 && now_ms < scraped_ms + KeyCounter::kAskedForMs) return true;
    return now_ms >= started_ms_ + kSizeKnownAfterMs &&
           shared_.space.state_bytes() < kTinyStateBytes;
  }
  void count_keys(std::uint64_t now_ms) {
    if (!wants_key_count(now_ms)) return;
    const base::Revision revision = shared_.board.read()->replica.position.revision;
    const std::uint64_t scraped_ms = shared_.scraped_ms.load(std::memory_order_relaxed);
    if (shared_.space.full() || !ports_.disk.key_counter().take_turn(revision, scraped_ms, now_ms))
      return;
    ports_.apply.freeze(
        [&disk = ports_.disk](kv::StateSnapshot frozen) { disk.count_keys(std::move(frozen)); });
  }

  void note_timelines() {
    const raft::CoreSummary core = replica_.summary();
    Timelines::Matches matches;
    if (core.role == raft::Role::kLeader) {
      for (const auto& peer : contacts_.members())
        matches.emplace_back(peer.id, replica_.match(peer.id));
    }
    shared_.timelines.note(now_us_, core, matches);
    shared_.apply_backlog.note(core.commit, core.applied, now_us_);
  }

  void publish_lease_use() {
    const auto rights = shared_.rights.read();
    LimitUse use{.max = kv::Limits().leases};
    for (const auto& [user, count] : replica_.leases_by_user()) {
      use.used += count;
      use.add_share(user, count, *rights);
    }
    shared_.limit_uses.publish(Limit::kLeases, use);
  }

  OwnReading read_self() const {
    OwnReading own;
    const Activity& apply = shared_.activities.apply;
    own.times = {apply.batches.load(std::memory_order_acquire),
                 apply.waited_us.load(std::memory_order_relaxed),
                 processor_us(shared_.activities.loop).value_or(0), cpu_wait_us_};
    for (const auto& peer : contacts_.members()) {
      const net::peer::Segments segments = links_->segments(peer.id);
      own.segments[peer.id] = {segments.sent, segments.lost};
    }
    own.disk = shared_.volume->calls();
    own.of_links = conditions_of_links(*links_, contacts_, shared_.config);
    own.original = links_->original();
    own.load = shared_.load.read(now_us_ / 1000);
    own.nearly_full = shared_.space.warning();
    own.at_limit = shared_.limit_uses.reached(replica_.summary().role == raft::Role::kLeader);
    own.exposed = shared_.config.exposed();
    own.certificate = certificate_warning();
    own.of_another_time = members_of_another_time();
    own.expired = members_with_expired_certificates();
    const auto complaint = probe_complaint(shared_.probes.read(), now_us_ / 1000, shared_.probe);
    if (complaint && !long_work_.explains(complaint->since_ms)) {
      own.unserved = complaint->reason;
      own.unserved_since_ms = complaint->since_ms;
    }
    return own;
  }

  /// Shows this member's status to the other threads. With `observes`, the observer first judges
  /// this member and the others. If the core reacts to that, the next status shows it.
  void publish(bool observes) {
    changed_ = false;
    NodeStatus status;
    status.replica = replica_.status();
    follow_revocations(status.replica.core);
    if (observes) {
      publish_lease_use();
      OwnReading own = read_self();
      own.low_space = pressure_.judge(status.replica.position);
      observer_.observe(now_us_, status.replica, std::move(own));
      relieve_pressure(status.replica);
    } else {
      observer_.look_at_self(now_us_, status.replica);
    }
    status.observer = observer_.report(now_us_);
    refuse_stores_for_others(status);
    const auto hindering =
        health::hindering(status.observer.conditions, shared_.config.self, health::Purpose::kWrite);
    // A member with a full disk still takes in what a leader sends, and so does one that fails to
    // serve its own calls as a client.
    const bool follows =
        std::all_of(hindering.begin(), hindering.end(), [](const health::Condition& each) {
          return each.kind == health::ConditionKind::kFull ||
                 each.kind == health::ConditionKind::kUnserved;
        });
    const std::uint64_t now_ms = now_us_ / 1000;
    unready_since_ms_ = follows ? 0 : unready_since_ms_ == 0 ? now_ms : unready_since_ms_;
    status.unready_since_ms = unready_since_ms_;
    for (const auto& peer : contacts_.members()) {
      status.links.emplace_back(peer.id,
                                links_ ? links_->counters(peer.id) : net::peer::LinkCounters());
      if (links_) status.reach.emplace(peer.id, links_->reach(peer.id));
    }
    if (wants_key_count(now_us_ / 1000)) status.keys = ports_.disk.key_counter().keys();
    status.is_copy = links_ && !links_->original().empty();
    status.failed_scrubs = failed_scrubs_;
    status.sent_snapshots = sent_snapshots_;
    status.installed_snapshots = installed_snapshots_;
    status.saved_snapshots = ports_.disk.saved_snapshots();
    status.refused_peer_connections = links_ ? links_->refused_connections() : 0;
    status.refused_from_strangers = links_ ? links_->refused_from_strangers() : 0;
    shared_.board.publish(std::move(status));
  }

  void relieve_pressure(const ReplicaStatus& status) {
    const std::uint64_t now_ms = now_us_ / 1000;
    if (pressure_.begins_sample(status.position, now_ms)) {
      ports_.apply.freeze([&disk = ports_.disk](kv::StateSnapshot frozen) {
        disk.sample_history(std::move(frozen));
      });
    }
    const auto needed = observer_.needed_compaction(now_us_, status);
    if (!needed) return;
    if (const auto to = pressure_.propose(status.position.compacted, needed->to,
                                          name_of(needed->asked_by), now_ms))
      replica_.compact(*to);
  }

  void follow_revocations(const raft::CoreStatus& core) {
    if (const auto fewer = revocations_in_quarantine(core); fewer && fewer != revoked_)
      refuse_certificates(revoked_.emplace(*fewer));
    const std::string& revoked = core.configuration.revoked;
    const bool settled = !core.configuration.joint() && core.configuration_index <= core.commit;
    const std::uint64_t now_ms = now_us_ / 1000;
    if (revoked == revoked_ || !settled) {
      revoked_since_ms_ = now_ms;
    } else if (now_ms >= revoked_since_ms_ + kFarewellMs) {
      net::Revocations list(revoked);
      const bool is_first = !std::exchange(revoked_, revoked);
      refuse_certificates(revoked);
      shared_.limit_uses.publish(Limit::kRevocations,
                                 {list.certificates(), list.certificates() + list.room()});
      list.set_cluster({});
      if (is_first && list.text().empty()) return;
      shared_.lines.write(LogLevel::kInfo, "these certificates are refused",
                          {{"list", list.text()}});
    }
  }

  /// Refuses writes that store something while the members with room are no majority. What others
  /// say of themselves counts at once, because a condition that stands is some rounds old. In that
  /// time a disk can fill up.
  void refuse_stores_for_others(NodeStatus& status) {
    std::vector<health::Condition> conditions = status.observer.conditions;
    for (const SeenRow& seen : status.observer.rows) {
      const auto& own = seen.row.conditions;
      conditions.insert(conditions.end(), own.begin(), own.end());
    }
    std::string why =
        why_others_are_full(status.replica.core.configuration, conditions, shared_.config.self);
    replica_.refuse_stores_for_others(why);
    if (why.empty() || status.replica.core.role != raft::Role::kLeader) {
      full_for_others_since_ms_ = 0;
      return;
    }
    if (full_for_others_since_ms_ == 0) full_for_others_since_ms_ = now_us_ / 1000;
    list_as_full(std::move(why), status.observer.conditions);
  }
  /// Whoever asks this leader must hear that it refuses writes. The other members must not hear it
  /// in a row: they would refuse writes because this one does, and this one because they do.
  void list_as_full(std::string why, std::vector<health::Condition>& conditions) const {
    const health::Condition full{health::ConditionKind::kFull, shared_.config.self,
                                 base::MemberId(), std::move(why), full_for_others_since_ms_};
    const bool listed = std::any_of(conditions.begin(), conditions.end(),
                                    [&](const auto& each) { return each.same_as(full); });
    if (!listed) conditions.insert(conditions.begin(), full);
  }

  void introduce_again(std::uint64_t now_ms) {
    if (now_ms < next_introduction_ms_ || links_ == nullptr) return;
    next_introduction_ms_ = now_ms + kIntroduceEveryMs;
    for (const auto& peer : contacts_.members()) links_->introduce(peer.id);
  }

  void handle(LoopEvent event) {
    if (auto* completion = std::get_if<Completion>(&event)) {
      if (const auto* failed = std::get_if<LogFailed>(completion)) {
        shared_.lines.write(LogLevel::kError, "a write of the log has failed",
                            {{"reason", failed->status.to_string()}});
        changed_ = true;
      }
      if (std::holds_alternative<StateReplaced>(*completion)) changed_ = true;
      if (const auto* applied = std::get_if<EntriesApplied>(completion)) note(*applied);
      if (const auto* persisted = std::get_if<raft::Persisted>(completion))
        observer_.meter().logged(persisted->ordinal);
      replica_.complete(std::move(*completion));
    } else if (const auto* scrubbed = std::get_if<ScrubbedEvent>(&event)) {
      take_scrub(*scrubbed);
    } else if (const auto* usage = std::get_if<kv::HistoryUsage>(&event)) {
      pressure_.sampled(*usage, now_us_ / 1000);
    } else {
      replica_.drain();
      drains_ = says_farewell_ = true;
    }
  }

  /// The door judges tokens and compactions by the published position. So after a login or a
  /// compaction, the status must be there before the answer.
  void note(const EntriesApplied& applied) {
    applied_ms_ = now_us_ / 1000;
    const base::Revision before = std::exchange(compacted_, applied.position.compacted);
    if (applied.changed_rights || compacted_ != before || replica_.summary().awaits_data)
      changed_ = true;
  }

  void take_scrub(const ScrubbedEvent& scrubbed) {
    if (scrubbed.status.is_ok()) {
      observer_.scrubbed(scrubbed.index, {scrubbed.digests.begin(), scrubbed.digests.end()});
    } else {
      failed_scrubs_ += scrubbed.status.code() != base::Code::kUnavailable;  // else a snapshot came
      shared_.lines.write(LogLevel::kWarn, "a scrub did not end",
                          {{"index", scrubbed.index.value}, {"reason", scrubbed.status.detail()}});
    }
  }

  void handle(ClientRequest request) {
    const auto* change = std::get_if<MemberChange>(&request.body);
    if (change == nullptr || change->kind != MemberChange::Kind::kClaim ||
        replica_.summary().role != raft::Role::kLeader)
      return pass_on(std::move(request));
    claims_.check(*change, [this, request](const base::Status& status) {
      turn([&] { status.is_ok() ? pass_on(request) : replica_.refuse(request.id, status); });
    });
  }
  void pass_on(ClientRequest request) {
    submit(std::move(request), replica_, *this, now_us_ / 1000, [this](bool is_member) {
      if (is_member) observer_.operator_chose(replica_.summary());
      return observer_.patience_ms();
    });
  }

  // LogPort
  void append(raft::PersistRequest request) override {
    generation_.observe(request);
    observer_.meter().logging(request);
    ports_.log.append(std::move(request));
  }
  void load(raft::LoadRequest request) override { ports_.disk.load(std::move(request)); }
  void cut(const raft::EntryId& through) override { ports_.disk.cut(through); }
  void quarantine(std::string reason) override {
    shared_.lines.write(LogLevel::kError, "quarantine is being written down", {{"reason", reason}});
    ports_.log.quarantine(std::move(reason));
  }
  void reopen(raft::Reopening reopening) override {
    shared_.lines.write(LogLevel::kError, "this member ends, and its next start repairs its data",
                        {{"reason", reopening.reason}});
    ports_.disk.reopen(shared_.member_directory, std::move(reopening));
  }
  std::uint64_t size_bytes() const override { return shared_.log.size_bytes(); }

  // SnapshotPort
  void read(raft::SnapshotReadRequest request) override {
    // Without an index, the request is for a new snapshot.
    if (request.index) return ports_.disk.read_snapshot(std::move(request));
    ports_.apply.freeze([&disk = ports_.disk, request](kv::StateSnapshot frozen) {
      disk.send_snapshot(request, std::move(frozen));
    });
  }
  void drop(base::MemberId peer) override { ports_.disk.drop_snapshot(peer); }
  void store(raft::SnapshotStoreRequest request) override {
    ports_.disk.store_snapshot(std::move(request));
  }
  void install(raft::SnapshotMeta snapshot) override {
    ports_.disk.take_snapshot(
        [&apply = ports_.apply, snapshot](std::unique_ptr<kv::IncomingEngine> store) {
          apply.install(std::move(store), snapshot);
        });
  }

  // Transport
  void send(raft::Message message) override {
    if (replica_.is_fenced()) return;
    message.generation = generation_.own();
    observer_.meter().sending(message);
    links_->send(std::move(message));
  }
  std::vector<raft::BulkLane> take_lanes() override { return links_->take_lanes(); }
  void receive(raft::Message message) {
    if (replica_.is_other_cluster(message.cluster)) return;  // the link to it says so
    observer_.meter().received(message);
    const auto* append = std::get_if<raft::AppendEntries>(&message.body);
    std::uint64_t bytes = 0;
    for (std::size_t i = 0; append != nullptr && i < append->entries.size(); ++i)
      bytes += append->entries[i]->payload.size();
    const SpaceProbe& space = shared_.space;
    const std::uint64_t free_bytes =
        free_after_apply(space.free_bytes(), replica_.summary().unapplied_bytes);
    if (!intake_.takes(bytes, free_bytes, space.reserve_bytes(), now_us_ / 1000)) return;
    if (generation_.admits(message)) return replica_.receive(std::move(message));
    std::uint64_t left_out = 0;
    const bool may = record_.may_complain(message.from, EventRecord::OtherGeneration(),
                                          now_us_ / 1000, &left_out);
    if (!may || !generation_.refused_first(message)) return;
    shared_.lines.write(
        LogLevel::kWarn, "member of another generation refused",
        {{"peer", base::to_hex(message.from.value)}, {"reason", generation_.reason(message)}});
  }
  void members_changed(const raft::Configuration& configuration) override {
    changed_ = true;
    contacts_.follow(configuration, now_us_ / 1000);
    connect();
  }
  void connect() { links_->set_peers(contacts_.all(now_us_ / 1000)); }

  // ClientPort
  void finish(std::uint64_t request, RequestOutcome outcome) override {
    answers_.push_back({request, std::move(outcome)});
  }

  // TraceSink
  void trace(const raft::TraceEvent& event) override {
    // These events come with every write, or with every message of a faulty peer. A new status for
    // each of them would cost too much.
    const bool often =
        event.kind == raft::TraceKind::kCommitted || event.kind == raft::TraceKind::kMessageRefused;
    if (!often) changed_ = true;
    sent_snapshots_ += event.kind == raft::TraceKind::kSnapshotSent;
    installed_snapshots_ += event.kind == raft::TraceKind::kSnapshotInstalled;
    record_.trace(
        event, [this](base::MemberId id) { return name_of(id); }, now_us_ / 1000);
  }
  std::string name_of(base::MemberId id) const override { return contacts_.name_of(id); }

  // ObserverPort
  void send_rows(base::MemberId to, const std::string& rows) override {
    links_->send_rows(to, rows);
  }
  void assess(raft::SelfAssessment assessment) override { replica_.assess(std::move(assessment)); }
  void yield_leadership(base::MemberId to, const std::string& reason, std::uint32_t patience_ms,
                        std::uint32_t catch_up_ms) override {
    replica_.yield_leadership(to, reason, patience_ms, catch_up_ms);
  }
  void diverged(const std::string& reason) override { discard_state(reason); }
  /// The whole state is replaced. To repair only the damaged rows would not be enough, because what
  /// went wrong there may have gone wrong in others, too.
  void discard_state(const std::string& why) {
    shared_.lines.write(LogLevel::kError, "the own state is not trusted any more",
                        {{"reason", why}});
    const bool upgrading = shared_.log.cluster_version() < shared_.config.max_cluster_version;
    ports_.disk.discard_state(shared_.member_directory, why, upgrading);
  }
  void condition_changed(const health::Condition& condition, bool stands) override {
    changed_ = true;
    record_.condition_changed(condition, stands, [this](base::MemberId id) { return name_of(id); });
  }

  Shared& shared_;
  const LoopPorts& ports_;
  bool turning_ = false;
  FaultyClock clock_;                  // the wall clock for timestamps, with injected faults
  std::uint64_t now_us_ = 0;           // when this turn began
  std::vector<ClientAnswer> answers_;  // the answers of this turn
  bool changed_ = false;               // something has changed that the status must show at once
  bool says_farewell_ = false;  // sends a row at once: the process may end before the next round
  bool drains_ = false;         // each turn publishes: the shutdown waits for what the status says
  std::uint64_t next_publish_ms_ = 0;
  std::uint64_t next_introduction_ms_ = 0;
  std::uint64_t unready_since_ms_ = 0;  // see NodeStatus
  /// Since when this leader refuses writes because others have no room; 0: it does not.
  std::uint64_t full_for_others_since_ms_ = 0;
  GenerationFence generation_;
  Replica replica_;
  const net::peer::LinksOptions links_options_;
  ClaimChecks claims_;
  Contacts contacts_;
  RefusalLines refusals_;
  ReachRecord reach_;
  std::uint64_t sent_snapshots_ = 0, installed_snapshots_ = 0, failed_scrubs_ = 0;
  LongWork long_work_;
  CpuWait cpu_wait_;
  std::uint64_t cpu_wait_us_ = 0;  // since this thread began
  std::uint64_t applied_ms_ = 0;   // when the apply thread last reported applied entries
  base::Revision compacted_;       // as it was then
  Intake intake_;
  HistoryPressure pressure_{shared_};
  std::optional<std::string> revoked_;  // the list that was last given to refuse_certificates()
  std::uint64_t revoked_since_ms_ = 0;  // when a list that differs from it was committed
  Observer observer_;
  EventRecord record_;
  std::unique_ptr<net::peer::Links> links_;
  net::Loop& loop_;
  const std::uint32_t tick_ms_;
  net::Ticker ticker_;
  const std::optional<FenceMark> fenced_at_start_;
  const std::uint64_t started_ms_ = base::boot_ms();
  base::Index last_;  // of the log, and since when
  std::uint64_t appended_ms_ = 0;
  std::uint64_t busy_until_ms_ = 0;
  std::uint64_t idle_until_ms_ = 0;  // the last tick that the loop means to sleep through; 0: none
};

LoopThread::LoopThread(LoopOptions options, Shared& shared, LoopPorts ports)
    : options_(std::move(options)),
      shared_(shared),
      ports_(std::move(ports)),
      doorbell_([this] { drain(); }),
      events_(SIZE_MAX, [this] { doorbell_.ring(); }),
      requests_(kRequestBytes, [this] { doorbell_.ring(); }),
      lease_requests_(kLeaseRequestBytes, [this] { doorbell_.ring(); }) {}
LoopThread::~LoopThread() = default;

void LoopThread::post(std::vector<LoopEvent> events) {
  events_.push(std::move(events));
}

bool LoopThread::try_request(std::vector<ClientRequest>&& requests, std::size_t size_bytes) {
  return requests_.try_push(std::move(requests), size_bytes);
}

bool LoopThread::try_lease_request(std::vector<ClientRequest>&& requests, std::size_t size_bytes) {
  return lease_requests_.try_push(std::move(requests), size_bytes);
}

void LoopThread::drain() {
  if (host_ == nullptr) return;
  // Results of the other threads come first, so that a lease that has ended is not renewed.
  // Renewals come next, so that they do not wait for reads and writes.
  host_->take(events_.drain(), lease_requests_.drain());
  if (auto requests = requests_.drain(); !requests.empty()) host_->take({}, std::move(requests));
}

void LoopThread::run() {
  net::Loop loop;
  loop.names().meet(&shared_.faults.process().names);
  Host host(loop, std::move(options_), shared_, ports_);
  const base::Status status = host.start();
  if (!status.is_ok()) return started_.set_value(status);
  peer_port_ = host.port();
  host_ = &host;
  const bool stopped = !doorbell_.attach(loop);
  started_.set_value(base::Status::ok());
  if (!stopped) loop.run();
  doorbell_.detach();
  host_ = nullptr;
  shared_.activities.loop.at_ms.store(0, std::memory_order_relaxed);
}

}  // namespace server
