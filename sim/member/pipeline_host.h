// Stands for the door thread of a process: a real server::Pipeline, with simulated ports. Runs on
// the thread of the simulation.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "server/pipeline/pipeline.h"
#include "sim/member/forwarder.h"
#include "sim/member/node.h"
#include "sim/world/network.h"

namespace sim {

/// Invariants:
/// - As in the server, the pipeline sees a status that may be 100 ms old, and its requests and
///   their answers take a while, in order.
/// - It is a violation if a call outlasts its deadline. The pipeline checks that it ends once.
/// - So it is if a session has another id than the pipeline has drawn for it.
/// - Authentication is off, and the apply thread finishes each read itself.
class PipelineHost final : public server::SchedulerPort,
                           public server::StatusPort,
                           private server::ReplicaPort,
                           private server::SecretsPort,
                           private server::RecordPort {
 public:
  using Done = std::function<void(server::Answer&&)>;

  /// `alive`: false once the process has ended.
  PipelineHost(Node& node, std::shared_ptr<bool> alive, const server::PipelineOptions& options,
               std::uint64_t seed);

  /// A client of the etcd port calls. Returns how it cancels the call.
  std::function<void()> call(const server::CallerPtr& caller, server::Call::Body body, Done done,
                             std::uint32_t timeout_ms = 0);
  /// A client calls that has its own session, follows the leader, and repeats its calls.
  void call_native(server::Call::Body body, const server::Seen& seen, Done done);
  /// The node `from` has forwarded a call.
  void serve(std::size_t from, server::Call::Body body, std::uint32_t timeout_ms,
             std::function<void(PipelineHost&, server::Answer&&)> done);

  /// Whether a change of the membership has begun here, and has no answer yet.
  bool carries_member_change() const;

  // The node calls these.
  void tick();
  void publish(server::ReplicaStatus status) { status_ = std::move(status); }
  void link_down(base::MemberId peer) { forwarder_.link_down(peer); }

  // For the Forwarder.
  server::Pipeline& pipeline() { return pipeline_; }
  std::size_t number() const { return number_of(node_.id()); }
  const std::shared_ptr<bool>& alive() const { return alive_; }
  const NodeSurroundings& surroundings() const { return node_.surroundings(); }
  Network& network() { return *surroundings().network; }
  Journal& journal() { return *surroundings().journal; }
  /// An event that runs `work` in this process: after a pause, and never after its end.
  EventQueue::Event event(std::function<void()> work) const;
  server::Answer failure(base::Code code) const;
  std::uint64_t now_us() const override { return node_.boot_us(); }
  base::MemberId leader() const override { return status_.core.leader; }

 private:
  void admit(const server::CallPtr& call, Done done);
  void begin(const server::CallPtr& call, Done done);
  /// `last`: when the message before it in the same mailbox arrives.
  void mail(Time& last, std::function<void()> work);

  base::Status check_certificate(const server::Caller&) const override { return {}; }
  void flush_soon() override;
  void idleness_changed() override {}
  server::Header header() const override;
  kv::Position position() const override { return status_.position; }
  std::shared_ptr<const kv::Rights> rights() const override { return rights_; }
  base::Index logged() const override {
    return std::min(status_.core.commit, status_.core.durable);
  }
  bool is_stalled() const override { return status_.core.stalled; }
  std::uint64_t stall_ms() const override { return status_.core.log_stall_ms; }
  // These three matter only to the clients of the etcd port.
  bool is_cut_off() const override { return false; }
  bool is_left_out() const override { return false; }
  bool others_may_serve() const override { return false; }
  health::WritePath write_path() const override { return node_.write_path(); }
  std::uint64_t apply_waits_us() const override { return node_.apply_waits_us(); }
  std::vector<schema::Member> members_of(const raft::Configuration& all) const override;
  bool send(std::vector<server::ClientRequest>&& requests, std::size_t) override;
  bool send_leases(std::vector<server::ClientRequest>&& requests, std::size_t bytes) override {
    return send(std::move(requests), bytes);
  }
  std::shared_ptr<void> count(std::size_t) override { return nullptr; }
  void read_failed(const base::Status&) override {}
  void store_ack_flag(bool raised, std::function<void(bool)> then) override;
  void ack_flag_is_overdue(std::uint64_t) override;
  void end_ack_flag_store(bool raised, std::function<void(bool)> then);
  base::Result<std::uint64_t> draw_number() override { return random_.next(); }
  std::string draw_token() override { return std::to_string(random_.next()); }
  std::string hash_token(const std::string& token) const override { return token; }
  base::Result<std::string> hash_password(const std::string& word) const override { return word; }
  base::Result<bool> is_password(const std::string& word, const std::string& hash) const override {
    return word == hash;
  }
  void audit(const server::Caller&, const std::vector<std::string>&, const base::Status&) override {
  }
  void login_failed(const server::Caller&, const std::string&) override {}
  void ended(const server::EndedRequest&) override {}

  Node& node_;
  const std::shared_ptr<bool> alive_;
  base::Random random_;
  const std::shared_ptr<const kv::Rights> rights_ = std::make_shared<kv::Rights>();
  server::ReplicaStatus status_ = node_.status();
  Time to_loop_ = 0, from_loop_ = 0, from_disk_ = 0;
  std::map<std::size_t, server::CallerPtr> followers_;  // by their numbers
  server::CallerPtr native_ = std::make_shared<server::Caller>();
  std::vector<server::CallPtr> open_;
  server::DoorCounters counters_;
  Forwarder forwarder_{*this};
  server::Pipeline pipeline_;
};

}  // namespace sim
