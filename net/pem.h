// Loads users' certificates and keys into OpenSSL. An error names the file, what it holds instead,
// and the command that converts it. Any thread.
#pragma once

#include <string>
#include <string_view>

#include "base/status.h"

struct ssl_ctx_st;

namespace net {

/// Why OpenSSL has just failed to read `text` as a PEM certificate, or as a PEM private key.
std::string why_no_certificate(std::string_view text);
std::string why_no_key(std::string_view text);

/// Makes `context` trust the authorities in this file. Errors: kInvalidArgument.
base::Status load_authority(ssl_ctx_st* context, const std::string& file);

/// Makes `context` show this certificate chain. `may_prompt`: the passphrase of an encrypted key is
/// asked for if standard input is a terminal. Errors: kInvalidArgument, also if the key is not that
/// of the certificate. `context` must not be used after an error.
base::Status load_key_pair(ssl_ctx_st* context, const std::string& certificate_file,
                           const std::string& key_file, bool may_prompt);

}  // namespace net
