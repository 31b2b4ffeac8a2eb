// The links of a member to the others: whom it dials, what it tells people about them, and which
// certificates it refuses. What arrives on them goes to the MemberLoop. Loop thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "net/peer/links.h"
#include "server/loop/readings.h"
#include "server/status/shared.h"
#include "server/threads/contacts.h"
#include "server/threads/reach_record.h"
#include "server/threads/refusal_lines.h"

namespace server {

class MemberLinks final : public Transport {
 public:
  /// `shared` outlives this object.
  MemberLinks(net::peer::LinksOptions options, Shared& shared);

  /// Listens, and dials the members of `configuration`. All that follows requires its success.
  base::Status start(net::Loop& loop, net::peer::Links::Callbacks callbacks,
                     const raft::Configuration& configuration);
  std::uint16_t port() const { return links_->port(); }
  const net::peer::LinksOptions& options() const { return options_; }

  void send(raft::Message message) override { links_->send(std::move(message)); }
  std::vector<raft::BulkLane> take_lanes() override { return links_->take_lanes(); }
  void members_changed(const raft::Configuration& configuration) override;
  void send_rows(base::MemberId to, const std::string& rows) { links_->send_rows(to, rows); }

  /// The link to `peer` is up. A member is told where this one can be reached.
  void greet(base::MemberId peer);
  void introduced(net::peer::PeerAddress peer);
  /// Call it with each health report.
  void check(std::uint64_t now_ms);
  /// Call it with each status.
  void follow(const raft::CoreStatus& core, std::uint64_t now_ms);

  const Contacts& contacts() const { return contacts_; }
  bool has_data(base::MemberId peer) const { return bool{links_->reach(peer).cluster}; }
  /// Such as "n3 at host:7401".
  std::string describe(const net::peer::PeerAddress& peer) const;
  std::vector<CallingStore> calling_stores() const;
  /// The members that refuse the certificate of this one.
  std::vector<base::MemberId> refusing() const;
  /// These fill in the fields about links and certificates.
  void add_to(OwnReading& own) const;
  void add_to(NodeStatus& status) const;

 private:
  void connect(std::uint64_t now_ms) { links_->set_peers(contacts_.all(now_ms)); }
  void follow_revocations(const raft::CoreStatus& core, std::uint64_t now_ms);

  Shared& shared_;
  const net::peer::LinksOptions options_;
  Contacts contacts_;
  RefusalLines refusals_;
  ReachRecord reach_;
  std::uint64_t next_introduction_ms_ = 0;
  std::optional<std::string> revoked_;  // the list that was last given to refuse_certificates()
  std::uint64_t revoked_since_ms_ = 0;  // when a list that differs from it was committed
  std::unique_ptr<net::peer::Links> links_;
};

}  // namespace server
