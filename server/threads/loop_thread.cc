// The loop thread at work. A tick, a message, a client's request or another thread's result each
// becomes a turn of the MemberLoop, which decides. This file only carries.
#include "server/threads/loop_thread.h"

#include <kj/exception.h>

#include <algorithm>
#include <exception>
#include <optional>
#include <utility>

#include "base/clock.h"
#include "base/wire_names.h"
#include "net/names.h"
#include "net/ticker.h"
#include "server/status/event_record.h"
#include "server/threads/claim_checks.h"
#include "server/threads/loop_figures.h"
#include "server/threads/member_links.h"
#include "server/threads/storage_ports.h"
#include "server/threads/system_readings.h"

namespace server {

/// The MemberLoop with its links, its timer and its ports.
class LoopThread::Host : private ClientPort, private TraceSink, private MemberPort {
 public:
  Host(net::Loop& loop, LoopOptions options, Shared& shared, const LoopPorts& ports)
      : shared_(shared),
        ports_(ports),
        clock_(&shared.faults.process()),
        storage_(shared, ports.log, ports.disk, ports.apply),
        links_(std::move(options.links), shared),
        claims_(loop, links_.options()),
        readings_(shared, links_),
        member_(std::move(options.member), {.replica = {.log = &storage_,
                                                        .apply = &ports.apply,
                                                        .snapshots = &storage_,
                                                        .transport = &links_,
                                                        .clients = this,
                                                        .trace = this},
                                            .readings = &readings_,
                                            .member = this}),
        figures_(shared, ports.disk, ports.apply),
        record_(shared.lines, shared.journal),
        ticker_(loop, [this] { turn([] {}); }),
        fenced_at_start_(std::move(options.fenced)) {}

  base::Status start(net::Loop& loop) {
    const Replica& replica = member_.replica();
    const base::Status status = links_.start(
        loop,
        {.message = [this](raft::Message message) { take(std::move(message)); },
         .rows =
             [this](base::MemberId from, std::string rows) {
               take(RowsEvent{from, std::move(rows)});
             },
         .link_up = [this](base::MemberId peer) { link_up(peer); },
         .link_down = [this](base::MemberId peer) { take(raft::LinkDown{peer}); },
         .introduced =
             [this](net::peer::PeerAddress peer) {
               turn([&] { links_.introduced(std::move(peer)); });
             },
         .bulk_up = [this](base::MemberId peer) { take(LinkUpEvent{peer}); },
         .forwarding = ports_.forwarding,
         .is_quarantined = [&replica] { return replica.summary().quarantined; },
         .cluster = [&replica] { return replica.expected_cluster(); },
         .generation = [this] { return member_.generation().own(); },
         .superseded = [this](const net::peer::PeerAddress& by,
                              std::uint64_t generation) { superseded(by, generation); }},
        replica.status().core.configuration);
    if (!status.is_ok()) return status;
    turn([this] {
      if (const auto& mark = fenced_at_start_)
        member_.take(SupersededEvent{mark->generation, mark->by});
    });
    return status;
  }
  std::uint16_t port() const { return links_.port(); }

  void take_mail(std::vector<std::vector<LoopEvent>> events,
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
  template <class Events>
  void turn(const Events& events) {
    try {
      run_turn(events);
    } catch (const kj::Exception& exception) {
      CHECK(false, exception.getDescription().cStr());
    } catch (const std::exception& exception) {
      CHECK(false, exception.what());
    }
  }

  template <class Events>
  void run_turn(const Events& events) {
    shared_.faults.process().stall_loop.hold();
    const std::uint64_t now_us = base::boot_us(), now_ms = now_us / 1000;
    // A stuck member stays so until it has published what it is now. It may have led before.
    auto& turned_ms = shared_.activities.loop.at_ms;
    const std::uint64_t before_ms = turned_ms.load(std::memory_order_relaxed);
    const bool was_stuck = before_ms != 0 && now_ms >= before_ms + shared_.limits.stuck_ms;
    if (!was_stuck) turned_ms.store(now_ms, std::memory_order_relaxed);
    const std::uint32_t sleep_ms =
        member_.turn({now_us, clock_.read(base::wall_ms(), now_ms), shared_.space.read()}, events);
    figures_.note_turn(member_.replica(), links_.contacts(), now_us);
    if (was_stuck) turned_ms.store(now_ms, std::memory_order_release);
    if (std::exchange(has_news_, false)) ports_.answer({});  // an idle door looks at the status
    if (!answers_.empty()) ports_.answer(std::exchange(answers_, {}));
    member_.sleeps(ticker_.wake_after(sleep_ms));
  }

  template <class Event>
  void take(Event event) {
    turn([&] { member_.take(std::move(event)); });
  }

  void link_up(base::MemberId peer) {
    turn([&] {
      links_.greet(peer);
      member_.take(LinkUpEvent{peer, links_.has_data(peer)});
    });
  }

  /// A guest is not believed: it has chosen the address at which it is dialled.
  void superseded(const net::peer::PeerAddress& by, std::uint64_t generation) {
    if (member_.replica().is_fenced() || std::ranges::count(links_.contacts().members(), by) == 0)
      return;
    ports_.disk.store_fence(shared_.member_directory, {generation, links_.describe(by)});
    take(SupersededEvent{generation, links_.describe(by)});
  }

  void handle(LoopEvent event) {
    if (const auto* failed = std::get_if<LogFailed>(std::get_if<Completion>(&event))) {
      shared_.lines.write(LogLevel::kError, "a write of the log has failed",
                          {{"reason", failed->status.to_string()}});
    }
    if (const auto* scrubbed = std::get_if<ScrubbedEvent>(&event)) figures_.note(*scrubbed);
    std::visit([this](auto& each) { member_.take(std::move(each)); }, event);
  }

  void handle(ClientRequest request) {
    const auto* change = std::get_if<MemberChange>(&request.body);
    if (change == nullptr || change->kind != MemberChange::Kind::kClaim ||
        member_.replica().summary().role != raft::Role::kLeader)
      return member_.take(std::move(request));
    claims_.check(*change, [this, request](const base::Status& status) {
      turn([&] { status.is_ok() ? member_.take(request) : member_.refuse(request.id, status); });
    });
  }

  // ClientPort
  void finish(std::uint64_t request, RequestOutcome outcome) override {
    answers_.push_back({request, std::move(outcome)});
  }

  // TraceSink
  void trace(const raft::TraceEvent& event) override {
    figures_.note(event);
    record_.trace(event, names_, member_.now_ms());
  }

  // MemberPort
  void begin_round() override {
    links_.check(member_.now_ms());
    figures_.note_round(member_.replica(), member_.now_ms());
  }
  void publish(LoopStatus own, bool is_news) override {
    has_news_ = is_news;
    links_.follow(own.replica.core, member_.now_ms());
    NodeStatus status;
    static_cast<LoopStatus&>(status) = std::move(own);
    links_.add_to(status);
    figures_.add_to(status, member_.now_ms());
    shared_.board.publish(std::move(status));
  }
  void send_rows(base::MemberId to, const std::string& rows) override {
    links_.send_rows(to, rows);
  }
  std::string name_of(base::MemberId id) const override { return links_.contacts().name_of(id); }
  void condition_changed(const health::Condition& condition, bool stands) override {
    record_.condition_changed(condition, stands, names_);
  }
  void discard_state(const std::string& reason) override {
    shared_.lines.write(LogLevel::kError, "the own state is not trusted any more",
                        {{"reason", reason}});
    const bool upgrading = shared_.log.cluster_version() < shared_.config.max_cluster_version;
    ports_.disk.discard_state(shared_.member_directory, reason, upgrading);
  }
  void fenced(const std::string& reason) override {
    shared_.lines.write(LogLevel::kError, "fenced by a newer generation", {{"reason", reason}});
  }
  void refused(const raft::Message& message, GenerationFence& fence) override {
    std::uint64_t left_out = 0;
    const bool may = record_.may_complain(message.from, EventRecord::OtherGeneration(),
                                          member_.now_ms(), &left_out);
    if (!may || !fence.refused_first(message)) return;
    shared_.lines.write(
        LogLevel::kWarn, "member of another generation refused",
        {{"peer", base::to_hex(message.from.value)}, {"reason", fence.reason(message)}});
  }
  void sample_history() override {
    ports_.apply.freeze([&disk = ports_.disk](kv::StateSnapshot frozen) {
      disk.sample_history(std::move(frozen));
    });
  }
  void note_history(std::uint64_t old_bytes, bool awaits_space) override {
    shared_.space.note_history(old_bytes, awaits_space);
  }
  void compacted_for_room(const std::string& reason, base::Term term) override {
    shared_.lines.write(LogLevel::kWarn, "history compacted for room", {{"reason", reason}});
    shared_.journal.add({base::wall_ms(), base::event::kHistoryCompacted, term.value, "", reason});
  }

  Shared& shared_;
  const LoopPorts& ports_;
  FaultyClock clock_;                  // the wall clock for timestamps, with injected faults
  std::vector<ClientAnswer> answers_;  // the answers of this turn
  bool has_news_ = false;              // the status of this turn has some
  StoragePorts storage_;
  MemberLinks links_;
  ClaimChecks claims_;
  SystemReadings readings_;
  MemberLoop member_;
  LoopFigures figures_;
  EventRecord record_;
  const health::NameOf names_ = [this](base::MemberId id) { return name_of(id); };
  net::Ticker ticker_;
  const std::optional<FenceMark> fenced_at_start_;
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
  host_->take_mail(events_.drain(), lease_requests_.drain());
  if (auto requests = requests_.drain(); !requests.empty())
    host_->take_mail({}, std::move(requests));
}

void LoopThread::run() {
  net::Loop loop;
  loop.names().meet(&shared_.faults.process().names);
  Host host(loop, std::move(options_), shared_, ports_);
  const base::Status status = host.start(loop);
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
