#include "net/pem.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>

namespace net {
namespace {

bool mentions(std::string_view text, std::string_view part) {
  return text.find(part) != std::string_view::npos;
}

/// `tool` is the subcommand of openssl that converts such a file.
std::string why_no_pem(std::string_view text, const std::string& tool) {
  if (text.find_first_not_of(" \t\r\n") == std::string_view::npos) return "it is empty";
  if (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff") ||
      mentions(text, std::string_view("-\0-\0-\0", 6)))
    return "it is saved as UTF-16; save it as UTF-8 or ASCII";
  // An ASN.1 sequence, and then the tag of an integer, which no text has.
  if (text.starts_with('\x30') && mentions(text, "\x02")) {
    return "it is binary (DER or PKCS#12), not PEM; convert it with `openssl " + tool +
           " -inform DER -in FILE` or `openssl pkcs12 -nodes -in FILE`";
  }
  if (text.starts_with("LS0tLS1CRUdJTi")) return "it is PEM in base64; decode it with `base64 -d`";
  if (!mentions(text, "-----BEGIN ")) return "it is not PEM; `holdfast cert` makes such files";
  const char* reason = ERR_reason_error_string(ERR_peek_error());
  return std::string("OpenSSL refuses it (") + (reason == nullptr ? "no reason" : reason) +
         "); see whether it is whole, with `openssl " + tool + " -noout -in FILE`";
}

base::Status cannot_use(const std::string& file, std::string (*why)(std::string_view)) {
  std::string text(64 << 10, '\0');
  std::FILE* stream = std::fopen(file.c_str(), "rbe");
  if (stream != nullptr) text.resize(std::fread(text.data(), 1, text.size(), stream));
  const bool read = stream != nullptr && std::ferror(stream) == 0;
  const std::string reason =
      read ? why(text) : std::strerror(errno) + std::string("; `holdfast cert` makes such files");
  if (stream != nullptr) std::fclose(stream);
  ERR_clear_error();
  return {base::Code::kInvalidArgument, "cannot use " + file + ": " + reason};
}

int no_passphrase(char*, int, int, void*) {
  return -1;
}

}  // namespace

std::string why_no_certificate(std::string_view text) {
  if (!mentions(text, " CERTIFICATE-----")) {
    if (mentions(text, "PRIVATE KEY-----")) return "it holds a private key, not a certificate";
    if (mentions(text, "CERTIFICATE REQUEST-----"))
      return "it holds a signing request; use the certificate that the CA has made of it";
  }
  return why_no_pem(text, "x509");
}

std::string why_no_key(std::string_view text) {
  if (mentions(text, "ENCRYPTED"))
    return "the key is encrypted; decrypt it with `openssl pkey -in FILE`";
  if (mentions(text, "-----BEGIN ") && !mentions(text, "PRIVATE KEY-----"))
    return "it holds no private key, only a certificate or a public key";
  return why_no_pem(text, "pkey");
}

base::Status load_authority(SSL_CTX* context, const std::string& file) {
  ERR_clear_error();
  if (SSL_CTX_load_verify_file(context, file.c_str()) == 1) return base::Status::ok();
  return cannot_use(file, why_no_certificate);
}

base::Status load_key_pair(SSL_CTX* context, const std::string& certificate_file,
                           const std::string& key_file, bool may_prompt) {
  ERR_clear_error();
  if (SSL_CTX_use_certificate_chain_file(context, certificate_file.c_str()) != 1)
    return cannot_use(certificate_file, why_no_certificate);
  const std::unique_ptr<BIO, decltype(&BIO_free)> file(BIO_new_file(key_file.c_str(), "r"),
                                                       BIO_free);
  pem_password_cb* passphrase = may_prompt && ::isatty(STDIN_FILENO) == 1 ? nullptr : no_passphrase;
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
      file == nullptr ? nullptr : PEM_read_bio_PrivateKey(file.get(), nullptr, passphrase, nullptr),
      EVP_PKEY_free);
  if (key == nullptr) return cannot_use(key_file, why_no_key);
  // OpenSSL keeps a pair for each type of key. It would take a key of another type without a word,
  // as the half of a second pair.
  if (X509_check_private_key(SSL_CTX_get0_certificate(context), key.get()) != 1) {
    ERR_clear_error();
    return {base::Code::kInvalidArgument, "cannot use " + key_file + ": it is not the key of " +
                                              certificate_file + "; copy both files of the pair"};
  }
  if (SSL_CTX_use_PrivateKey(context, key.get()) != 1) return cannot_use(key_file, why_no_key);
  return base::Status::ok();
}

}  // namespace net
