// Leads clients to a playground: by the variables of `playground env`, or by --playground.
#pragma once

#include <string>
#include <vector>

#include "cli/command/child.h"
#include "cli/command/global.h"
#include "cli/playground/state.h"

namespace client::ctl::playground {

/// For `holdfast` and `etcdctl`. One with an empty value must not be set.
Variables variables_of(const State& state);

/// The global flag that reaches this playground.
std::string flag_for(const std::string& tag);

/// The tags of this user's playgrounds that are up.
std::vector<std::string> running_tags();

/// Lets this command, and the programs that it runs, call the playground that `global` names.
/// Errors: kUnavailable if that is not up; those of directory_of().
base::Status reach(Global& global);

/// The waits of a client whose members have this --time-scale.
Options slowed_options(std::uint32_t time_scale);
/// Takes what `env` of a playground in slow motion has exported out of this process's environment.
void forget_slow_motion();

}  // namespace client::ctl::playground
