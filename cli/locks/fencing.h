// Before a machine uses a resource, this turns off the machine that used it last, unless that one
// has given the resource back. It is for resources that cannot check the token of a lock, such as a
// disk that takes writes from everybody. Pacemaker calls this STONITH. The lock decides who is
// next, and stands for the resource. Loop thread; all functions run the loop.
//
// The key LOCK/fence says who used the resource last (fence_record.h):
//
//   stopped, off --> uses      use() of the machine that has the lock
//   uses --> stopped           give_back()
//   uses, failed --> intent    the lock was lost, and use() of the next machine begins
//   intent --> intent          that machine has lost the lock, too, and the next one takes over
//   intent --> off, failed     what the device says in the end
//   any --> stopped            arrive(): the machine has come back by itself
//
// Invariants:
// - An intent is committed before its command runs. The transaction holds only while its writer has
//   the lock. So the machine that is to be turned off has lost it, and a minority turns off nobody.
// - Each life of a machine that uses the resource has another incarnation: the next revision when
//   it arrived. The device is told before anybody else. So it can refuse every intent that names an
//   earlier one, however late it comes.
// - Between intents against two lives, at least FencingOptions::pause_ms pass. A key with a lease,
//   LOCK/fence/pause, exists until then. So two machines cannot turn each other off in turns.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "cli/command/blocking_client.h"
#include "cli/locks/fence_device.h"
#include "cli/locks/fence_record.h"

namespace client::ctl {

struct FencingOptions {
  std::string machine;  // the name by which the device knows this machine, and no other one
  std::string device;   // the command that turns machines off; see fence_device.h
  std::uint32_t device_timeout_ms = 30'000;  // for one call of it
  std::uint64_t pause_ms = 600'000;
};

/// What goes wrong is printed, like every other step.
class Fencing {
 public:
  /// False once the lock is lost, or somebody wants this process to end.
  using GoesOn = std::function<bool()>;

  /// The client must outlive this object. `lock`: the name of the lock.
  Fencing(BlockingClient& client, const Global& global, std::string lock, FencingOptions options,
          GoesOn goes_on);
  ~Fencing();
  Fencing(const Fencing&) = delete;
  Fencing& operator=(const Fencing&) = delete;

  /// Begins a new life of this machine, and says that the one before is over. Comes before the lock
  /// is asked for. Returns false if something of the earlier life still runs here, or if the
  /// cluster or the device does not answer.
  bool arrive();
  /// Returns true once no other machine uses the resource, and this one is written down as its
  /// user. Requires: the lock is held with `token`.
  bool use(base::Revision token);
  /// Says that this machine does not use the resource any more, unless something that the program
  /// has started still runs. Requires: the lock is still held, and the program has ended.
  void give_back();

 private:
  /// The two keys, read at one revision.
  struct Look {
    std::optional<FenceRecord> last;
    bool pauses = false;
    base::Revision revision;
    base::ClusterId cluster;
  };
  std::optional<Look> look();
  std::optional<base::Revision> write(const FenceRecord& before, FenceState state,
                                      bool begins_pause = false);
  bool occupy();
  bool follow_programs();
  bool programs_end();
  bool spares_the_quorum(const std::string& machine);
  bool turn_off(const FenceRecord& target);
  bool is_off(const FenceTarget& target);

  std::string record_key() const { return lock_ + "/fence"; }
  std::string pause_key() const { return lock_ + "/fence/pause"; }

  BlockingClient& client_;
  const Global& global_;
  const std::string lock_;
  const FencingOptions options_;
  const GoesOn goes_on_;
  FenceDevice device_;
  base::ClusterId cluster_;        // set by arrive()
  base::Revision token_;           // zero until use() is called
  std::uint64_t incarnation_ = 0;  // of this machine; set by arrive()
  int occupied_fd_ = -1;
  /// A pipe. Its second end is open in this process and in all programs that it has started.
  int follows_fd_ = -1, followed_fd_ = -1;
};

}  // namespace client::ctl
