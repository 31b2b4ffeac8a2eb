#include "client/certificate_files.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "base/clock.h"
#include "base/partial_file.h"
#include "base/text.h"

namespace client {

using base::Result;
using base::Status;

namespace {

constexpr const char* kAuthority = "/ca.crt";
constexpr const char* kAuthorityKey = "/ca.key";
/// What the authority has signed: a line for each certificate, with its number, when it ends in
/// seconds since 1970, and the name.
constexpr const char* kIssued = "/ca.issued";

Status wrong(const std::string& why) {
  return {base::Code::kInvalidArgument, why};
}

Status write_file(const std::string& path, const std::string& text) {
  const Status status = base::write_file(path, text);
  return status.is_ok() ? status : wrong(status.detail());
}

/// The authority's certificate is no secret, and programs of other users need it.
Status write_authority(const std::string& folder, const std::string& text) {
  const std::string path = folder + kAuthority;
  const Status status = write_file(path, text);
  if (!status.is_ok() || ::chmod(path.c_str(), 0644) == 0) return status;
  return wrong("cannot make " + path + " readable: " + std::strerror(errno));
}

Result<std::string> read_file(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::ostringstream text;
  if (!(text << file.rdbuf()))
    return wrong("cannot read " + path + ": make it with `holdfast cert ca --cluster-token TOKEN`");
  return text.str();
}

/// A new folder gets `mode`. One that is there keeps its mode. It is refused if
/// somebody else could exchange the files in it. But root may use anybody's folder: with sudo it
/// mostly belongs to who has called it.
Status make_folder(const std::string& path, mode_t mode) {
  std::error_code error;
  const std::filesystem::path parent = std::filesystem::path(path).parent_path();
  if (!parent.empty()) std::filesystem::create_directories(parent, error);
  if (!error && ::mkdir(path.c_str(), mode) == 0) return Status::ok();
  struct stat there {};
  const bool exists = !error && errno == EEXIST && ::stat(path.c_str(), &there) == 0;
  if (!exists || !S_ISDIR(there.st_mode)) {
    return wrong("cannot make the folder " + path + ": " +
                 (error ? error.message() : std::strerror(exists ? ENOTDIR : errno)));
  }
  if (::geteuid() != 0 && there.st_uid != ::geteuid())
    return wrong(path + " belongs to another user, who could exchange what is in it");
  if ((there.st_mode & (S_IWGRP | S_IWOTH)) != 0)
    return wrong("other users can exchange what is in " + path + ": run `chmod go-w " +
                 base::shell_word(path) + "`");
  return Status::ok();
}

/// Commands that use one authority take turns. Otherwise a line of kIssued could get lost, or a key
/// be stored beside the certificate of another.
class AuthorityLock {
 public:
  explicit AuthorityLock(const std::string& folder)
      : descriptor_(::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)) {
    if (descriptor_ >= 0) (void)::flock(descriptor_, LOCK_EX);
  }
  ~AuthorityLock() {
    if (descriptor_ >= 0) ::close(descriptor_);
  }
  AuthorityLock(const AuthorityLock&) = delete;
  AuthorityLock& operator=(const AuthorityLock&) = delete;

 private:
  const int descriptor_;
};

/// Before the certificate is written: whoever has it can then always be shut out.
Status remember(const std::string& folder, const std::string& name,
                const net::CertificateTexts& made) {
  std::string all;
  if (std::filesystem::exists(folder + kIssued)) {
    auto before = read_file(folder + kIssued);
    if (!before.is_ok()) return before.status();
    all = std::move(before).value();
  }
  return write_file(folder + kIssued,
                    all + made.serial + " " + std::to_string(made.expires_s) + " " + name + "\n");
}

}  // namespace

Status make_authority_files(const std::string& folder, const std::string& cluster_token,
                            std::uint32_t days) {
  const auto made = net::make_authority(cluster_token, days);
  if (!made) return made.status();
  Status status = make_folder(folder, 0711);
  const AuthorityLock lock(folder);
  const std::string key = folder + kAuthorityKey;
  if (std::filesystem::exists(key))
    return wrong(key +
                 " exists. A new CA would make all certificates useless that the old one "
                 "has signed; remove the file if you want that");
  if (status.is_ok()) status = write_file(key, made->key);
  return status.is_ok() ? write_authority(folder, made->certificate) : status;
}

Status make_certificate_files(const std::string& folder, const net::CertificateOptions& options) {
  const AuthorityLock lock(folder);
  const auto authority = read_file(folder + kAuthority);
  if (!authority) return authority.status();
  const auto key = read_file(folder + kAuthorityKey);
  if (!key) return key.status();
  const auto made = net::make_certificate({authority.value(), key.value()}, options);
  if (!made) return made.status();
  const std::string own = folder + "/" + options.name;
  Status status = remember(folder, options.name, made.value());
  if (status.is_ok()) status = make_folder(own, 0700);
  if (status.is_ok()) status = write_file(own + "/tls.key", made->key);
  if (status.is_ok()) status = write_file(own + "/tls.crt", made->certificate);
  return status.is_ok() ? write_authority(own, authority.value()) : status;
}

Result<std::vector<std::string>> issued_certificates(const std::string& folder,
                                                     const std::string& name) {
  const auto all = read_file(folder + kIssued);
  if (!all) return wrong("cannot read " + folder + kIssued + ": --dir names the CA's folder");
  std::istringstream lines(all.value());
  std::vector<std::string> serials;
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    std::string serial, owner;
    std::uint64_t expires_s = 0;
    words >> serial >> expires_s >> std::ws;
    std::getline(words, owner);
    if (owner == name && expires_s > base::wall_ms() / 1000) serials.push_back(serial);
  }
  if (serials.empty())
    return wrong("the CA in " + folder + " has signed no certificate for '" + name +
                 "' that is still valid");
  return serials;
}

}  // namespace client
