// Whether `cert revoke` would take the quorum away. The leader cannot tell: it gets serial numbers,
// and does not know which member uses which certificate.
#pragma once

#include <string>
#include <vector>

#include "base/status.h"
#include "cli/command/blocking_client.h"

namespace client::ctl {

/// Asks each voter how it does, and looks at the certificate that it shows. A voter without a
/// client address cannot be asked, and counts as working. One that shows no certificate is taken to
/// use one of `serials` if `who` is its name. Errors: kInvalidArgument, with names: a voter uses
/// one of `serials`, and the others that work are no majority; those of members().
base::Status check_revocation(BlockingClient& client, const std::string& who,
                              const std::vector<std::string>& serials);

}  // namespace client::ctl
