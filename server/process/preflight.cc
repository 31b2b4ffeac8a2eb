#include "server/process/preflight.h"

#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <utility>

#include "server/process/certificates.h"
#include "server/process/option_table.h"
#include "storage/directory/data_directory.h"

namespace server {
namespace {

using base::Code;
using base::Status;

/// Whether a listener on `wide` surely takes `other`, too. What a name stands for is not known
/// here.
bool takes_address(const net::Address& wide, const net::Address& other) {
  const bool is_ipv4 = other.host.find_first_not_of("0123456789.") == std::string::npos;
  const bool takes_ipv6 = wide.host.find(':') != std::string::npos;
  return wide.port == other.port && wide.port != 0 &&
         (wide.host == other.host || (wide.is_wildcard() && (takes_ipv6 || is_ipv4)));
}

}  // namespace

bool is_wrong_setting(const Status& status) {
  return status.code() == Code::kInvalidArgument || status.code() == Code::kWrongCluster ||
         status.code() == Code::kWrongMember || status.code() == Code::kNewerFormat;
}

Status check_ports_and_paths(const Config& config) {
  const auto ports = config.ports();
  for (const auto& [flag, address] : ports) {
    for (const auto& [other_flag, other] : ports) {
      if (&address == &other || !takes_address(address, other)) continue;
      if (flag == other_flag)
        return {Code::kInvalidArgument, "--" + flag + ": " + address.to_string() + " includes " +
                                            other.to_string() + ": leave that out"};
      return {Code::kInvalidArgument, "--" + flag + " and --" + other_flag + " both take " +
                                          other.to_string() + ": give each a port of its own"};
    }
  }
  if (::access((config.data_dir + "/").c_str(), F_OK) != 0 && errno == ENOTDIR)
    return {Code::kInvalidArgument, config.data_dir + " is no directory: give another --data-dir"};
  return Status::ok();
}

Status check_parent_directory(const Config& config) {
  if (::access(config.data_dir.c_str(), F_OK) == 0) return Status::ok();
  const auto above = (std::filesystem::path(config.data_dir) / "..").lexically_normal();
  if (::access(above.c_str(), F_OK) == 0 || errno != ENOENT) return Status::ok();
  return {Code::kInvalidArgument,
          "--data-dir: its parent " + above.string() +
              " does not exist: create or mount it before the member starts"};
}

Status preflight(const Config& config, std::vector<std::string>& warnings) {
  if (Status status = check_ports_and_paths(config); !status.is_ok()) return status;
  Status owner = storage::check_directory_owner({config.data_dir, config.cluster, config.self});
  if (is_wrong_setting(owner)) return owner;
  if (!owner.is_ok()) warnings.push_back("the data directory was not checked: " + owner.detail());
  if (const Status parent = check_parent_directory(config); !parent.is_ok())
    warnings.push_back(parent.detail());
  if (config.certs.empty()) return Status::ok();
  const std::string key = certificates_folder(config) + "/tls.key";
  if (::access(key.c_str(), R_OK) != 0 && errno == EACCES) {
    warnings.push_back("the certificates were not checked: this user may not read " + key);
    return Status::ok();
  }
  return check_certificates(config, warnings);
}

base::Status mark_as_waiting(const std::string& data_dir, const std::string& filled) {
  return storage::replace_file(data_dir + "/" + kWaitingFile,
                               "This member gets the restored data from " + filled + ".\n");
}

base::Status remove_waiting_mark(const std::string& data_dir) {
  return storage::remove_file(data_dir + "/" + kWaitingFile);
}

bool is_marked_as_waiting(const std::string& data_dir) {
  std::error_code ignored;
  return std::filesystem::exists(data_dir + "/" + kWaitingFile, ignored);
}

}  // namespace server
