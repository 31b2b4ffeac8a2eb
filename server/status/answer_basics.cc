#include "server/status/answer_basics.h"

#include "net/revocations.h"
#include "net/tls.h"

namespace server {

Header header_of(const Shared& shared) {
  return header_of(shared, shared.board.read()->replica.position);
}

Header header_of(const Shared& shared, const kv::Position& position) {
  const auto status = shared.board.read();
  return {.cluster = status->replica.cluster,
          .generation = generation_of(position, status->replica.core),
          .member = shared.config.self,
          .revision = position.revision,
          .term = status->replica.core.term,
          .time = position.time,
          .applied = position.applied,
          .hash = position.hash,
          .lacks_writes = status->replica.last_write.is_missing_at(position)};
}

base::Status check_certificate(const Shared& shared, const net::ShownCertificate& shown) {
  if (shown.serial.empty()) return base::Status::ok();
  return check_certificate(shared, shown, shared.board.read()->replica.core.configuration.revoked);
}

base::Status check_certificate(const Shared& shared, const net::ShownCertificate& shown,
                               const std::string& text) {
  // Each call over TLS comes here, so the usual one does not parse the list.
  if (shown.member.empty() && text.find(shown.serial) == std::string::npos)
    return base::Status::ok();
  const net::Revocations revoked(text);
  if (revoked.has_certificate(shown.serial))
    return {base::Code::kUnauthenticated, "the certificate " + shown.serial + " was revoked"};
  const auto credentials = net::process_credentials();
  if (shown.member.empty() || credentials == nullptr ||
      !revoked.has_removed(shown.member, shared.config.cluster_token, credentials->own().cluster))
    return base::Status::ok();
  return {base::Code::kUnauthenticated, "'" + shown.member + "' was removed from the cluster"};
}

}  // namespace server
