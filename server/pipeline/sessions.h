// The sessions of managed calls: one for each user. A write keeps its session and sequence over all
// its attempts, here and at other members, so it is applied once. Door thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "client/sequences.h"
#include "server/pipeline/call.h"

namespace server {

class Sessions {
 public:
  /// A session that was not used for so long is closed.
  static constexpr std::uint64_t kIdleMs = 60'000;

  struct Callbacks {
    /// Begins a managed call of the pipeline's own.
    std::function<void(Call::Body, CallerPtr, std::function<void(Answer&&)> done)> call;
    /// The write has its number, and may be sent. Or no session could be opened for it.
    std::function<void(const CallPtr&, const base::Status&)> numbered;
  };

  /// `window`: kv::Limits::session_window.
  Sessions(std::uint64_t window, const SchedulerPort& scheduler, Callbacks callbacks)
      : window_(window), scheduler_(scheduler), callbacks_(std::move(callbacks)) {}

  /// Gives a write its session and sequence, unless it has them. Returns false if it has to wait
  /// for Callbacks::numbered.
  bool number(const CallPtr& call);
  /// Takes the number back: the write will not be sent with it again. `is_lost`: the session is of
  /// no use any more.
  void release(Call& call, bool is_lost = false);
  /// Lets writes go on for which release() has made room.
  void wake();
  void tick(std::uint64_t now_ms);

 private:
  struct Session {
    base::SessionId id;              // zero: not open
    client::Sequences sequences{1};  // made anew when it opens
    bool opens = false;
    std::deque<CallPtr> waiting;
    CallerPtr user;  // who has used it last
    std::uint64_t used_ms = 0;
  };
  /// The user, and the entry that set its password. So a caller with an old password cannot keep
  /// others from opening a session.
  using Key = std::pair<std::string, base::Index>;

  static Key key_of(const Call& call);
  static bool take_number(Session& session, Call& call);
  void opened(Session& session, const Caller& opener, const Answer& answer);

  const std::uint64_t window_;
  const SchedulerPort& scheduler_;
  const Callbacks callbacks_;
  std::map<Key, Session> sessions_;
  bool any_waits_ = false;
  std::uint64_t next_look_ms_ = 0;
};

}  // namespace server
