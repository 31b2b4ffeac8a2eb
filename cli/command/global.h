// The flags that every command takes, and the exit codes of all commands.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"
#include "client/options.h"

namespace CLI {
class App;
}

namespace client::ctl {

enum class Format : std::uint8_t { kSimple, kJson };

/// The exit codes of commands. A call that failed ends with the exit code of its base::Code
/// (base/status.h).
inline constexpr int kExitOk = 0;
inline constexpr int kExitFailure = 1;
inline constexpr int kExitUsage = 2;
inline constexpr int kExitNotFound = 3;
inline constexpr int kExitUnavailable = 4;
inline constexpr int kExitUnknown = 5;

struct Global {
  Options client;
  bool has_timeout = false;           // the user has set one
  bool has_default_endpoint = false;  // the user has named none
  std::string playground;             // the tag of the one to call; empty: the endpoints count
  /// The global flags that were given, also by the environment, as words for a shell. With them a
  /// command reaches the same cluster from another terminal.
  std::string words;
  Format format = Format::kSimple;
  /// -w json is on the command line, and not only in the environment. Output that scripts take as
  /// it is, such as that of `playground env`, is JSON only then.
  bool json_is_typed = false;
  std::string certs;  // the folder with the certificates of this client; empty: no TLS
  std::string user;   // who logs in with a password; empty: nobody does
  std::string password_file;
  bool hex = false;  // keys and values have \xNN escapes, on the command line and in simple output
};

/// Adds the global flags to a command line, and converts them once everything is parsed. Where a
/// flag is missing, its environment variable counts: HOLDFAST_ENDPOINTS, HOLDFAST_TIMEOUT,
/// HOLDFAST_DIAL_TIMEOUT, HOLDFAST_CERTS, HOLDFAST_CLUSTER_ID,
/// HOLDFAST_USER, HOLDFAST_PASSWORD_FILE, HOLDFAST_WRITE_OUT and HOLDFAST_TIME_SCALE.
class GlobalFlags {
 public:
  explicit GlobalFlags(CLI::App& app);
  GlobalFlags(const GlobalFlags&) = delete;
  GlobalFlags& operator=(const GlobalFlags&) = delete;
  /// Errors: kInvalidArgument, naming the flag.
  base::Result<Global> convert() const;
  bool json_is_typed() const;

 private:
  /// On the command line, and not only in the environment.
  bool is_typed(const std::string& flag) const;
  base::Status convert_cluster(Global& global) const;

  const CLI::App& app_;
  std::vector<std::string> endpoints_;
  std::string timeout_ = "5s", dial_timeout_ = "500ms", format_ = "simple";
  std::string cluster_id_, certs_, user_, password_file_, tag_ = "default";
  std::uint32_t time_scale_ = 1;
  bool hex_ = false, playground_ = false, pinned_ = false;
};

}  // namespace client::ctl
