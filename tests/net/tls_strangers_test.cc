// Strangers who speak TLS as no program of Holdfast does. They must cost little, and pass for
// nobody.
#include <openssl/pem.h>
#include <openssl/ssl.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/check.h"
#include "base/identity.h"
#include "net/authority.h"
#include "net/tls.h"

namespace net {
namespace {

struct FreeAny {
  void operator()(SSL_CTX* context) const { SSL_CTX_free(context); }
  void operator()(SSL* ssl) const { SSL_free(ssl); }
  void operator()(X509* certificate) const { X509_free(certificate); }
  void operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }
};

class TlsStrangers : public testing::Test {
 protected:
  TlsStrangers() {
    std::string pattern = testing::TempDir() + "strangers-XXXXXX";
    CHECK(::mkdtemp(pattern.data()) != nullptr);
    const CertificateTexts n1 = certificate_of("n1");
    std::ofstream(pattern + "/ca.crt") << authority_.certificate;
    std::ofstream(pattern + "/tls.crt") << n1.certificate;
    std::ofstream(pattern + "/tls.key") << n1.key;
    n1_ = Credentials::load(pattern).value();
    std::filesystem::remove_all(pattern);
  }
  CertificateTexts certificate_of(const std::string& member) const {
    return make_certificate(authority_, {.is_member = true, .name = member}).value();
  }
  /// What a port of n1 says to this stranger: an error, or whether the handshake is complete.
  static base::Result<bool> greet(Tls& port, SSL_CTX* stranger) {
    return greet(port, connect(stranger).get());
  }
  static std::unique_ptr<SSL, FreeAny> connect(SSL_CTX* stranger) {
    std::unique_ptr<SSL, FreeAny> ssl(SSL_new(stranger));
    BIO* in = BIO_new(BIO_s_mem());
    BIO_set_mem_eof_return(in, -1);
    SSL_set_bio(ssl.get(), in, BIO_new(BIO_s_mem()));
    SSL_set_connect_state(ssl.get());
    return ssl;
  }
  static base::Result<bool> greet(Tls& port, SSL* ssl) {
    for (;;) {
      (void)SSL_do_handshake(ssl);
      const std::string sent = sent_by(ssl);
      std::vector<char> answer;
      if (sent.empty()) return false;
      const auto taken = port.shake_hands(sent, answer);
      if (!taken.is_ok() || taken.value()) return taken;
      if (!answer.empty())
        BIO_write(SSL_get_rbio(ssl), answer.data(), static_cast<int>(answer.size()));
    }
  }
  /// n1 dials "there", where this certificate is shown. Returns whether it has connected.
  bool dial(const CertificateTexts& texts, bool has_key) const {
    const std::string text = texts.certificate + texts.key;
    BIO* file = BIO_new_mem_buf(text.data(), static_cast<int>(text.size()));
    const std::unique_ptr<X509, FreeAny> shown(PEM_read_bio_X509(file, nullptr, nullptr, nullptr));
    const std::unique_ptr<EVP_PKEY, FreeAny> key(
        has_key ? PEM_read_bio_PrivateKey(file, nullptr, nullptr, nullptr) : EVP_EC_gen("P-256"));
    BIO_free(file);
    // OpenSSL takes only a key whose public half fits.
    unsigned char* point = nullptr;
    const std::size_t size =
        EVP_PKEY_get1_encoded_public_key(X509_get0_pubkey(shown.get()), &point);
    EXPECT_EQ(EVP_PKEY_set1_encoded_public_key(key.get(), point, size), 1);
    OPENSSL_free(point);
    const std::unique_ptr<SSL_CTX, FreeAny> context(SSL_CTX_new(TLS_method()));
    EXPECT_EQ(SSL_CTX_use_cert_and_key(context.get(), shown.get(), key.get(), nullptr, 1), 1);
    const auto ssl = connect(context.get());
    SSL_set_accept_state(ssl.get());
    const auto tls = n1_->for_dialling("there");
    std::vector<char> hello;
    EXPECT_TRUE(tls->shake_hands("", hello).is_ok());
    BIO_write(SSL_get_rbio(ssl.get()), hello.data(), static_cast<int>(hello.size()));
    return greet(*tls, ssl.get()).is_ok();
  }
  static std::string sent_by(SSL* ssl) {
    std::string sent(BIO_ctrl_pending(SSL_get_wbio(ssl)), '\0');
    if (!sent.empty()) BIO_read(SSL_get_wbio(ssl), sent.data(), static_cast<int>(sent.size()));
    return sent;
  }

  const CertificateTexts authority_ = make_authority("demo", 30).value();
  std::shared_ptr<Credentials> n1_;
  const std::unique_ptr<SSL_CTX, FreeAny> stranger_{SSL_CTX_new(TLS_client_method())};
};

/// An exchange of keys in the group ffdhe8192 takes so long that a few strangers would occupy the
/// loop. The file openssl.cnf may forbid some groups already, so this also tries others.
TEST_F(TlsStrangers, CannotChooseAnExpensiveExchangeOfKeys) {
  for (const char* group : {"X25519", "P-256", "P-384", "P-521", "ffdhe8192"}) {
    ASSERT_EQ(SSL_CTX_set1_groups_list(stranger_.get(), group), 1) << group;
    const auto taken = greet(*n1_->for_accepting(Admits::kAnybody), stranger_.get());
    const bool cheap = std::string(group) != "P-521" && std::string(group) != "ffdhe8192";
    EXPECT_EQ(taken.is_ok() && taken.value(), cheap) << group << ": " << taken.status().to_string();
  }
}

/// With TLS 1.2 a client may ask for new handshakes without end.
TEST_F(TlsStrangers, MustSpeakANewVersion) {
  SSL_CTX_set_max_proto_version(stranger_.get(), TLS1_2_VERSION);
  const auto taken = greet(*n1_->for_accepting(Admits::kAnybody), stranger_.get());
  ASSERT_FALSE(taken.is_ok());
  EXPECT_NE(taken.status().detail().find("before 1.3"), std::string::npos)
      << taken.status().detail();
}

TEST_F(TlsStrangers, CannotRenegotiateWhereTheOldVersionIsTaken) {
  SSL_CTX_set_max_proto_version(stranger_.get(), TLS1_2_VERSION);
  n1_->require_client_certificates(false);
  EXPECT_FALSE(greet(*n1_->for_accepting(Admits::kMembers), stranger_.get()).is_ok());
  const auto port = n1_->for_accepting(Admits::kCertified);
  const auto ssl = connect(stranger_.get());
  for (bool done = false; !done;) {
    (void)SSL_do_handshake(ssl.get());
    std::vector<char> answer;
    const auto taken = port->shake_hands(sent_by(ssl.get()), answer);
    ASSERT_TRUE(taken.is_ok() && !answer.empty()) << taken.status().to_string();
    BIO_write(SSL_get_rbio(ssl.get()), answer.data(), static_cast<int>(answer.size()));
    done = taken.value();
  }
  ASSERT_EQ(SSL_write(ssl.get(), "hello", 5), 5);
  std::vector<char> plain;
  ASSERT_TRUE(port->decrypt(sent_by(ssl.get()), plain).is_ok());
  EXPECT_EQ(std::string(plain.begin(), plain.end()), "hello");
  EXPECT_EQ(SSL_SESSION_is_resumable(SSL_get0_session(ssl.get())), 0);
  ASSERT_EQ(SSL_renegotiate(ssl.get()), 1);
  (void)SSL_do_handshake(ssl.get());
  const auto again = port->decrypt(sent_by(ssl.get()), plain);
  EXPECT_NE(again.detail().find("renegotiation"), std::string::npos) << again.to_string();
}

/// A change of keys takes few bytes, and costs the member much more than they do.
TEST_F(TlsStrangers, CannotChangeTheirKeysWithoutEnd) {
  const auto port = n1_->for_accepting(Admits::kAnybody);
  const auto ssl = connect(stranger_.get());
  const auto greeted = greet(*port, ssl.get());
  ASSERT_TRUE(greeted.is_ok() && greeted.value());
  const auto send = [&](int changes) {
    for (int i = 0; i < changes; ++i) {
      EXPECT_EQ(SSL_key_update(ssl.get(), SSL_KEY_UPDATE_NOT_REQUESTED), 1);
      EXPECT_EQ(SSL_do_handshake(ssl.get()), 1);
    }
    EXPECT_EQ(SSL_write(ssl.get(), "hello", 5), 5);
    return sent_by(ssl.get());
  };
  std::vector<char> plain;
  ASSERT_TRUE(port->decrypt(send(10), plain).is_ok());
  EXPECT_EQ(std::string(plain.begin(), plain.end()), "hello");
  const auto flood = port->decrypt(send(2000), plain);
  EXPECT_NE(flood.detail().find("changes its keys"), std::string::npos) << flood.to_string();
}

/// Whoever connects to n2 gets its certificate, and can show it to n1, but lacks its key. If n1
/// believed that this was n2, the stranger could say in the name of n2 that n1 was revoked.
TEST_F(TlsStrangers, DoNotPassForTheMemberWhoseCertificateTheyShow) {
  const std::string text = certificate_of("n2").certificate;
  BIO* file = BIO_new_mem_buf(text.data(), static_cast<int>(text.size()));
  const std::unique_ptr<X509, FreeAny> shown(PEM_read_bio_X509(file, nullptr, nullptr, nullptr));
  BIO_free(file);
  const std::unique_ptr<EVP_PKEY, FreeAny> public_key(X509_get_pubkey(shown.get()));
  ASSERT_EQ(SSL_CTX_use_certificate(stranger_.get(), shown.get()), 1);
  ASSERT_EQ(SSL_CTX_use_PrivateKey(stranger_.get(), public_key.get()), 1);
  const auto port = n1_->for_accepting(Admits::kMembers);
  const auto taken = greet(*port, stranger_.get());
  ASSERT_FALSE(taken.is_ok());
  EXPECT_NE(taken.status().detail().find("alert"), std::string::npos)
      << "the certificate was not even looked at: " << taken.status().detail();
  EXPECT_EQ(port->other(), nullptr);
}

TEST_F(TlsStrangers, DoNotPassForARemovedMember) {
  const CertificateTexts n2 = certificate_of("n2");
  EXPECT_TRUE(dial(n2, true));
  Revocations removed;
  removed.add_member(base::member_id_of("demo", "n2"));
  n1_->refuse(removed);
  EXPECT_FALSE(dial(n2, false));
  EXPECT_EQ(n1_->removed_member_at("there"), "");
  EXPECT_FALSE(dial(n2, true));
  EXPECT_EQ(n1_->removed_member_at("there"), "n2");
  EXPECT_EQ(n1_->removed_member_at("elsewhere"), "");
}

TEST_F(TlsStrangers, DoNotPassForAMemberWhoseCertificateHasExpired) {
  const CertificateOptions expired{.is_member = true, .name = "n2", .days = 0};
  const CertificateTexts n2 = make_certificate(authority_, expired).value();
  EXPECT_FALSE(dial(n2, false));
  EXPECT_FALSE(dial(make_certificate(make_authority("demo", 30).value(), expired).value(), true));
  EXPECT_TRUE(n1_->disputes(Dispute::kExpired).empty());
  EXPECT_FALSE(dial(n2, true));
  EXPECT_EQ(n1_->disputes(Dispute::kExpired), std::vector<std::string>{"n2"});
}

}  // namespace
}  // namespace net
