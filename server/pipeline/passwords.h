// Logins, and passwords that are to be stored. Their hashes are slow on purpose, so a thread of its
// own computes them, and those who wait take turns (password_turns.h). Door thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/pipeline/call.h"
#include "server/pipeline/password_turns.h"
#include "server/pipeline/ports.h"

namespace server {

class Passwords {
 public:
  /// Calls its argument later: once this member's rights are as new as the call, or with why they
  /// are not.
  using Fresh = std::function<void(std::function<void(const base::Status&)> then)>;
  struct Worked {
    base::Status status;
    std::string hash{};          // of a HashRequest
    base::Index password_set{};  // of a user who has logged in
  };
  using Done = std::function<void(const CallPtr& call, Worked worked)>;

  Passwords(const PipelinePorts& ports, Fresh fresh, Done done);

  /// Hashes or checks the password of the call, unless the call ends before its turn.
  void add(const CallPtr& call);
  /// The token that this password has got before, if it is still valid. So whoever logs in again
  /// and again needs no turn and no entry in the log.
  std::optional<std::string> known_token(const LogInRequest& login);
  /// Returns the logins that wait with the same name and password. They need no hash any more.
  std::vector<CallPtr> remember(const LogInRequest& login, std::string token);

 private:
  /// What is remembered of a password that was right.
  struct Proof {
    std::string hash, token;
    std::uint64_t until_ms = 0;
    int misses = 0;  // other passwords that were tried since
  };

  /// What the slow hash has said of a login. On a busy machine, logins time out while they wait for
  /// each other. If each retry needed a hash of its own, none would ever get an answer.
  struct Verdict {
    std::string question;  // a quick hash of the login, and the stored hash it was checked against
    bool fits = false;
    std::uint64_t until_ms = 0;
  };

  std::string quick_hash(const LogInRequest& login) const;
  void begin_next();
  void hash(std::uint64_t id, const std::string& password);
  void check(std::uint64_t id, const LogInRequest& login);
  void judge(std::uint64_t id, bool fits, base::Index password_set);
  void end(std::uint64_t id, Worked worked);

  const PipelinePorts& ports_;
  const std::string salt_;  // of quick_hash()
  const Fresh fresh_;
  const Done done_;
  PasswordTurns turns_;
  std::map<std::uint64_t, CallPtr> calls_;  // by the numbers that turns_ has
  std::uint64_t last_id_ = 0;
  std::map<std::string, Proof> proofs_;  // by user
  std::deque<Verdict> verdicts_;         // the oldest first
};

}  // namespace server
