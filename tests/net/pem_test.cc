// Certificates and keys as people have them: each works, or the error names the cause.
#include "net/pem.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/pem.h>

#include <filesystem>
#include <fstream>
#include <regex>

#include "net/authority.h"
#include "net/tls.h"
#include "tests/conformance/scratch.h"

namespace net {
namespace {

using testing::HasSubstr;

class PemTest : public testing::Test {
 protected:
  PemTest() {
    put("ca.crt", authority_.certificate);
    put("tls.crt", own_.certificate);
    put("tls.key", own_.key);
  }

  /// By a rename, so that the file counts as changed however coarse its time is.
  void put(const std::string& name, const std::string& text) {
    std::ofstream(folder_.path() + "/new", std::ios::binary) << text;
    std::filesystem::rename(folder_.path() + "/new", folder_.path() + "/" + name);
  }
  std::string error() { return Credentials::load(folder_.path()).status().detail(); }

  /// Takes the key over. `write` puts it into a BIO.
  template <typename Write>
  static std::string text_of_key(EVP_PKEY* key, Write write) {
    BIO* out = BIO_new(BIO_s_mem());
    write(out, key);
    char* data = nullptr;
    const auto size = static_cast<std::size_t>(BIO_get_mem_data(out, &data));
    std::string text(data, size);
    BIO_free(out);
    EVP_PKEY_free(key);
    return text;
  }
  static std::string pem_of(EVP_PKEY* key, const EVP_CIPHER* cipher = nullptr) {
    return text_of_key(key, [&](BIO* out, EVP_PKEY* it) {
      PEM_write_bio_PKCS8PrivateKey(out, it, cipher, "secret", 6, nullptr, nullptr);
    });
  }

  const conformance::ScratchDirectory folder_;
  const CertificateTexts authority_ = make_authority("demo", 30).value();
  const CertificateTexts own_ =
      make_certificate(authority_, {.is_member = true, .name = "n1"}).value();
};

TEST_F(PemTest, AKeyOfAnotherPairIsRefusedAndTheOldPairStays) {
  const auto running = Credentials::load(folder_.path()).value();
  const std::string serial = running->own().serial;
  for (EVP_PKEY* key : {EVP_RSA_gen(2048), EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"),
                        EVP_EC_gen("P-384"), EVP_EC_gen("P-256")}) {
    put("tls.key", pem_of(key));
    EXPECT_THAT(error(), HasSubstr("tls.key: it is not the key of"));
    EXPECT_THAT(running->refresh().status().detail(), HasSubstr("it is not the key of"));
    EXPECT_EQ(running->own().serial, serial);
  }
  const auto renewed = make_certificate(authority_, {.is_member = true, .name = "n1"}).value();
  put("tls.key", renewed.key);
  put("tls.crt", renewed.certificate);
  EXPECT_TRUE(running->refresh().value());
  EXPECT_EQ(running->own().serial, renewed.serial);
}

TEST_F(PemTest, FilesFromWindowsWork) {
  const auto saved = [](const std::string& text) {
    return "\xef\xbb\xbf" + std::regex_replace(text, std::regex("\n"), "\r\n");
  };
  put("ca.crt", saved(authority_.certificate));
  put("tls.crt", saved(own_.certificate));
  put("tls.key", saved(own_.key));
  EXPECT_EQ(error(), "");
}

TEST_F(PemTest, AnErrorSaysWhatTheFileHolds) {
  const auto running = Credentials::load(folder_.path()).value();
  const std::string der = text_of_key(EVP_EC_gen("P-256"), i2d_PrivateKey_bio);
  std::string wide = "\xff\xfe";
  for (const char c : own_.key) wide += {c, '\0'};
  const std::pair<std::string, const char*> keys[] = {
      {pem_of(EVP_EC_gen("P-256"), EVP_aes_256_cbc()), "encrypted"},
      {der, "DER"},
      {wide, "UTF-16"},
      {"\n", "empty"},
      {"LS0tLS1CRUdJTiBQUklW", "base64"},
      {own_.certificate, "no private key"},
      {own_.key.substr(0, 100), "whole"}};
  for (const auto& [text, cause] : keys) {
    put("tls.key", text);
    EXPECT_THAT(running->refresh().status().detail(),
                testing::AllOf(HasSubstr("tls.key: "), HasSubstr(cause)));
  }
  put("tls.crt", own_.key);
  EXPECT_THAT(error(), HasSubstr("tls.crt: it holds a private key"));
  put("ca.crt", der);
  EXPECT_THAT(error(), HasSubstr("ca.crt: it is binary"));
  std::filesystem::remove(folder_.path() + "/ca.crt");
  EXPECT_THAT(error(), HasSubstr("ca.crt: No such file"));
}

TEST_F(PemTest, AnAuthoritySignsOnlyWithItsOwnKey) {
  const auto made = make_certificate({authority_.certificate, own_.key}, {.name = "me"});
  EXPECT_THAT(made.status().detail(), HasSubstr("is not the key of its ca.crt"));
}

}  // namespace
}  // namespace net
