// `holdfast playground …`: a cluster on this machine, on which people can try out failures. The
// failures themselves are in lab/acts.cc: a new row there is a new command here.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "cli/command/verb.h"
#include "cli/diagnose/cluster_status.h"
#include "cli/playground/state.h"

namespace client::ctl::playground {

/// Adds the group `playground` with all its commands. They run on the main thread only, because
/// lab::spawn() requires it.
void add_playground(Verbs& to);

// ---- Only for the files of this folder ----

/// What all commands of the group have in common: the flag --tag, which names the playground.
class PlaygroundVerb : public Verb {
 public:
  explicit PlaygroundVerb(CLI::App& app);
  /// The playground has a right of its own, so nobody has to log in.
  bool needs_user() const final { return false; }
  int run(const Global& global) final;
  bool calls_endpoints() const override { return false; }

 protected:
  /// `directory` is that of the playground; see state.h.
  virtual int run_at(const Global& global, const std::string& directory) = 0;
  /// Why the user may mean another playground than the default. Empty: nothing suggests that.
  std::string doubt_of_tag(const Global& global) const;
  const std::string& tag() const { return tag_; }

 private:
  std::string tag_ = "default";
  bool is_tagged_ = false;  // by --tag
};

AddVerb add_up, add_down, add_run, add_load, add_share, add_logs, add_acts, add_page;

/// How long a member may take to answer a call of the playground.
inline constexpr std::uint32_t kMemberMs = 1000;

/// kUnavailable, which says how to start the playground.
base::Status not_up(const std::string& tag, const std::string& directory);
/// Says that the playground is down, and what has become of its data.
std::string farewell(const State& state);

/// Asks the supervisor for the playground's state, and takes control of it (state.h). Errors:
/// kUnavailable, which says what to do.
base::Result<State> ask_state(const std::string& tag, const std::string& directory);
/// Lets the supervisor carry out an order (lab/act.h). If members were started for it, this waits
/// until they answer. Returns what was done, in words. Errors: why it was not done.
base::Result<std::string> carry_out(const State& before, const std::string& order);

/// Checks `holds` every 20 ms until it returns true. Returns false if that takes longer than
/// `timeout_ms`.
bool wait_until(std::uint32_t timeout_ms, const std::function<bool()>& holds);

/// Prints what went wrong and returns the exit code. It prints only the detail of `status`, which
/// the playground has written for people.
int report(const std::string& what, const base::Status& status, Format format);
/// Prints a line, or with -w json an object that has it as `field`. Returns the exit code.
int answer(const Global& global, const char* field, const std::string& text);

/// Removes a directory if it holds nothing but its lock. Requires: the lock is held.
void remove_if_empty(const std::string& directory);
/// Ends the processes and removes the files that a dead supervisor left behind. Requires: the lock
/// is held.
void clear_stale(const std::string& directory);

/// `page`: the address of the page; empty if nobody asked for it.
std::string json_of(const State& state, const ClusterStatus& cluster, const std::string& page = "");
std::string simple_of(const State& state, const ClusterStatus& cluster);

}  // namespace client::ctl::playground
