#include "net/authority.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <ctime>
#include <memory>
#include <string_view>

#include "base/check.h"
#include "net/pem.h"

namespace net {

using base::Code;
using base::Result;
using base::Status;

namespace {

struct Free {
  void operator()(X509* certificate) const { X509_free(certificate); }
  void operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }
  void operator()(X509_NAME* name) const { X509_NAME_free(name); }
  void operator()(BIO* memory) const { BIO_free(memory); }
  void operator()(X509_EXTENSION* extension) const { X509_EXTENSION_free(extension); }
};
using Certificate = std::unique_ptr<X509, Free>;
using Key = std::unique_ptr<EVP_PKEY, Free>;
using Name = std::unique_ptr<X509_NAME, Free>;
using Memory = std::unique_ptr<BIO, Free>;

/// A machine whose clock is a little behind must be able to use a new certificate at once.
constexpr long kBackdatedS = 3600;

Status unfit(const std::string& why) {
  ERR_clear_error();
  return {Code::kInvalidArgument, why};
}

Status wrong(const std::string& why) {
  const char* reason = ERR_reason_error_string(ERR_peek_last_error());
  return unfit(why + (reason == nullptr ? "" : std::string(": ") + reason));
}

std::string text_in(BIO* memory) {
  char* data = nullptr;
  const long size = BIO_get_mem_data(memory, &data);
  return {data, static_cast<std::size_t>(size)};
}

Memory memory_with(const std::string& text) {
  return Memory(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

bool add(X509_NAME* name, int kind, const std::string& text) {
  const auto* bytes = reinterpret_cast<const unsigned char*>(text.data());
  return X509_NAME_add_entry_by_NID(name, kind, MBSTRING_UTF8, bytes, static_cast<int>(text.size()),
                                    -1, 0) == 1;
}

bool extend(X509* certificate, X509* issuer, int kind, const std::string& text) {
  X509V3_CTX context;
  X509V3_set_ctx_nodb(&context);
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  const std::unique_ptr<X509_EXTENSION, Free> extension(
      X509V3_EXT_conf_nid(nullptr, &context, kind, text.c_str()));
  return extension != nullptr && X509_add_ext(certificate, extension.get(), -1) == 1;
}

/// A certificate without extensions and signature, for a new key.
Certificate begin(EVP_PKEY* key, std::uint32_t days) {
  Certificate certificate(X509_new());
  CHECK(certificate != nullptr && key != nullptr, "there is no memory for a certificate");
  std::uint64_t serial = 0;
  CHECK(RAND_bytes(reinterpret_cast<unsigned char*>(&serial), sizeof serial) == 1);
  X509_set_version(certificate.get(), X509_VERSION_3);
  ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate.get()), serial >> 1 | 1);
  X509_gmtime_adj(X509_getm_notBefore(certificate.get()), -kBackdatedS);
  X509_time_adj_ex(X509_getm_notAfter(certificate.get()), static_cast<int>(days), 0, nullptr);
  X509_set_pubkey(certificate.get(), key);
  return certificate;
}

Result<CertificateTexts> sign(Certificate certificate, EVP_PKEY* own, EVP_PKEY* signer) {
  std::tm end{};
  CHECK(ASN1_TIME_to_tm(X509_get0_notAfter(certificate.get()), &end) == 1);
  // Ed25519 and Ed448 take no separate digest.
  const bool edwards = EVP_PKEY_is_a(signer, "ED25519") == 1 || EVP_PKEY_is_a(signer, "ED448") == 1;
  if (X509_sign(certificate.get(), signer, edwards ? nullptr : EVP_sha256()) == 0)
    return wrong("the CA's key does not sign");
  const Memory text(BIO_new(BIO_s_mem())), secret(BIO_new(BIO_s_mem()));
  PEM_write_bio_X509(text.get(), certificate.get());
  PEM_write_bio_PKCS8PrivateKey(secret.get(), own, nullptr, nullptr, 0, nullptr, nullptr);
  return CertificateTexts{text_in(text.get()), text_in(secret.get()), serial_of(certificate.get()),
                          static_cast<std::uint64_t>(timegm(&end))};
}

/// "DNS:db1.example.org,IP:10.0.0.1", as OpenSSL reads it. Errors: a host could be read otherwise.
Result<std::string> alternative_names(const std::vector<std::string>& hosts) {
  std::string names;
  for (const std::string& host : hosts) {
    in6_addr number{};
    const bool is_number = inet_pton(AF_INET, host.c_str(), &number) == 1 ||
                           inet_pton(AF_INET6, host.c_str(), &number) == 1;
    const bool plain = host.find_first_not_of(
                           "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                           "0123456789.-_*") == std::string::npos;
    if (host.empty() || (!is_number && !plain))
      return wrong("'" + host + "' is neither a host name nor an IP address");
    names += (names.empty() ? "" : ",") + std::string(is_number ? "IP:" : "DNS:") + host;
  }
  return names;
}

Certificate next_in(BIO* text) {
  return Certificate(PEM_read_bio_X509(text, nullptr, nullptr, nullptr));
}

std::string organization_of(const X509* certificate) {
  const X509_NAME* subject = X509_get_subject_name(certificate);
  const int at = X509_NAME_get_index_by_NID(subject, NID_organizationName, -1);
  if (at < 0) return "";
  unsigned char* text = nullptr;
  const int size =
      ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
  std::string copy = size < 0 ? "" : std::string(text, text + size);
  OPENSSL_free(text);
  return copy;
}

Status write_subject(X509_NAME* subject, const CertificateOptions& options, const X509* issuer) {
  if (options.name.empty() || !add(subject, NID_commonName, options.name))
    return wrong("a name in a certificate has 1 to 64 letters");
  std::string cluster = options.cluster;
  if (cluster.empty()) {
    const Certificate earlier = next_in(memory_with(options.renews).get());
    if (earlier != nullptr && X509_verify(earlier.get(), X509_get0_pubkey(issuer)) == 1)
      cluster = organization_of(earlier.get());
    ERR_clear_error();
  }
  if (cluster.empty()) cluster = organization_of(issuer);
  if (cluster.empty()) {
    return options.is_member ? unfit("the CA names no cluster: give --cluster-token")
                             : Status::ok();
  }
  const bool fits =
      add(subject, NID_organizationalUnitName, options.is_member ? "member" : "client") &&
      add(subject, NID_organizationName, cluster);
  return fits ? Status::ok() : wrong("a cluster token in a certificate has 1 to 64 letters");
}

}  // namespace

std::string serial_of(const x509_st* certificate) {
  BIGNUM* number = ASN1_INTEGER_to_BN(X509_get0_serialNumber(certificate), nullptr);
  char* digits = number == nullptr ? nullptr : BN_bn2hex(number);
  const std::string copy = digits == nullptr ? "" : digits;
  OPENSSL_free(digits);
  BN_free(number);
  return copy;
}

Result<std::string> serial_of(const std::string& certificate) {
  const Certificate read(
      PEM_read_bio_X509(memory_with(certificate).get(), nullptr, nullptr, nullptr));
  if (read == nullptr) return unfit("it is no certificate: " + why_no_certificate(certificate));
  return serial_of(read.get());
}

std::vector<std::string> hosts_of(const std::string& certificate) {
  const Certificate read(
      PEM_read_bio_X509(memory_with(certificate).get(), nullptr, nullptr, nullptr));
  if (read == nullptr) return {};
  auto* names = static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(read.get(), NID_subject_alt_name, nullptr, nullptr));
  std::vector<std::string> hosts;
  for (int i = 0; i < sk_GENERAL_NAME_num(names); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(names, i);
    char address[INET6_ADDRSTRLEN] = "";
    if (name->type == GEN_DNS) {
      hosts.emplace_back(reinterpret_cast<const char*>(ASN1_STRING_get0_data(name->d.dNSName)),
                         ASN1_STRING_length(name->d.dNSName));
    } else if (const int bytes = name->type == GEN_IPADD ? ASN1_STRING_length(name->d.ip) : 0;
               bytes == 4 || bytes == 16) {
      inet_ntop(bytes == 4 ? AF_INET : AF_INET6, ASN1_STRING_get0_data(name->d.ip), address,
                sizeof address);
      hosts.emplace_back(address);
    }
  }
  GENERAL_NAMES_free(names);
  return hosts;
}

Result<CertificateTexts> make_authority(const std::string& cluster_token, std::uint32_t days) {
  const Key key(EVP_EC_gen("P-256"));
  Certificate certificate = begin(key.get(), days);
  X509* it = certificate.get();
  const Name subject(X509_NAME_new());
  if (cluster_token.empty() || !add(subject.get(), NID_commonName, "Holdfast CA") ||
      !add(subject.get(), NID_organizationName, cluster_token))
    return wrong("a cluster token in a certificate has 1 to 64 letters");
  X509_set_subject_name(it, subject.get());
  X509_set_issuer_name(it, subject.get());
  CHECK(extend(it, it, NID_basic_constraints, "critical,CA:TRUE") &&
        extend(it, it, NID_key_usage, "critical,keyCertSign,cRLSign") &&
        extend(it, it, NID_subject_key_identifier, "hash"));
  return sign(std::move(certificate), key.get(), key.get());
}

Result<CertificateTexts> make_certificate(const CertificateTexts& authority,
                                          const CertificateOptions& options) {
  const Memory authorities = memory_with(authority.certificate);
  Certificate issuer = next_in(authorities.get());
  const Key signer(
      PEM_read_bio_PrivateKey(memory_with(authority.key).get(), nullptr, nullptr, nullptr));
  if (issuer == nullptr)
    return unfit("cannot use the CA's ca.crt: " + why_no_certificate(authority.certificate));
  if (signer == nullptr) return unfit("cannot use the CA's ca.key: " + why_no_key(authority.key));
  while (issuer != nullptr && X509_check_private_key(issuer.get(), signer.get()) != 1)
    issuer = next_in(authorities.get());
  ERR_clear_error();
  if (issuer == nullptr)
    return unfit("the CA's ca.key is not the key of its ca.crt; copy both files of the pair");
  const auto names = alternative_names(options.hosts);
  if (!names) return names.status();
  const Key key(EVP_EC_gen("P-256"));
  Certificate certificate = begin(key.get(), options.days);
  X509* it = certificate.get();
  const Name subject(X509_NAME_new());
  const Status named = write_subject(subject.get(), options, issuer.get());
  if (!named.is_ok()) return named;
  X509_set_subject_name(it, subject.get());
  X509_set_issuer_name(it, X509_get_subject_name(issuer.get()));
  // A client's certificate cannot pass for that of a member: TLS itself checks this purpose.
  const char* purposes = options.is_member ? "serverAuth,clientAuth" : "clientAuth";
  CHECK(extend(it, issuer.get(), NID_basic_constraints, "critical,CA:FALSE") &&
        extend(it, issuer.get(), NID_key_usage, "critical,digitalSignature") &&
        extend(it, issuer.get(), NID_ext_key_usage, purposes));
  if (X509_get0_subject_key_id(issuer.get()) != nullptr &&
      !extend(it, issuer.get(), NID_authority_key_identifier, "keyid"))
    return wrong("the key identifier of the CA cannot be used");
  if (!options.hosts.empty() && !extend(it, issuer.get(), NID_subject_alt_name, names.value()))
    return wrong("a host cannot be used");
  auto made = sign(std::move(certificate), key.get(), signer.get());
  if (made && X509_self_signed(issuer.get(), 0) != 1) {
    const Memory text(BIO_new(BIO_s_mem()));
    PEM_write_bio_X509(text.get(), issuer.get());
    made.value().certificate += text_in(text.get());
  }
  return made;
}

}  // namespace net
