// What each answer needs of this member, without asking the loop thread: its header, and whether
// the caller's certificate still holds. Any thread.
#pragma once

#include <string>

#include "net/shown_certificate.h"
#include "server/status/shared.h"

namespace server {

/// The header for answers that are given without asking the loop.
Header header_of(const Shared& shared);
/// The same, for a state that stands at `position`.
Header header_of(const Shared& shared, const kv::Position& position);

/// Errors: kUnauthenticated if the certificate was revoked, or its member removed.
base::Status check_certificate(const Shared& shared, const net::ShownCertificate& shown);
/// The same by this revocation list.
base::Status check_certificate(const Shared& shared, const net::ShownCertificate& shown,
                               const std::string& text);

}  // namespace server
