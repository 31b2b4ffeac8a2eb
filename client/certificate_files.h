// The folders of certificates that `holdfast cert` makes. DIR has the authority, and DIR/NAME what
// a member or a client needs. Everybody may read DIR/ca.crt, and the rest is for its owner alone.
// Blocks on the disk. Any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"
#include "net/authority.h"

namespace client {

// Errors of all functions: kInvalidArgument, naming the file or what cannot be in a certificate.

/// Makes the authority of a cluster: ca.crt and ca.key in `folder`. Refused if there is one.
base::Status make_authority_files(const std::string& folder, const std::string& cluster_token,
                                  std::uint32_t days);
/// Makes the folder NAME in `folder`, with ca.crt, tls.crt and tls.key. Files that are there are
/// replaced. The authority remembers the number of the new certificate, so that it can be revoked.
base::Status make_certificate_files(const std::string& folder,
                                    const net::CertificateOptions& options);
/// The numbers of all certificates that the authority in `folder` has signed for this name, and
/// that have not expired.
base::Result<std::vector<std::string>> issued_certificates(const std::string& folder,
                                                           const std::string& name);

}  // namespace client
