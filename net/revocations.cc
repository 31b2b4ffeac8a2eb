#include "net/revocations.h"

#include <algorithm>
#include <sstream>

#include "base/identity.h"

namespace net {
namespace {

constexpr char kCertificate[] = "certificate:", kMember[] = "member:";
constexpr char kRestore[] = "restore:", kAdded[] = "added:", kCluster[] = "cluster:";

/// A token may hold spaces, and a word may not.
std::string digits_of_token(const std::string& token) {
  std::string digits;
  for (const unsigned char byte : token) digits += base::to_hex(byte).substr(14);
  return digits;
}

std::string token_of_digits(const std::string& digits) {
  std::string token;
  std::uint64_t byte = 0;
  for (std::size_t at = 0; at < digits.size(); at += 2) {
    if (base::from_hex(digits.substr(at, 2), &byte)) token += static_cast<char>(byte);
  }
  return token;
}

}  // namespace

Revocations::Revocations(const std::string& text) {
  std::istringstream words(text);
  for (std::string word; words >> word;) words_.push_back(word);
}

std::string Revocations::text() const {
  std::string text;
  for (const std::string& word : words_) text += (text.empty() ? "" : " ") + word;
  return text;
}

bool Revocations::has(const std::string& word) const {
  return std::find(words_.begin(), words_.end(), word) != words_.end();
}
void Revocations::add(const std::string& word) {
  if (!has(word)) words_.push_back(word);
}
bool Revocations::has_prefix(const std::string& prefix) const {
  return std::ranges::any_of(words_, [&](const auto& word) { return word.starts_with(prefix); });
}

void Revocations::add_certificate(const std::string& serial) {
  add(kCertificate + serial);
}
void Revocations::remove_certificate(const std::string& serial) {
  std::erase(words_, kCertificate + serial);
}
bool Revocations::has_certificate(const std::string& serial) const {
  return has(kCertificate + serial);
}

std::size_t Revocations::certificates() const {
  return static_cast<std::size_t>(std::ranges::count_if(
      words_, [](const auto& word) { return word.starts_with(kCertificate); }));
}

std::size_t Revocations::room() const {
  std::size_t longest = sizeof kCertificate;
  for (const std::string& word : words_)
    if (word.starts_with(kCertificate)) longest = std::max(longest, word.size());
  return (kCertificatesBytes - std::min(kCertificatesBytes, bounded_bytes())) / (longest + 1);
}

bool Revocations::is_within_bounds() const {
  return bounded_bytes() <= kCertificatesBytes;
}

std::size_t Revocations::bounded_bytes() const {
  std::size_t bytes = 0;
  for (const std::string& word : words_)
    if (!word.starts_with(kMember)) bytes += word.size() + 1;
  return bytes;
}

void Revocations::forget_old_members() {
  const auto is_member = [](const std::string& word) { return word.starts_with(kMember); };
  auto members = static_cast<std::size_t>(std::ranges::count_if(words_, is_member));
  for (; members > kMostMembers || (members > 0 && text().size() > kTextBytes); --members)
    words_.erase(std::ranges::find_if(words_, is_member));
}

void Revocations::add_member(base::MemberId id) {
  std::erase(words_, kAdded + base::to_hex(id.value));
  add(kMember + base::to_hex(id.value));
  forget_old_members();
}
void Revocations::remove_member(base::MemberId id) {
  std::erase(words_, kMember + base::to_hex(id.value));
  if (has_prefix(kRestore)) add(kAdded + base::to_hex(id.value));
  forget_old_members();
}
bool Revocations::has_member(base::MemberId id) const {
  return has(kMember + base::to_hex(id.value));
}

base::ClusterId Revocations::cluster() const {
  std::uint64_t id = 0;
  for (const std::string& word : words_)
    if (word.starts_with(kCluster) && base::from_hex(word.substr(sizeof kCluster - 1), &id)) break;
  return base::ClusterId(id);
}
void Revocations::set_cluster(base::ClusterId cluster) {
  std::erase_if(words_, [](const std::string& word) { return word.starts_with(kCluster); });
  if (cluster) add(kCluster + base::to_hex(cluster.value));
  forget_old_members();
}

bool Revocations::is_restored() const {
  return has_prefix(kRestore);
}

void Revocations::add_restore(base::ClusterId from, const std::string& token) {
  add(kRestore + base::to_hex(from.value) + ":" + digits_of_token(token));
  forget_old_members();
}
bool Revocations::descends_from(base::ClusterId cluster) const {
  return has_prefix(kRestore + base::to_hex(cluster.value) + ":");
}

bool Revocations::has_removed(const std::string& name, const std::string& token,
                              const std::string& certified) const {
  std::vector<std::string> tokens = {certified};
  for (const std::string& word : words_) {
    if (word.starts_with(kRestore))
      tokens.push_back(token_of_digits(word.substr(word.rfind(':') + 1)));
  }
  tokens.push_back(token);
  for (auto newest = tokens.rbegin(); newest != tokens.rend(); ++newest) {
    const base::MemberId id = base::member_id_of(*newest, name);
    if (has_member(id)) return true;
    if (has(kAdded + base::to_hex(id.value))) return false;
  }
  return false;
}

}  // namespace net
