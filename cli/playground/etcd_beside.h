// An etcd cluster beside that of a playground, to compare the two: as many members, on the same
// machine, with etcd's usual settings. What is done to a member of the playground is done to one of
// etcd, too. Main thread; runs the loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "lab/process.h"
#include "lab/troubles.h"
#include "net/loop.h"

namespace client::ctl::playground {

/// Finds a program as a shell does. Errors: kInvalidArgument.
base::Result<std::string> find_program(const std::string& name);

/// Whether the kernel lets this user hang the disk of an etcd member, which `strace` does. Errors:
/// kInvalidArgument, which names the setting.
base::Status may_hang_disks();
/// The same, from what two files say. `scope`: /proc/sys/kernel/yama/ptrace_scope, which not every
/// kernel has; `process`: /proc/self/status. Pure.
base::Status may_hang_disks(const std::string& scope, const std::string& process);

class EtcdBeside {
 public:
  /// Starts `members` processes of the program `etcd`, which keep their files in `folder`. Errors:
  /// kUnavailable if there are no free ports; kIo.
  static base::Result<std::unique_ptr<EtcdBeside>> start(net::Loop& loop, const std::string& etcd,
                                                         const std::string& folder,
                                                         std::size_t members);
  /// Ends all of them.
  ~EtcdBeside();
  EtcdBeside(const EtcdBeside&) = delete;
  EtcdBeside& operator=(const EtcdBeside&) = delete;

  /// Where clients reach each member, on 127.0.0.1.
  const std::vector<std::uint16_t>& ports() const { return client_ports_; }
  /// The index of the member that leads; nothing if nobody does.
  std::optional<std::size_t> leader();
  /// Brings the faults of etcd into line with those that stand in the playground. `leader`: who led
  /// there before the newest of them. The leader of etcd gets what that member got. Only faults
  /// that both can have are repeated: a disk that hangs, and a process that is killed or stands
  /// still.
  void follow(const std::vector<lab::Standing>& standing, std::optional<std::size_t> leader);

 private:
  struct Member {
    lab::ProcessId process;
    lab::ProcessId tracer;  // holds up its disk; empty: its disk works
    bool is_paused = false;
  };

  EtcdBeside(net::Loop& loop, std::string etcd, std::string folder, std::size_t members)
      : loop_(loop), etcd_(std::move(etcd)), folder_(std::move(folder)), members_(members) {}
  base::Status run(std::size_t i);
  void harm(std::size_t i, const lab::Act& act);
  void heal(std::size_t i);
  static void end(lab::ProcessId& process);

  net::Loop& loop_;
  const std::string etcd_, folder_;
  std::vector<Member> members_;
  std::vector<std::uint16_t> client_ports_, peer_ports_;
  std::map<std::size_t, std::size_t> harmed_;  // members of etcd, by those of the playground
};

}  // namespace client::ctl::playground
