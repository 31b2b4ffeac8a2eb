// The certificates of a member: whether they are its own, and how long they last. Any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "server/process/config.h"
#include "server/process/fault_plane.h"
#include "server/process/log_sink.h"

namespace server {

/// That of this member. --certs may also name the one in which `holdfast cert` has made all of
/// them.
std::string certificates_folder(const Config& config);

/// Loads the folder of --certs, if there is one, for all connections of this process. Call it
/// before any net::Loop is made. `faults` outlive those. Errors: kInvalidArgument; also if the
/// certificate is that of another member, or that of another cluster and this would begin a new
/// one.
base::Status use_certificates(const Config& config, FaultPlane& faults);
/// Has the same errors, and no effect. Requires: there is --certs.
base::Status check_certificates(const Config& config, std::vector<std::string>& warnings);

/// The certificate may name another token than --cluster-token only if the cluster was restored
/// from that one. `revoked`: of the data directory; nullopt if it has to come from the others, who
/// then judge the certificate. Errors: kInvalidArgument.
base::Status check_certified_cluster(const Config& config,
                                     const std::optional<std::string>& revoked, LogSink& lines);

/// Empty, unless the certificate names another token. A new cluster would refuse it at its next
/// start.
std::string why_certificate_cannot_found(const Config& config);

/// Reads the certificates again if they have changed, and logs that. Blocks on the disk.
void refresh_certificates(LogSink& lines);

/// From now on, the certificates in this list are refused (raft::Configuration::revoked).
void refuse_certificates(const std::string& revoked);

/// What is wrong with the certificate of this process: it or an authority above it ends soon, or
/// other members have revoked it. Empty: nothing.
std::string certificate_warning();
/// For /metrics. Empty without certificates.
std::string certificate_metrics();

/// The members that refuse the certificate of this one, because it was revoked, or because this one
/// was removed.
std::vector<std::string> members_that_refuse();

/// The members that take the certificate of this one for expired, or for not valid yet, although it
/// is valid by the clock here.
std::vector<std::string> members_of_another_time();

/// The members whose certificate has expired by the clock here, or is not valid yet.
std::vector<std::string> members_with_expired_certificates();

}  // namespace server
