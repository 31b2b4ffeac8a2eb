// The state of a playground and the files that it consists of. Each playground has a tag, and a
// folder with that name. Its supervisor keeps the state in a JSON file there.
//
//   <state root>/<tag>/lock          held as long as the supervisor lives
//   <state root>/<tag>/state.json    the struct State
//   <state root>/<tag>/control.sock  the supervisor listens here
//   <state root>/<tag>/kept-in       the path of the data, after `up --keep --data`
//   <data>/n1, n2, …                 data of the nodes; <data>: <state root>/<tag>/data, or --data
//   <data>/logs/n1.log, …            logs of the nodes, and supervisor.log
//   <data>/cluster.json              token, ports and settings, for the next `up` on the same data
//   <data>/certs                     the certificates, with `up --secure`
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "lab/cluster.h"

namespace client::ctl::playground {

/// All keys that the playground writes by itself begin with this.
inline const std::string kOwnPrefix = "holdfast-playground/";

struct State {
  std::string tag;
  std::string token;
  std::string directory;  // <state root>/<tag>
  std::string data;
  bool keep_data = false;
  bool is_users_folder = false;  // `data` was named by --data, so it is never deleted
  bool serves_page = false;      // from its start
  bool is_shared = false;        // it serves all accounts of the machine
  std::string certs;             // the folder with the certificates of all; empty: no TLS
  /// With it the playground is the user `root`. So it goes on working after `auth enable`.
  std::string root_token;
  std::string server;  // path of holdfastd
  std::vector<std::string> server_flags;
  std::uint32_t time_scale = 1;  // of `up --slow-motion`; the next `up` does not take it over
  std::string etcd;              // path of the program that runs beside the nodes; empty: none does
  lab::ProcessId supervisor;
  std::vector<lab::Node> nodes;
  std::vector<std::string> faults;  // the orders that are in force

  std::string state_path() const { return directory + "/state.json"; }
  std::string socket_path() const { return directory + "/control.sock"; }
  std::string log_path(const std::string& name) const { return data + "/logs/" + name + ".log"; }
  std::vector<std::string> endpoints() const;
  std::vector<std::string> names() const;
};

/// $XDG_STATE_HOME/holdfast/playground/<tag>, or the same under ~/.local/state. Errors:
/// kInvalidArgument if the tag has other characters than letters, digits, '-', '_' and '.', or if
/// the user has no home directory.
base::Result<std::string> directory_of(const std::string& tag);

/// "holdfast playground VERB", with --tag unless that is the default.
std::string command_for(const std::string& verb, const std::string& tag);

/// From now on, this process and those that it starts may do everything in the playground, whoever
/// else the user of the shell is. Call it before any net::Loop is made. Errors: those of
/// lab::use_certificates().
base::Status take_control(const State& state);

std::string to_json(const State& state);
/// Errors: kCorrupt.
base::Result<State> from_json(const std::string& text);

/// Writes a file atomically: a reader sees either the old file or the new one. Only its owner may
/// read it. Errors: kIo.
base::Status write_file(const std::string& path, const std::string& text);
/// Reads the state from a directory. Errors: kIo, kCorrupt.
base::Result<State> load(const std::string& directory);

/// The folder of data that a plain `up` uses.
std::string data_of(const std::string& directory);
/// What the last `up` has left in a folder of data. Nothing: no cluster is there. Errors: kIo,
/// kCorrupt.
base::Result<std::optional<State>> load_kept(const std::string& data);

/// The lock of a playground's directory. `up` takes it, and the supervisor inherits it.
class Lock {
 public:
  /// Creates the directory, closes it to other accounts, and takes its lock. Returns nothing if
  /// somebody else holds the lock. Errors: kIo.
  static base::Result<std::optional<Lock>> take(const std::string& directory);
  Lock(Lock&& other) noexcept;
  Lock& operator=(Lock&&) = delete;
  ~Lock();
  int descriptor() const { return fd_; }
  /// Lets the next process that is spawned hold the lock, too.
  void inherit() const;

 private:
  explicit Lock(int fd) : fd_(fd) {}
  int fd_;
};
/// Whether a supervisor, or an `up` that is about to start one, holds the lock.
bool is_locked(const std::string& directory);

}  // namespace client::ctl::playground
