// Makes the certificates of a cluster: that of its authority, and those that the authority signs
// for members and clients. Only computes; who calls it writes the files. Any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"

struct x509_st;

namespace net {

/// A certificate and its private key, as PEM texts.
struct CertificateTexts {
  std::string certificate;
  std::string key;
  std::string serial = {};      // its number: serial_of()
  std::uint64_t expires_s = 0;  // when it ends, in seconds since 1970
};

/// The number by which a certificate can be revoked, in the digits that `openssl x509 -serial`
/// shows.
std::string serial_of(const x509_st* certificate);
/// The same for a PEM text. Errors: kInvalidArgument: it is no certificate.
base::Result<std::string> serial_of(const std::string& certificate);

/// The host names and addresses that a PEM text names; none if the text is no certificate.
std::vector<std::string> hosts_of(const std::string& certificate);

/// Makes the authority of a cluster. Errors: kInvalidArgument: the token does not fit.
base::Result<CertificateTexts> make_authority(const std::string& cluster_token, std::uint32_t days);

struct CertificateOptions {
  bool is_member = false;
  std::string name;
  /// Host names and addresses under which it is reached. Holdfast's own programs do not compare
  /// them, since a member proves its name. Other programs do, such as etcdctl and browsers.
  std::vector<std::string> hosts = {};
  std::uint32_t days = 365;
  /// The token that it names. Empty: that of `renews`, if the same authority has signed it; or else
  /// the authority's O. If there is none, a client belongs to no one cluster.
  std::string cluster = {};
  std::string renews = {};  // the PEM text of the certificate that it replaces, if any
};
/// Makes a key, and a certificate that `authority` signs. That may hold several certificates; the
/// one with its key counts. If this is no root, it follows the new one in the text. Errors:
/// kInvalidArgument, if a text cannot be used.
base::Result<CertificateTexts> make_certificate(const CertificateTexts& authority,
                                                const CertificateOptions& options);

}  // namespace net
