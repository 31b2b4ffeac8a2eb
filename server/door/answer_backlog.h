// The answers that a leader has yet to send on one connection of a follower. Many identities share
// that connection. So when it holds too much, the calls of those that take most fail, and the
// connection stays. Pure. Door thread.
#pragma once

#include <cstddef>
#include <cstdint>

namespace server {

class AnswerBacklog {
 public:
  /// Above this, only modest identities get large answers, and above three times as much nobody.
  static constexpr std::size_t kFullBytes = 64 << 20;
  /// The same while the door is short of memory.
  static constexpr std::size_t kSqueezedBytes = 8 << 20;
  static constexpr std::size_t kModestBytes = 4 << 20;
  /// So small an answer is always sent.
  static constexpr std::size_t kSmallBytes = 4 << 10;
  /// What the socket must be able to hold, with the small answers to all calls under way.
  static constexpr std::size_t kMostBytes = kFullBytes * 4;

  /// The large answers of one identity, since the socket last had none of them.
  struct Share {
    std::size_t bytes = 0;
    std::uint64_t end = 0;  // of the last one, among all bytes of the connection
  };

  /// Whether an answer may be sent. `sent`: Socket::sent_bytes().
  bool admits(Share& share, std::size_t bytes, std::uint64_t sent);
  /// Lowers the bound until the backlog is gone.
  void squeeze() { full_bytes_ = kSqueezedBytes; }

 private:
  std::uint64_t end_ = 0;
  std::size_t full_bytes_ = kFullBytes;
};

}  // namespace server
