// The pipeline of a real member, with what stands behind its ports (server/pipeline/ports.h). Door
// thread.
#pragma once

#include <functional>
#include <vector>

#include <kj/async.h>

#include "server/door/audit_log.h"
#include "server/door/forwarder.h"
#include "server/door/identities.h"
#include "server/door/outage_survey.h"
#include "server/door/published_status.h"
#include "server/pipeline/pipeline.h"
#include "server/status/request_traces.h"

namespace server {

class ApplyThread;

class PipelineHost final : private SchedulerPort,
                           private ReplicaPort,
                           private RecordPort,
                           private kj::TaskSet::ErrorHandler {
 public:
  /// As ReplicaPort::send().
  using Send = std::function<bool(std::vector<ClientRequest>&& requests, std::size_t size_bytes)>;
  struct Threads {
    Send send, send_leases;
    ApplyThread& apply;
    Background passwords, reader, ack_flag;
    std::function<void()> idleness_changed;
  };

  PipelineHost(net::Loop& loop, const PipelineOptions& options, Shared& shared, Threads threads,
               DoorCounters& counters);

  /// As Pipeline::tick().
  void tick(std::uint64_t now_ms);
  bool is_idle() const { return pipeline_.is_idle(); }

  Pipeline& pipeline() { return pipeline_; }
  Identities& identities() { return identities_; }
  const Forwarder& forwarder() const { return forwarder_; }
  const RequestTraces& traces() const { return traces_; }
  /// The managed calls of this member, and those that it has forwarded to each leader.
  std::vector<client::EndpointReport> report() const;

 private:
  void follow_overload(std::uint64_t now_ms);

  // SchedulerPort
  std::uint64_t now_us() const override;
  void flush_soon() override;
  void idleness_changed() override { threads_.idleness_changed(); }
  // ReplicaPort
  bool send(std::vector<ClientRequest>&& requests, std::size_t size_bytes) override {
    return threads_.send(std::move(requests), size_bytes);
  }
  bool send_leases(std::vector<ClientRequest>&& requests, std::size_t size_bytes) override {
    return threads_.send_leases(std::move(requests), size_bytes);
  }
  std::shared_ptr<void> count(std::size_t bytes) override;
  void read_failed(const base::Status& status) override;
  void store_ack_flag(bool raised, std::function<void(bool)> then) override;
  void ack_flag_is_overdue(std::uint64_t waited_ms) override;
  // RecordPort
  void audit(const Caller& caller, const std::vector<std::string>& changes,
             const base::Status& outcome) override;
  void login_failed(const Caller& caller, const std::string& user) override;
  void ended(const EndedRequest& request) override;

  void taskFailed(kj::Exception&& exception) override;

  Shared& shared_;
  DoorCounters& counters_;
  health::OverloadMeter overload_;
  const Threads threads_;
  OutageSurvey survey_;
  const PublishedStatus status_{shared_, &survey_};
  RequestTraces traces_;
  FailedLogins failed_logins_{shared_.lines};
  Forwarder forwarder_;
  Pipeline pipeline_;
  Identities identities_;
  kj::TaskSet tasks_;  // last, so that its tasks go before what they use
};

}  // namespace server
