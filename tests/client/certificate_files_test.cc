// The folders that `holdfast cert` makes hold keys, so they are for their owner alone.
#include "client/certificate_files.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>

namespace client {
namespace {

namespace fs = std::filesystem;

class CertificateFiles : public testing::Test {
 protected:
  void SetUp() override {
    std::string pattern = fs::temp_directory_path() / "holdfast-certificates-XXXXXX";
    ASSERT_NE(mkdtemp(pattern.data()), nullptr);
    folder_ = pattern;
  }
  void TearDown() override { fs::remove_all(folder_); }
  std::string folder_;
};

TEST_F(CertificateFiles, AreForTheirOwnerAloneButTheAuthoritysCertificate) {
  const std::string certs = folder_ + "/deeper/certs";
  ASSERT_TRUE(make_authority_files(certs, "demo", 30).is_ok());
  ASSERT_TRUE(make_certificate_files(certs, {.name = "alice"}).is_ok());
  EXPECT_EQ(fs::status(certs).permissions() & ~fs::perms(0711), fs::perms::none);
  EXPECT_EQ(fs::status(certs + "/ca.crt").permissions(), fs::perms(0644));
  for (const char* each : {"/ca.key", "/alice", "/alice/tls.key"}) {
    const fs::perms others = fs::perms::group_all | fs::perms::others_all;
    EXPECT_EQ(fs::status(certs + each).permissions() & others, fs::perms::none) << each;
  }
}

/// It may be a folder such as /tmp, which others need.
TEST_F(CertificateFiles, ChangeNoFolderThatIsThere) {
  const std::string there = folder_ + "/there";
  fs::create_directory(there);
  fs::permissions(there, fs::perms(0755));
  ASSERT_TRUE(make_authority_files(there, "demo", 30).is_ok());
  EXPECT_EQ(fs::status(there).permissions(), fs::perms(0755));
  const std::string open = folder_ + "/open";
  fs::create_directory(open);
  fs::permissions(open, fs::perms(0777));
  const base::Status refused = make_authority_files(open, "demo", 30);
  EXPECT_NE(refused.detail().find("chmod go-w"), std::string::npos) << refused.to_string();
  EXPECT_TRUE(fs::is_empty(open));
}

/// Whoever owns a folder can exchange the files in it.
TEST_F(CertificateFiles, DoNotGoIntoTheFolderOfSomebodyElse) {
  constexpr uid_t kSomebody = 65534;
  const bool is_root = ::geteuid() == 0;
  std::string trap = "/usr";  // belongs to root
  if (is_root) {
    trap = folder_ + "/trap";
    fs::create_directory(trap);
    fs::permissions(folder_, fs::perms::all);
    fs::permissions(trap, fs::perms::all);
    ASSERT_EQ(::seteuid(kSomebody), 0);
  }
  const base::Status refused = make_authority_files(trap, "demo", 30);
  if (is_root) {
    ASSERT_EQ(::seteuid(0), 0);
  }
  EXPECT_NE(refused.detail().find("belongs to another user"), std::string::npos)
      << refused.to_string();
  EXPECT_FALSE(fs::exists(trap + "/ca.key"));
}

}  // namespace
}  // namespace client
