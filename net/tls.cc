#include "net/tls.h"

#include <openssl/buffer.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <sys/stat.h>

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <utility>

#include "base/check.h"
#include "base/clock.h"
#include "base/excerpt.h"
#include "net/authority.h"
#include "net/chain.h"
#include "net/pem.h"

namespace net {

using base::Code;
using base::Result;
using base::Status;

namespace {

constexpr const char* kClockHere = "by the clock of this machine it is ";

constexpr int kRecordBytes = 16 << 10;      // the most that a TLS record holds
constexpr std::uint64_t kDisputeMs = 5000;  // a dispute that is not repeated for so long is over
constexpr char kHttpAnswer[] =
    "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\n"
    "this port speaks TLS: use https://, and the CA in ca.crt\n";

/// Where an SSL object keeps the pointer to its Tls.
int slot_of_tls() {
  static const int slot = SSL_get_ex_new_index(0, nullptr, nullptr, nullptr, nullptr);
  return slot;
}

/// The first entry of this kind behind the place `after`.
std::string entry(const X509_NAME* name, int kind, int after = -1) {
  const int at = X509_NAME_get_index_by_NID(name, kind, after);
  if (at < 0) return "";
  unsigned char* text = nullptr;
  const int size =
      ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at)));
  if (size < 0) return "";
  std::string copy(reinterpret_cast<char*>(text), static_cast<std::size_t>(size));
  OPENSSL_free(text);
  return copy;
}

/// In seconds since 1970; 0 if the time cannot be read.
std::uint64_t seconds_of(const ASN1_TIME* time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? static_cast<std::uint64_t>(timegm(&parts)) : 0;
}

Identity identity_of(const X509* certificate) {
  const X509_NAME* subject = X509_get_subject_name(certificate);
  bool of_one_cluster = false;
  for (int after = -1; after < X509_NAME_entry_count(subject) && !of_one_cluster; ++after) {
    const std::string unit = entry(subject, NID_organizationalUnitName, after);
    of_one_cluster = unit == "member" || unit == "client";
  }
  return {.is_member = entry(subject, NID_organizationalUnitName) == "member",
          .cluster = of_one_cluster ? entry(subject, NID_organizationName) : "",
          .name = entry(subject, NID_commonName),
          .serial = serial_of(certificate),
          .expires_s = seconds_of(X509_get0_notAfter(certificate)),
          .of_one_cluster = of_one_cluster};
}

ChainEnd chain_end_of(SSL_CTX* context) {
  const X509* first = first_to_end(context);
  ChainEnd end{seconds_of(X509_get0_notBefore(first)), seconds_of(X509_get0_notAfter(first)), ""};
  if (first == SSL_CTX_get0_certificate(context)) return end;
  end.authority = identity_of(first).name;
  if (end.authority.empty()) end.authority = "serial " + serial_of(first);
  return end;
}

std::string text_of(const std::tm& time) {
  char text[40];
  return {text, std::strftime(text, sizeof text, "%Y-%m-%d %H:%M:%S UTC", &time)};
}

std::string text_of(const ASN1_TIME* time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? text_of(parts) : "an unreadable time";
}

std::string text_of(std::uint64_t time_s) {
  const auto time = static_cast<std::time_t>(time_s);
  std::tm parts{};
  gmtime_r(&time, &parts);
  return text_of(parts);
}

/// A wrong clock looks like a wrong certificate. So this names both times.
std::string complain(X509_STORE_CTX* store, std::uint64_t now_s) {
  const std::string clock_here = kClockHere + text_of(now_s);
  const int error = X509_STORE_CTX_get_error(store);
  const X509* certificate = X509_STORE_CTX_get_current_cert(store);
  if (certificate == nullptr) return X509_verify_cert_error_string(error);
  const std::string whose = "the certificate of '" + identity_of(certificate).name + "' ";
  if (error == X509_V_ERR_CERT_HAS_EXPIRED)
    return whose + "expired at " + text_of(X509_get0_notAfter(certificate)) + ", and " + clock_here;
  if (error == X509_V_ERR_CERT_NOT_YET_VALID)
    return whose + "is valid only from " + text_of(X509_get0_notBefore(certificate)) + ", and " +
           clock_here;
  const std::string issuer = entry(X509_get_issuer_name(certificate), NID_commonName);
  return whose + "was not accepted: " + X509_verify_cert_error_string(error) +
         "; it was signed by '" + issuer + "'";
}

struct FreeContext {
  void operator()(SSL_CTX* context) const { SSL_CTX_free(context); }
};

/// Changes with each of the files.
std::string stamp_of(const std::string& folder) {
  std::string stamp;
  for (const char* name : {"/ca.crt", "/tls.crt", "/tls.key"}) {
    struct stat file {};
    if (::stat((folder + name).c_str(), &file) != 0) file = {};
    for (const auto number :
         {std::uint64_t(file.st_ino), std::uint64_t(file.st_size),
          std::uint64_t(file.st_mtim.tv_sec), std::uint64_t(file.st_mtim.tv_nsec)})
      stamp += std::to_string(number) + " ";
  }
  return stamp;
}

Status refused(const std::string& why) {
  return {Code::kInvalidArgument, why};
}

std::string text_of(const Identity& owner) {
  return (owner.is_member ? "the member '" : "the client '") + owner.name +
         (owner.of_one_cluster ? "' of the cluster '" + owner.cluster + "'" : "'");
}

/// A BIO in memory keeps the room of the most that it has ever held.
void release_if_large(BIO* memory) {
  constexpr std::size_t kKeptBytes = 4096;
  BUF_MEM* buffer = nullptr;
  if (BIO_ctrl_pending(memory) > 0) return;
  BIO_get_mem_ptr(memory, &buffer);
  if (buffer->max <= kKeptBytes) return;
  if (BUF_MEM* empty = BUF_MEM_new()) BIO_set_mem_buf(memory, empty, BIO_CLOSE);
}

}  // namespace

bool begins_tls(std::string_view first) {
  return first.size() > 2 && first[0] == '\x16' && first[1] == '\x03';
}

/// What OpenSSL calls during a handshake.
struct TlsCallbacks {
  static Tls& tls_of(const SSL* ssl) {
    return *static_cast<Tls*>(SSL_get_ex_data(ssl, slot_of_tls()));
  }

  /// Called for each certificate that the other side has sent, its own one last. `fine` is what
  /// OpenSSL thinks of it.
  static int verify(int fine, X509_STORE_CTX* store) {
    Tls& tls = tls_of(static_cast<const SSL*>(
        X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx())));
    const Identity other = identity_of(X509_STORE_CTX_get0_cert(store));
    // A member acts on finding another one expired or removed. But certificates are public. So a
    // dial goes on until the other side has proved its key, and shake_hands() refuses it then.
    const bool awaits_proof =
        SSL_is_server(tls.ssl_) == 0 && tls.own_.is_member && is_mate(tls, other);
    if (fine == 0) {
      tls.complaint_ = complain(store, tls.credentials_->now_s());
      tls.other_expired_ = is_of_time(X509_STORE_CTX_get_error(store));
      // Two times that OpenSSL tells apart. The other side should hear the same of both.
      if (tls.other_expired_) X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_HAS_EXPIRED);
      return tls.other_expired_ && awaits_proof ? 1 : 0;
    }
    if (X509_STORE_CTX_get_error_depth(store) > 0 || tls.other_expired_) return 1;
    tls.complaint_ = why_not(tls, other);
    if (!tls.complaint_.empty()) {
      X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REJECTED);
      return 0;
    }
    tls.complaint_ = tls.credentials_->objection(other);
    if (tls.complaint_.empty() || (awaits_proof && tls.credentials_->was_only_removed(other)))
      return 1;
    X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REVOKED);
    return 0;
  }

  static bool is_of_time(int error) {
    return error == X509_V_ERR_CERT_HAS_EXPIRED || error == X509_V_ERR_CERT_NOT_YET_VALID;
  }
  /// Whether this is another member of the own cluster.
  static bool is_mate(const Tls& tls, const Identity& other) {
    return other.is_member && other.cluster == tls.own_.cluster;
  }
  /// Why the owner of a genuine certificate may not be on this connection; empty: he may.
  static std::string why_not(const Tls& tls, const Identity& other) {
    if (tls.admits_ == Admits::kMembers && !other.is_member)
      return "'" + other.name + "' is not a member, and only members may be here";
    if (!other.of_one_cluster) return "";
    if (other.cluster.empty())
      return "the certificate of '" + other.name + "' has OU=member or OU=client, but no O";
    // An authority may serve several clusters. A client that names none may use each.
    const bool goes_anywhere = !tls.own_.of_one_cluster && SSL_is_server(tls.ssl_) == 0;
    if (goes_anywhere || other.cluster == tls.own_.cluster) return "";
    return "the certificate of '" + other.name + "' is of the cluster '" + other.cluster +
           "', this one is '" + tls.own_.cluster + "'";
  }

  /// In TLS 1.2 the groups of the key exchange also limit the curves of the client's certificate.
  static int greet_client(SSL* ssl, int*, void*) {
    const unsigned char* versions = nullptr;
    std::size_t size = 0;
    SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_supported_versions, &versions, &size);
    for (std::size_t at = 1; at + 1 < size; at += 2) {
      if ((versions[at] << 8 | versions[at + 1]) == TLS1_3_VERSION) return SSL_CLIENT_HELLO_SUCCESS;
    }
    SSL_set1_groups_list(ssl, "X25519:P-256:P-384:P-521");
    SSL_set_options(ssl, SSL_OP_CIPHER_SERVER_PREFERENCE);
    return SSL_CLIENT_HELLO_SUCCESS;
  }

  /// HTTP/2 comes first: a proxy offers both protocols, and gRPC needs this one. The port for
  /// people and probes, which admits everybody, has only HTTP/1.1.
  static int choose_protocol(SSL* ssl, const unsigned char** chosen, unsigned char* chosen_size,
                             const unsigned char* offered, unsigned offered_size, void*) {
    static constexpr unsigned char kBoth[] = "\x02h2\x08http/1.1";
    const unsigned skipped = tls_of(ssl).admits_ == Admits::kCertified ? 0 : 3;
    unsigned char* found = nullptr;
    if (SSL_select_next_proto(&found, chosen_size, kBoth + skipped, sizeof kBoth - 1 - skipped,
                              offered, offered_size) != OPENSSL_NPN_NEGOTIATED)
      return SSL_TLSEXT_ERR_NOACK;
    *chosen = found;
    return SSL_TLSEXT_ERR_OK;
  }
};

// ---- One connection ----

namespace {
Status cannot_begin() {
  return {Code::kUnavailable, "TLS cannot begin: OpenSSL lacks memory, or was shut down"};
}
}  // namespace

void keep_tls_until_exit() {
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
}

Tls::Tls(std::shared_ptr<const void> context, ssl_st* ssl)
    : context_(std::move(context)), ssl_(ssl) {
  BIO* in = BIO_new(BIO_s_mem());
  BIO* out = BIO_new(BIO_s_mem());
  if (ssl_ == nullptr || in == nullptr || out == nullptr) {
    BIO_free(in);
    BIO_free(out);
    SSL_free(std::exchange(ssl_, nullptr));  // so the handshake fails
    return;
  }
  BIO_set_mem_eof_return(in, -1);  // an empty buffer means "later", not "the end"
  SSL_set_bio(ssl_, in, out);
  SSL_set_ex_data(ssl_, slot_of_tls(), this);
}

Tls::~Tls() {
  SSL_free(ssl_);
}

void Tls::take_output(std::vector<char>& to) {
  BIO* out = SSL_get_wbio(ssl_);
  const std::size_t before = to.size();
  to.resize(before + BIO_ctrl_pending(out));
  if (to.size() > before) BIO_read(out, to.data() + before, static_cast<int>(to.size() - before));
}

bool may_be_about_clocks(std::string_view refusal) {
  return refusal.find(kClockHere) != std::string_view::npos;
}

/// The other side takes our certificate for expired, or for not valid yet.
std::string Tls::refusal_of_time() const {
  const std::uint64_t now_s = credentials_->now_s();
  if (own_.expires_s <= now_s)
    return "the other side refuses this connection: the certificate of '" + own_.name +
           "' expired at " + text_of(own_.expires_s);
  if (const ChainEnd end = credentials_->chain_end();
      !end.authority.empty() && end.expires_s <= now_s) {
    return "the other side refuses this connection: the CA '" + end.authority + "' expired at " +
           text_of(end.expires_s);
  }
  if (other_ != nullptr && other_->is_member) credentials_->note(Dispute::kTime, other_->name);
  return "one clock is wrong: " +
         (other_ == nullptr ? "the other side" : "'" + other_->name + "'") +
         " takes the certificate of '" + own_.name + "' for expired, or for not valid yet, and " +
         kClockHere + text_of(now_s);
}

std::string Tls::refusal_as_revoked() const {
  if (other_ != nullptr && other_->is_member) credentials_->note(Dispute::kRevoked, other_->name);
  return "the other side refuses this connection: the certificate of '" + own_.name +
         "' was revoked, or its member was removed";
}

void Tls::note_proved_refusal() const {
  const Identity other = identity_of(SSL_get0_peer_certificate(ssl_));
  {
    const std::lock_guard lock(credentials_->mutex_);
    if (credentials_->revocations_.has_certificate(other.serial)) return;  // its key may be stolen
    if (!other_expired_) credentials_->removed_at_[address_] = {other.name, base::boot_ms()};
  }
  if (other_expired_) credentials_->note(Dispute::kExpired, other.name);
}

/// What to tell people after a call of OpenSSL has failed.
Status Tls::failure() const {
  // The names in a certificate may be long, and whoever shows it has chosen them.
  if (!complaint_.empty()) return refused(base::excerpt(complaint_, 500));
  const unsigned long error = ERR_peek_last_error();
  const char* known = ERR_reason_error_string(error);
  const std::string reason = known == nullptr ? "the connection was cut short" : known;
  switch (ERR_GET_LIB(error) == ERR_LIB_SSL ? ERR_GET_REASON(error) : 0) {
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      return refused("the other side has shown no certificate");
    case SSL_R_WRONG_VERSION_NUMBER:
    case SSL_R_HTTP_REQUEST:
      return refused("the other side does not use TLS");
    case SSL_R_UNSUPPORTED_PROTOCOL:
      return refused(std::string("the other side offers only versions of TLS before ") +
                     (admits_ == Admits::kCertified ? "1.2" : "1.3"));
    case SSL_R_TLSV1_ALERT_PROTOCOL_VERSION:
      return refused(
          "the port there does not use TLS, and this side does: leave out --certs "
          "(HOLDFAST_CERTS), or start the member there with --certs DIR");
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
      return refused(refusal_of_time());
    case SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED:
      return refused(refusal_as_revoked());
    case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED:
      return refused(
          "the other side refuses this connection: it requires a certificate. A password is "
          "enough only if the member runs with --client-cert-auth=false, and authentication is on");
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
      return refused("the other side refuses this connection: " + reason);
    default:
      return {Code::kUnavailable, "TLS: " + reason};
  }
}

Result<bool> Tls::shake_hands(std::string_view received, std::vector<char>& to_send) {
  if (ssl_ == nullptr) return cannot_begin();
  if (fails_ && !received.empty())
    return Status(Code::kUnavailable, "an injected fault lets this TLS handshake fail");
  if (!received.empty())
    BIO_write(SSL_get_rbio(ssl_), received.data(), static_cast<int>(received.size()));
  ERR_clear_error();
  const int done = SSL_do_handshake(ssl_);
  const int error = done == 1 ? SSL_ERROR_NONE : SSL_get_error(ssl_, done);
  if (done == 1 && !complaint_.empty()) {
    note_proved_refusal();
    return failure();  // without our last message, so the other side has no connection either
  }
  const Status why = error == SSL_ERROR_NONE ? Status::ok() : failure();
  // OpenSSL says nothing to somebody who does not speak TLS, who would wait for an answer then.
  const int reason = ERR_GET_REASON(ERR_peek_last_error());
  take_output(to_send);
  if (error == SSL_ERROR_NONE) {
    // Not earlier: everybody can show the certificate of a member, which is public. Only the end of
    // the handshake proves that the other side has its key.
    const X509* certificate = SSL_get0_peer_certificate(ssl_);
    if (certificate == nullptr) return true;
    other_ = std::make_unique<Identity>(identity_of(certificate));
    const std::string& token = credentials_->token_;
    if (other_->of_one_cluster && !token.empty()) other_->cluster = token;
    return true;
  }
  if (error == SSL_ERROR_WANT_READ) return false;
  const std::string_view answer = reason == SSL_R_HTTP_REQUEST           ? kHttpAnswer
                                  : reason == SSL_R_WRONG_VERSION_NUMBER ? kOnlyOneSpeaksTls
                                                                         : "";
  if (SSL_is_server(ssl_) == 1) to_send.insert(to_send.end(), answer.begin(), answer.end());
  return why;
}

std::string Tls::objection() const {
  if (other_ != nullptr) return credentials_->objection(*other_);
  const bool lacks_one = admits_ == Admits::kCertified && credentials_->requires_certificates_;
  return lacks_one ? "the other side has shown no certificate" : "";
}

bool Tls::is_version_1_2() const {
  return SSL_version(ssl_) == TLS1_2_VERSION;
}

/// OpenSSL gets the bytes record by record, so that its own buffers stay small.
Status Tls::decrypt(std::string_view received, std::vector<char>& plain) {
  Status status;
  do {
    const std::string_view part = received.substr(0, kRecordBytes);
    received.remove_prefix(part.size());
    status = decrypt_part(part, plain);
  } while (status.is_ok() && !received.empty());
  release_if_large(SSL_get_rbio(ssl_));
  return status;
}

Status Tls::decrypt_part(std::string_view received, std::vector<char>& plain) {
  if (!received.empty())
    BIO_write(SSL_get_rbio(ssl_), received.data(), static_cast<int>(received.size()));
  char record[kRecordBytes];  // to read into `plain` would zero that much for each small message
  for (;;) {
    ERR_clear_error();
    const int got = SSL_read(ssl_, record, kRecordBytes);
    plain.insert(plain.end(), record, record + std::max(got, 0));
    if (got > 0) continue;
    const int error = SSL_get_error(ssl_, got);
    // OpenSSL has written a refusal. It would go on, and the refusals would pile up.
    if (error == SSL_ERROR_WANT_READ && is_version_1_2() &&
        BIO_ctrl_pending(SSL_get_wbio(ssl_)) > 0)
      return {Code::kUnavailable, "TLS: the other side asks for a renegotiation"};
    ended_ = ended_ || error == SSL_ERROR_ZERO_RETURN;
    // OpenSSL has stopped after a change of keys, although there is more to read.
    if (error == SSL_ERROR_WANT_READ && BIO_ctrl_pending(SSL_get_rbio(ssl_)) > 0) {
      if (++key_changes_ <= kMostKeyChanges) continue;
      return {Code::kUnavailable, "TLS: the other side changes its keys again and again"};
    }
    if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_ZERO_RETURN) return Status::ok();
    return failure();
  }
}

bool Tls::encrypt(std::vector<char>& bytes) {
  constexpr std::size_t kOverheadBytes = 32;  // of a record
  ERR_clear_error();
  const std::vector<char> plain = bytes;
  bytes.clear();
  bytes.reserve(plain.size() + (plain.size() / kRecordBytes + 1) * kOverheadBytes);
  for (std::size_t at = 0; at < plain.size(); at += kRecordBytes) {
    const int size = static_cast<int>(std::min<std::size_t>(plain.size() - at, kRecordBytes));
    if (SSL_write(ssl_, plain.data() + at, size) != size) return false;
    take_output(bytes);
  }
  release_if_large(SSL_get_wbio(ssl_));
  return true;
}

std::vector<char> Tls::farewell() {
  std::vector<char> bytes;
  SSL_shutdown(ssl_);
  take_output(bytes);
  return bytes;
}

// ---- Certificates ----

struct Credentials::Loaded {
  std::unique_ptr<SSL_CTX, FreeContext> context;
  bool has_certificate = false;  // false: `own` and `end` are empty
  Identity own;
  ChainEnd end;
  std::string stamp;

  static Result<std::shared_ptr<const Loaded>> read(const std::string& folder, bool may_prompt,
                                                    bool needs_certificate) {
    auto loaded = std::make_shared<Loaded>();
    loaded->stamp = stamp_of(folder);
    loaded->context.reset(SSL_CTX_new(TLS_method()));
    SSL_CTX* context = loaded->context.get();
    if (context == nullptr) return cannot_begin();
    const std::string authority = folder + "/ca.crt";
    Status status = load_authority(context, authority);
    const std::string certificate = folder + "/tls.crt", key = folder + "/tls.key";
    std::error_code ignored;
    loaded->has_certificate = needs_certificate || std::filesystem::exists(certificate, ignored) ||
                              std::filesystem::exists(key, ignored);
    if (status.is_ok() && loaded->has_certificate)
      status = load_key_pair(context, certificate, key, may_prompt);
    if (!status.is_ok()) return status;
    // A chain may then end at any certificate of the file. Otherwise it goes on to its root, whose
    // end and constraints count.
    if (trusts_an_intermediate_alone(context))
      X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
    // Clients with several certificates choose one by the authorities that the server names.
    SSL_CTX_set_client_CA_list(context, SSL_load_client_CA_file(authority.c_str()));
    SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
    // For the ports that take TLS 1.2. A resumed session would skip the check of its certificate.
    SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
    if (SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20") != 1)
      return refused("OpenSSL on this machine lacks ECDHE with AES-GCM, which TLS needs here");
    SSL_CTX_set_client_hello_cb(context, TlsCallbacks::greet_client, nullptr);
    // The other side chooses the group of the key exchange. By default OpenSSL also takes
    // ffdhe8192, which costs hundreds of times as much. So a stranger with few messages could
    // occupy the loop.
    if (SSL_CTX_set1_groups_list(context, "X25519:P-256:P-384") != 1)
      return refused("OpenSSL on this machine lacks X25519, P-256 or P-384, which TLS needs here");
    SSL_CTX_set_num_tickets(context, 0);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
    // So SSL_read() returns after each change of keys, and decrypt() can count them.
    SSL_CTX_clear_mode(context, SSL_MODE_AUTO_RETRY);
    SSL_CTX_set_alpn_select_cb(context, TlsCallbacks::choose_protocol, nullptr);
    if (loaded->has_certificate) {
      loaded->own = identity_of(SSL_CTX_get0_certificate(context));
      loaded->end = chain_end_of(context);
    }
    return std::shared_ptr<const Loaded>(std::move(loaded));
  }
};

Result<std::shared_ptr<Credentials>> Credentials::load(const std::string& folder,
                                                       bool has_password) {
  auto loaded = Loaded::read(folder, /*may_prompt=*/true, !has_password);
  if (!loaded) return loaded.status();
  std::shared_ptr<Credentials> credentials(new Credentials(folder));
  credentials->loaded_ = std::move(loaded).value();
  return credentials;
}

std::shared_ptr<const Credentials::Loaded> Credentials::loaded() const {
  const std::lock_guard lock(mutex_);
  return loaded_;
}

Result<bool> Credentials::refresh() {
  const auto before = loaded();
  if (stamp_of(folder_) == before->stamp) return false;
  auto fresh = Loaded::read(folder_, /*may_prompt=*/false, before->has_certificate);
  if (!fresh) return fresh.status();
  const Identity &old = before->own, &now = fresh.value()->own;
  if (now.is_member != old.is_member || now.cluster != old.cluster || now.name != old.name) {
    return refused(folder_ + "/tls.crt is now the certificate of " + text_of(now) +
                   ", and this process is " + text_of(old));
  }
  const std::lock_guard lock(mutex_);
  loaded_ = std::move(fresh).value();
  return true;
}

Identity Credentials::own() const {
  return loaded()->own;
}
std::uint64_t Credentials::expires_s() const {
  return loaded()->own.expires_s;
}
ChainEnd Credentials::chain_end() const {
  return loaded()->end;
}

std::uint64_t Credentials::now_s() const {
  return (clock_ ? clock_() : base::wall_ms()) / 1000;
}

void Credentials::refuse(Revocations revocations) {
  const std::lock_guard lock(mutex_);
  revocations_ = std::move(revocations);
}

std::string Credentials::objection(const Identity& other) const {
  const std::string whose = "the certificate of '" + other.name + "' ";
  if (other.expires_s <= now_s()) return whose + "expired at " + text_of(other.expires_s);
  const std::lock_guard lock(mutex_);
  if (revocations_.has_certificate(other.serial)) return whose + "was revoked";
  const bool removed =
      other.is_member && revocations_.has_removed(other.name, token_, loaded_->own.cluster);
  return removed ? "'" + other.name + "' was removed from the cluster" : "";
}

bool Credentials::was_only_removed(const Identity& other) const {
  const std::lock_guard lock(mutex_);
  return other.expires_s > now_s() && !revocations_.has_certificate(other.serial) &&
         revocations_.has_removed(other.name, token_, loaded_->own.cluster);
}

std::string Credentials::removed_member_at(const std::string& address) const {
  const std::uint64_t now_ms = base::boot_ms();
  const std::lock_guard lock(mutex_);
  std::erase_if(removed_at_,
                [&](const auto& each) { return each.second.second + kDisputeMs < now_ms; });
  const auto found = removed_at_.find(address);
  return found == removed_at_.end() ? "" : found->second.first;
}

void Credentials::note(Dispute about, const std::string& member) const {
  const std::lock_guard lock(mutex_);
  disputes_[{about, member}] = base::boot_ms();
}

std::vector<std::string> Credentials::disputes(Dispute about) const {
  const std::uint64_t now_ms = base::boot_ms();
  const std::lock_guard lock(mutex_);
  std::erase_if(disputes_, [&](const auto& each) { return each.second + kDisputeMs < now_ms; });
  std::vector<std::string> members;
  for (const auto& [what, at_ms] : disputes_)
    if (what.first == about) members.push_back(what.second);
  return members;
}

/// Whether the injected fault meets this handshake. The multiples of the golden ratio are spread so
/// evenly that the share is right after a few handshakes.
bool Credentials::draw_failure() const {
  constexpr std::uint32_t kGoldenRatio = 0x9e3779b9;
  if (failing_ == nullptr || !failing_->on()) return false;
  const std::uint64_t drawn = draws_.fetch_add(kGoldenRatio, std::memory_order_relaxed);
  if (drawn * 100 >> 32 >= failing_->strength()) return false;
  failing_->hit();
  return true;
}

std::unique_ptr<Tls> Credentials::make_tls() const {
  const auto current = loaded();
  auto tls = std::make_unique<Tls>(current, SSL_new(current->context.get()));
  tls->credentials_ = shared_from_this();
  tls->own_ = current->own;
  if (tls->ssl_ == nullptr) return tls;
  X509_VERIFY_PARAM_set_time(SSL_get0_param(tls->ssl_), static_cast<std::time_t>(now_s()));
  return tls;
}

std::unique_ptr<Tls> Credentials::for_dialling(std::string address) {
  if (base::boot_ms() >= next_look_ms_) {
    next_look_ms_ = base::boot_ms() + kLookMs;
    (void)refresh();  // if the new files cannot be used, the old certificate may still be valid
  }
  auto tls = make_tls();
  if (tls->ssl_ == nullptr) return tls;
  tls->address_ = std::move(address);
  SSL_set_connect_state(tls->ssl_);
  SSL_set_verify(tls->ssl_, SSL_VERIFY_PEER, TlsCallbacks::verify);
  return tls;
}

std::unique_ptr<Tls> Credentials::for_accepting(Admits admits) const {
  auto tls = make_tls();
  if (tls->ssl_ == nullptr) return tls;
  tls->admits_ = admits;
  tls->fails_ = draw_failure();
  SSL_set_accept_state(tls->ssl_);
  int mode = SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
  if (admits == Admits::kAnybody) mode = SSL_VERIFY_NONE;
  if (admits == Admits::kCertified) {
    SSL_set_min_proto_version(tls->ssl_, TLS1_2_VERSION);
    if (!requires_certificates_) mode = SSL_VERIFY_PEER;
  }
  SSL_set_verify(tls->ssl_, mode, TlsCallbacks::verify);
  return tls;
}

namespace {
std::mutex process_mutex;
std::shared_ptr<Credentials> of_process;
}  // namespace

void set_process_credentials(std::shared_ptr<Credentials> credentials) {
  const std::lock_guard lock(process_mutex);
  of_process = std::move(credentials);
}

std::shared_ptr<Credentials> process_credentials() {
  const std::lock_guard lock(process_mutex);
  return of_process;
}

}  // namespace net
