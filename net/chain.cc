#include "net/chain.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <vector>

namespace net {
namespace {

std::vector<X509*> trusted_by(const SSL_CTX* context) {
  STACK_OF(X509)* all = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(context));
  std::vector<X509*> trusted;
  for (int i = 0; i < sk_X509_num(all); ++i) trusted.push_back(sk_X509_value(all, i));
  sk_X509_pop_free(all, X509_free);  // the store still holds them
  return trusted;
}

std::vector<X509*> shown_by(SSL_CTX* context) {
  STACK_OF(X509)* all = nullptr;
  SSL_CTX_get0_chain_certs(context, &all);
  std::vector<X509*> shown;
  for (int i = 0; i < sk_X509_num(all); ++i) shown.push_back(sk_X509_value(all, i));
  return shown;
}

bool outlasts(const X509* one, const X509* other) {
  return ASN1_TIME_compare(X509_get0_notAfter(one), X509_get0_notAfter(other)) > 0;
}

/// Null if none has signed it. Of an authority that was renewed with its key, the later one.
X509* issuer_among(const std::vector<X509*>& candidates, X509* certificate) {
  X509* found = nullptr;
  for (X509* each : candidates) {
    // During a rotation two authorities may have the same name. So the signature decides.
    const bool has_signed =
        X509_NAME_cmp(X509_get_subject_name(each), X509_get_issuer_name(certificate)) == 0 &&
        X509_verify(certificate, X509_get0_pubkey(each)) == 1;
    if (has_signed && (found == nullptr || outlasts(each, found))) found = each;
  }
  ERR_clear_error();
  return found;
}

}  // namespace

bool trusts_an_intermediate_alone(const SSL_CTX* context) {
  const std::vector<X509*> trusted = trusted_by(context);
  return std::ranges::any_of(trusted,
                             [&](X509* each) { return issuer_among(trusted, each) == nullptr; });
}

const X509* first_to_end(SSL_CTX* context) {
  const std::vector<X509*> trusted = trusted_by(context), shown = shown_by(context);
  std::vector<X509*> chain;
  const X509* first = nullptr;
  X509* at = SSL_CTX_get0_certificate(context);
  // A root has signed itself, and two authorities may have signed each other.
  while (at != nullptr && std::ranges::count(chain, at) == 0) {
    chain.push_back(at);
    if (first == nullptr || !outlasts(at, first)) first = at;
    X509* issuer = issuer_among(trusted, at);
    at = issuer != nullptr ? issuer : issuer_among(shown, at);
  }
  return first;
}

}  // namespace net
