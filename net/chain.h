// The authorities above a certificate: those in ca.crt, and those that follow it in tls.crt. Any
// thread.
#pragma once

struct ssl_ctx_st;
struct x509_st;

namespace net {

/// Whether `context` trusts a certificate, but not the authority that has signed it.
bool trusts_an_intermediate_alone(const ssl_ctx_st* context);

/// Of the certificate that `context` shows and the authorities above it, the one that ends first.
/// Of two that end together, the upper one. It lives as long as `context`.
const x509_st* first_to_end(ssl_ctx_st* context);

}  // namespace net
