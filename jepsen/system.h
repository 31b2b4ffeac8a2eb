// The system under test, and its nemesis (systems/). Main thread.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "jepsen/actors.h"
#include "jepsen/api.h"
#include "jepsen/harness.h"
#include "jepsen/nemesis.h"

namespace jepsen {

/// The functions run the loop. What goes wrong after start() is told to the Harness.
class System {
 public:
  virtual ~System() = default;
  virtual base::Status start() = 0;

  virtual Api& api() = 0;
  /// The first revision that can have a change of this run.
  virtual std::uint64_t first_revision() const { return 1; }
  /// The newest one of the store. Nothing if no member tells it.
  virtual std::optional<std::uint64_t> revision() = 0;
  /// What a command needs to reach the members, as NAME=VALUE.
  virtual std::vector<std::string> variables() const = 0;
  virtual std::vector<std::unique_ptr<Actor>> actors() { return {}; }

  /// Waits until all members serve. Returns false if no more faults can follow.
  virtual bool await_members() = 0;
  /// Begins and ends a fault. `number` counts from 1. See carry_out() for the rest.
  virtual void strike(const Strike& strike, std::uint64_t number, std::optional<std::size_t> spared,
                      const Meanwhile& meanwhile) = 0;
  /// Waits until all members serve again, after the last fault.
  virtual void recover() = 0;
  /// After the last call. Returns a revision that each watch must reach.
  virtual std::optional<std::uint64_t> settle() = 0;
  virtual void close() = 0;
};

/// Members that the run starts. With --secure their certificates must exist.
std::unique_ptr<System> make_lab_system(Harness& harness, std::vector<lab::Node> nodes,
                                        const std::string& token);
/// Any store with etcd's API, at --endpoints.
std::unique_ptr<System> make_external_system(Harness& harness);

/// The holders or keepers that the workload has at etcd's API.
std::vector<std::unique_ptr<Actor>> etcd_actors(Harness& harness, const EtcdMembers& members);

inline constexpr char kCertificates[] = "/certs";  // in the folder of the run

}  // namespace jepsen
