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

  /// Null if only the user's programs can call the store.
  virtual Api* api() { return nullptr; }
  /// The first revision that can have a change of this run.
  virtual std::uint64_t first_revision() const { return 1; }
  /// The newest one of the store. Nothing if no member tells it.
  virtual std::optional<std::uint64_t> revision() { return std::nullopt; }
  /// What a command needs to reach the members, as NAME=VALUE.
  virtual std::vector<std::string> variables() const = 0;
  /// What a client is told of its own node, likewise.
  virtual std::vector<std::string> variables_of(std::size_t /*node*/) const { return {}; }
  /// Of the nodes that the run has started with --node, in their order.
  virtual std::vector<std::string> addresses() const { return {}; }
  virtual std::vector<std::unique_ptr<Actor>> actors() { return {}; }

  /// Waits until all members serve. Returns false if no more faults can follow.
  virtual bool await_members() = 0;
  /// Begins and ends a fault. `number` counts from 1. See carry_out() for the rest.
  virtual void strike(const Strike& strike, std::uint64_t number, std::optional<std::size_t> spared,
                      const Meanwhile& meanwhile) = 0;
  /// Waits until all members serve again, after the last fault.
  virtual void recover() = 0;
  /// After the last call. Returns a revision that each watch must reach.
  virtual std::optional<std::uint64_t> settle() { return std::nullopt; }
  virtual void close() = 0;
};

/// Members that the run starts. With --secure their certificates must exist.
std::unique_ptr<System> make_lab_system(Harness& harness, std::vector<lab::Node> nodes,
                                        const std::string& token);
/// Any store with etcd's API, at --endpoints.
std::unique_ptr<System> make_external_system(Harness& harness);
/// Nodes that the run starts with the command of --node.
std::unique_ptr<System> make_node_system(Harness& harness);
/// Errors: kInvalidArgument if one of the acts cannot be done to so many such nodes here.
base::Status check_node_acts(const std::vector<const lab::Act*>& acts, std::size_t nodes);
/// A store that the user has started, and that has no API of ours.
std::unique_ptr<System> make_unseen_system(Harness& harness);

/// The holders or keepers that the workload has at etcd's API.
std::vector<std::unique_ptr<Actor>> etcd_actors(Harness& harness, const EtcdMembers& members);

inline constexpr char kCertificates[] = "/certs";  // in the folder of the run

}  // namespace jepsen
