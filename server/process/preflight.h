// Finds settings with which no member can start, without starting one. Main thread.
#pragma once

#include <string>
#include <vector>

#include "base/status.h"
#include "server/process/config.h"

namespace server {

/// Whether this failure of a start comes back until somebody changes a setting.
bool is_wrong_setting(const base::Status& status);

/// Errors: kInvalidArgument: two ports have one address, or the data directory is a file.
base::Status check_ports_and_paths(const Config& config);
/// A member creates its data directory, but not the parent, which may be a volume that is not
/// mounted yet. Errors: kInvalidArgument.
base::Status check_parent_directory(const Config& config);

/// For --print-config. It also reads the certificates and the owner of the data directory, and
/// changes no file. `warnings` gets what it could not check, and what may be mended before a start.
base::Status preflight(const Config& config, std::vector<std::string>& warnings);

/// Marks the empty directory of a member that gets a restored state from the member `filled`.
/// Errors: kIo.
base::Status mark_as_waiting(const std::string& data_dir, const std::string& filled);
/// A member with that mark founds no cluster, whatever --join says.
bool is_marked_as_waiting(const std::string& data_dir);
/// For a member that has data. Errors: kIo.
base::Status remove_waiting_mark(const std::string& data_dir);
inline constexpr char kWaitingFile[] = "JOINS";

}  // namespace server
