// A pipeline whose clock, replica and leader are moved by a test.
#pragma once

#include <gtest/gtest.h>

#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/pipeline/pipeline.h"
#include "storage/codec.h"

namespace server {

inline constexpr base::MemberId kSelf(1), kOther(2), kThird(3);

/// What has left the pipeline, and waits for its answer.
struct Attempt {
  std::uint64_t id = 0;
  base::MemberId to;  // kSelf: the own replica
  std::optional<kv::Write> write{};
  bool opens_session = false;
  bool closes_session = false;
  bool serializable = false;
};

class HandPorts : public SchedulerPort,
                  public StatusPort,
                  public ReplicaPort,
                  public LeaderPort,
                  public SecretsPort,
                  public RecordPort {
 public:
  /// Starts the process of the member, or a next one.
  void start() {
    options.self = kSelf;
    options.has_ack_flag = flag_on_disk;
    stores_.clear();
    attempts.clear();
    work.clear();
    const Background later = [this](auto job, auto then) {
      work.emplace_back([job, then] { job(), then(); });
    };
    pipeline.emplace(options, PipelinePorts{*this, *this, *this, *this, *this, *this, later, later},
                     counters);
  }
  /// Ends the turn of the event loop.
  void settle() {
    while (flushes_ || (!disk_hangs && !stores_.empty())) {
      for (; !disk_hangs && !stores_.empty(); stores_.pop_front()) stores_.front()();
      if (std::exchange(flushes_, false)) pipeline->flush();
    }
  }
  void pass(std::uint64_t ms) {
    for (std::uint64_t passed = 0; passed < ms; passed += 10) {
      now_us_ += 10'000;
      pipeline->tick(now_ms());
      settle();
    }
  }
  /// Runs what waits for a background thread.
  void run_work() {
    for (; !work.empty(); work.pop_front()) work.front()();
    settle();
  }
  /// The oldest attempt that the test has not taken yet.
  Attempt take() {
    EXPECT_FALSE(attempts.empty()) << "nothing was sent";
    if (attempts.empty()) throw std::logic_error("no attempt");
    const Attempt next = attempts.front();
    attempts.pop_front();
    return next;
  }
  /// Answers as the replica does. A forwarded answer has only what the wire carries.
  void answer(const Attempt& attempt, RequestOutcome outcome) {
    if (attempt.to == kSelf) {
      pipeline->answer({{attempt.id, std::move(outcome)}});
    } else {
      Answer carried;
      static_cast<client::Outcome&>(carried) = answer_of(std::move(outcome), *this);
      pipeline->forwarded(attempt.id, std::move(carried));
    }
    settle();
  }

  PipelineOptions options;
  base::MemberId leads = kOther;
  kv::Position state;
  base::Index log_has;
  bool flag_on_disk = false;
  bool disk_hangs = false, disk_is_full = false;
  std::uint64_t stalls_after_ms = 600;
  bool stalled = false;
  health::WritePath path;
  int overdue_flags = 0;
  std::shared_ptr<kv::Rights> users = std::make_shared<kv::Rights>();
  std::string revoked_serial = "none";
  bool mailbox_is_full = false;
  std::uint64_t waits_us = 0;
  std::deque<Attempt> attempts;
  std::deque<std::function<void()>> work;
  std::vector<std::string> audited_changes;
  bool cut_off = false, left_out = false, others_are_up = true;
  DoorCounters counters;
  std::optional<Pipeline> pipeline;

 private:
  std::uint64_t now_us() const override { return now_us_; }
  void flush_soon() override { flushes_ = true; }
  void idleness_changed() override {}

  base::MemberId leader() const override { return leads; }
  Header header() const override { return {}; }
  kv::Position position() const override { return state; }
  std::shared_ptr<const kv::Rights> rights() const override { return users; }
  base::Status check_certificate(const Caller& caller) const override {
    const bool is_revoked = caller.certificate.serial == revoked_serial;
    return is_revoked ? base::Status(base::Code::kUnauthenticated, "revoked") : base::Status::ok();
  }
  base::Index logged() const override { return log_has; }
  bool is_stalled() const override { return stalled; }
  std::uint64_t stall_ms() const override { return stalls_after_ms; }
  bool is_cut_off() const override { return cut_off; }
  bool is_left_out() const override { return left_out; }
  bool others_may_serve() const override { return others_are_up; }
  health::WritePath write_path() const override { return path; }
  std::uint64_t apply_waits_us() const override { return waits_us; }
  std::vector<schema::Member> members_of(const raft::Configuration&) const override { return {}; }

  bool send(std::vector<ClientRequest>&& requests, std::size_t) override {
    if (mailbox_is_full) return false;
    for (const ClientRequest& each : requests) {
      Attempt& attempt = attempts.emplace_back(each.id, kSelf);
      if (const auto* read = std::get_if<ReadRequest>(&each.body))
        attempt.serializable = read->serializable;
      if (const auto* write = std::get_if<WriteRequest>(&each.body))
        describe(storage::decode_command(write->payload).value(), attempt);
    }
    return true;
  }
  bool send_leases(std::vector<ClientRequest>&& requests, std::size_t bytes) override {
    return send(std::move(requests), bytes);
  }
  std::shared_ptr<void> count(std::size_t) override { return nullptr; }
  void store_ack_flag(bool raised, std::function<void(bool)> then) override {
    stores_.emplace_back([this, raised, then] {
      if (!disk_is_full) flag_on_disk = raised;
      then(!disk_is_full);
    });
  }
  void ack_flag_is_overdue(std::uint64_t) override { ++overdue_flags; }
  void read_failed(const base::Status& status) override { ADD_FAILURE() << status.to_string(); }

  void send(const CallPtr& call, base::MemberId to) override {
    describe(call->body, attempts.emplace_back(call->attempt, to));
  }
  void flush() override {}
  void tick(std::uint64_t) override {}
  bool has_failed() const override { return false; }
  std::uint64_t round_trip_ms() const override { return 0; }

  base::Result<std::uint64_t> draw_number() override { return ++drawn_; }
  std::string draw_token() override { return "token" + std::to_string(++drawn_); }
  std::string hash_token(const std::string& token) const override { return "#" + token; }
  base::Result<std::string> hash_password(const std::string& password) const override {
    return "#" + password;
  }
  base::Result<bool> is_password(const std::string& word, const std::string& hash) const override {
    return hash == "#" + word;
  }

  void audit(const Caller&, const std::vector<std::string>& changes, const base::Status&) override {
    audited_changes.insert(audited_changes.end(), changes.begin(), changes.end());
  }
  void login_failed(const Caller&, const std::string&) override {}
  void ended(const EndedRequest&) override {}

  template <class Body>
  static void describe(const Body& body, Attempt& attempt) {
    if (const auto* write = std::get_if<kv::Write>(&body)) attempt.write = *write;
    attempt.opens_session = std::holds_alternative<kv::OpenSession>(body);
    attempt.closes_session = std::holds_alternative<kv::CloseSession>(body);
  }

  std::uint64_t now_us_ = 1'000'000;
  bool flushes_ = false;
  std::deque<std::function<void()>> stores_;
  std::uint64_t drawn_ = 0;
};

}  // namespace server
