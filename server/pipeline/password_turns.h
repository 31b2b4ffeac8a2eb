// PasswordTurns: whose password is checked next. One check takes a processor about 50 ms. So a
// flood of logins makes a long queue, and in a single queue everybody else would wait behind the
// flood. Here everybody has a queue, and they take turns. Pure. Door thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

namespace server {

/// "Everybody" is a machine together with the name that it logs in as. In the queue of one of them,
/// a connection that asks for the first time comes before those that have asked before. So a person
/// gets through even if a program on the same machine tries passwords for the same name.
class PasswordTurns {
 public:
  static constexpr std::size_t kMostInQueue = 64;  // about three seconds of work
  static constexpr std::size_t kMostAtOnce = 2;    // the second one is being prepared meanwhile

  /// `who`: whose queue. `earlier`: how often the same connection has asked before. Returns the
  /// request that must be refused because the queue is full: the one whose connection has asked
  /// most often.
  std::optional<std::uint64_t> add(const std::string& who, std::uint64_t earlier,
                                   std::uint64_t request);
  /// The request whose turn it is, if there is one now. Call ended() once it is done.
  std::optional<std::uint64_t> take();
  void ended();

 private:
  using Queue = std::multimap<std::uint64_t, std::uint64_t>;  // requests by `earlier`

  std::map<std::string, Queue> queues_;  // none of them is empty
  std::string last_;                     // whose turn came last
  std::size_t under_way_ = 0;
};

}  // namespace server
