// The answer to a call, whether this member has made it or the leader. Door thread.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/outcome.h"
#include "server/pipeline/ports.h"

namespace server {

/// `session` is the one that was opened.
struct Answer : client::Outcome {
  bool is_reply = false;  // the status is that of an entry that was applied
  base::MemberId leader;  // whom to ask instead; zero: unknown
  base::Index index;      // of its entry; zero: it has none here
  std::vector<LeaseTime> leases;
  std::shared_ptr<void> counted;  // as RequestOutcome::counted
  /// What a long read has seen. More of it can be read (Reader::read).
  std::shared_ptr<kv::StateSnapshot> state;
};

Answer answer_of(RequestOutcome&& outcome, const StatusPort& member);
/// An answer that is given without asking the loop.
Answer answer_of(base::Status status, const StatusPort& member);

}  // namespace server
