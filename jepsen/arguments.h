// Parses the command line of `holdfast-jepsen`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "lab/ports.h"

#include "etcd/source/channel.h"
#include "jepsen/check/search.h"
#include "jepsen/history/value.h"

namespace jepsen {

enum class Verb : std::uint8_t { kRun, kCheck, kSuite, kReport, kList, kGenerate };

/// A cluster that the run does not start.
struct ExternalArguments {
  std::vector<etcd::source::Endpoint> endpoints;  // empty: the run starts its own
  std::string prefix = "holdfast-jepsen/";        // a random name follows
  std::vector<std::string> faults, heals;         // lines for the shell, in pairs
  bool allows_damage = false;
  bool repeats_locks = false;
};
inline std::string name_of_fault(std::size_t index) {
  return "fault" + std::to_string(index + 1);
}

inline constexpr std::uint32_t kClientsANode = 4;

struct RunArguments {
  std::uint32_t nodes = 3;
  std::string workload = "register";
  std::string releases;  // as in CheckArguments
  bool ignores_tokens = false;
  std::vector<std::string> allowed;  // likewise
  std::string model;                 // likewise
  std::string nemesis = "none";
  std::uint64_t seed = 1;
  std::uint32_t runs = 0;  // so many seeds, each with a folder below `out`; 0: not given
  std::uint32_t duration_ms = 20'000;  // how long the load goes on under faults
  std::string out;                     // a folder without a history; empty: runs/NAME
  std::string target = "mixed";        // what faults hit: leader, follower, random, all or mixed
  std::uint32_t rate = 0;              // operations a second of all clients together; 0: a default
  std::uint32_t clients = 0;           // 0: four for each node
  std::uint32_t watchers = 0;          // at least; there is one for each node, and one more
  std::uint32_t keys = 8;              // how many are in use at a time
  std::uint32_t operations_a_key = 200;
  std::uint32_t time_scale = 1;
  bool retries = true;
  bool secure = false;         // everybody has certificates, and all connections use TLS
  std::uint32_t bound_ms = 0;  // replaces the bounds of the acts (lab/act.h); 0: it does not
  lab::PortRange ports;
  std::string server;      // the path of holdfastd; empty: the one in the folder of this program
  std::string old_server;  // see lab::ClusterOptions
  std::string api = "holdfast";     // or "etcd"
  bool serializable_reads = false;  // all reads are, and the checkers demand linearizability
  ExternalArguments external;
  std::string node, client, setup;   // lines for the shell; empty: not given
  std::vector<std::string> command;  // the user's program, in place of a workload
  std::string typed;                 // the words after `run`, without --out, --seed and --runs
  bool overlaps = false;             // some faults begin while the one before lasts

  /// The acts of `nemesis` and the user's faults, as in "kill+fault1".
  std::string all_faults() const {
    std::string all = nemesis;
    for (std::size_t i = 0; i < external.faults.size(); ++i)
      all = (all == "none" ? "" : all + "+") + name_of_fault(i);
    return all;
  }
  /// Whether only the user's programs can call the store.
  bool has_own_store() const {
    return external.endpoints.empty() &&
           !(node.empty() && client.empty() && external.faults.empty());
  }
  bool starts_holdfast() const { return external.endpoints.empty() && !has_own_store(); }
  /// Whether the run may compact, and make calls that damage a store with a known bug.
  bool may_damage() const { return external.endpoints.empty() || external.allows_damage; }
  /// Whether a waiter that has given up calls Lock again with the same lease. Even etcd 3.7.4 then
  /// gives a lock to two holders, which would hide all else that a run could tell about its locks.
  bool repeats_locks() const { return external.endpoints.empty() || external.repeats_locks; }
};

struct CheckArguments {
  std::vector<std::string> files;
  Value initial;                      // what registers hold at first
  std::optional<bool> keyed;          // whether values are [key value]; not set: the history tells
  std::optional<bool> nil_is_absent;  // false: a read of nil may have seen anything
  std::string releases;               // who may release a lock: owner or anyone; empty: not said
  bool ignores_tokens = false;
  std::vector<std::string> allowed;  // the kinds of anomaly that pass
  std::string model;                 // of check/models.h; empty: not said
  bool as_json = false;
  std::uint32_t seconds_max = 60;
  std::size_t states_max = kMaxStates;
  bool expect = false;  // a file in a folder "good" or "bad" must get that verdict
  std::string html;     // the page to write; empty: none
};

struct SuiteArguments {
  std::string name;  // ci or nightly
  std::string out;
  bool resume = false;
  std::string server;
  std::vector<std::string> only;  // the names of the cells to run; empty: all
  std::uint32_t jobs = 1;         // how many cells run at a time
  std::uint64_t seed = 1;
  std::uint32_t time_scale = 1;
  bool secure = false;  // as in RunArguments, for all cells
};

struct GenerateArguments {
  std::uint64_t operations = 1000;
  std::uint32_t clients = 8;
  std::uint32_t keys = 1;
  std::uint32_t unknown_permille = 0;
  std::uint64_t lies = 0;
  std::uint64_t seed = 1;
  bool repeated_values = false;
};

struct Arguments {
  Verb verb = Verb::kList;
  RunArguments run;
  CheckArguments check;
  SuiteArguments suite;
  GenerateArguments generate;
  std::string folder;  // for `report`
};

/// Either the arguments of a command, or a text to print and an exit code: 0 for the help, 2 for a
/// command line that cannot be understood.
struct Parsed {
  std::optional<Arguments> arguments;
  std::string text;
  int exit_code = 0;
};
Parsed parse_arguments(int argc, char** argv);

}  // namespace jepsen
