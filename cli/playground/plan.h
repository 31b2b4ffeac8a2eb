// Decides what `playground up` starts, from its flags and from the data that is there.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/playground/state.h"

namespace client::ctl::playground {

/// What the user wants the cluster to be like. What is not given stays as a kept playground has it.
struct Wanted {
  std::uint32_t nodes = 0;     // those that vote; 0: as many as the data is for, or else 3
  std::uint32_t learners = 0;  // further members without a vote; 0: as many as the data is for
  std::string data;  // the folder for state, data and logs, which is kept; empty: a default
  bool keep = false;
  bool slow_motion = false;
  std::optional<bool> page;
  std::optional<bool> shared;
  std::optional<bool> secure;   // with certificates and TLS
  std::uint16_t port_base = 0;  // the first port to use; 0: any free ports
  std::vector<std::string> server_flags;
  std::optional<std::string> etcd;  // the program that is to run beside the nodes; empty: none
};

/// Errors: kInvalidArgument if the flags do not fit the data or the machine; those of load_kept().
base::Result<State> plan(const Wanted& wanted, const std::string& tag,
                         const std::string& directory);

/// The `kept` flags of the members, without those that are `given` anew, and then these.
std::vector<std::string> merged_flags(const std::vector<std::string>& kept,
                                      const std::vector<std::string>& given);

}  // namespace client::ctl::playground
