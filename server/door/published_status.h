// What clients and the pipeline are told of this member without asking the loop thread. Any thread.
#pragma once

#include <memory>
#include <vector>

#include "server/door/standing.h"
#include "server/pipeline/answer.h"
#include "server/pipeline/caller.h"
#include "server/status/answer_basics.h"
#include "server/status/shared.h"

namespace server {

class OutageSurvey;

/// With the addresses of the flags where the configuration has none.
std::vector<schema::Member> members_of(const raft::Configuration& configuration,
                                       const Shared& shared);

class PublishedStatus final : public StatusPort {
 public:
  /// `survey` may be null.
  explicit PublishedStatus(const Shared& shared, const OutageSurvey* survey = nullptr)
      : shared_(shared), survey_(survey) {}

  base::MemberId leader() const override { return shared_.board.read()->replica.core.leader; }
  Header header() const override { return header_of(shared_); }
  kv::Position position() const override { return shared_.board.read()->replica.position; }
  std::shared_ptr<const kv::Rights> rights() const override { return shared_.rights.read(); }
  base::Status check_certificate(const Caller& caller) const override;
  base::Index logged() const override;
  bool is_stalled() const override;
  std::uint64_t stall_ms() const override {
    return shared_.board.read()->replica.core.log_stall_ms;
  }
  bool is_cut_off() const override;
  bool is_left_out() const override { return server::is_left_out(*shared_.board.read()); }
  bool others_may_serve() const override;
  health::WritePath write_path() const override {
    return shared_.board.read()->observer.write_path;
  }
  std::uint64_t apply_waits_us() const override { return shared_.apply_backlog.waits_us(); }
  std::vector<schema::Member> members_of(const raft::Configuration& all) const override {
    return server::members_of(all, shared_);
  }

 private:
  const Shared& shared_;
  const OutageSurvey* const survey_;
};

inline Answer answer_of(base::Status status, const Shared& shared) {
  return answer_of(std::move(status), PublishedStatus(shared));
}

}  // namespace server
