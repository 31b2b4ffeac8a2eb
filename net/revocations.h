// Which certificates the members of a cluster refuse although they are valid: those that an
// operator has revoked, and those of removed members. The Raft configuration stores this list as a
// text. So every member has it, and knows it as soon as it starts. A restore keeps the list, and
// notes in it which cluster it came from, since certificates go on naming that one. The list also
// has the cluster's id, because each release preserves it there. Plain data; any thread.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "base/ids.h"

namespace net {

class Revocations {
 public:
  /// So many removed members are remembered. If there are more, the oldest one is forgotten.
  static constexpr std::size_t kMostMembers = 256;
  /// So many bytes of text() may name certificates. The configuration takes 16 KiB. The rest is for
  /// removed members, so that a member can always be removed.
  static constexpr std::size_t kCertificatesBytes = 10 << 10;
  static constexpr std::size_t kTextBytes = 16 << 10;

  Revocations() = default;
  /// Takes what text() has returned.
  explicit Revocations(const std::string& text);
  std::string text() const;

  /// `serial`: the number of the certificate, as Identity::serial has it.
  void add_certificate(const std::string& serial);
  void remove_certificate(const std::string& serial);
  bool has_certificate(const std::string& serial) const;
  std::size_t certificates() const;
  /// How many more certificates fit, if their numbers are as long as the longest so far.
  std::size_t room() const;
  /// Whether all but the removed members take no more than kCertificatesBytes.
  bool is_within_bounds() const;
  /// The member was removed, so every certificate with its name is refused, until it is a member
  /// again.
  void add_member(base::MemberId id);
  void remove_member(base::MemberId id);
  bool has_member(base::MemberId id) const;

  /// The id that was drawn for the cluster. Zero: none was. Setting zero removes it.
  base::ClusterId cluster() const;
  void set_cluster(base::ClusterId cluster);

  /// The cluster whose token has the hash `from` goes on with another token. Call remove_member()
  /// for its new members next.
  void add_restore(base::ClusterId from, const std::string& token);
  bool is_restored() const;
  /// Whether the cluster once had a token with this hash, any number of restores ago.
  bool descends_from(base::ClusterId cluster) const;
  /// Whether the member with this name was removed and has not come back, under any token that the
  /// cluster has had. `token` is that of today, and `certified` the one in its certificates.
  bool has_removed(const std::string& name, const std::string& token,
                   const std::string& certified) const;

 private:
  bool has(const std::string& word) const;
  void add(const std::string& word);
  bool has_prefix(const std::string& prefix) const;
  std::size_t bounded_bytes() const;
  void forget_old_members();

  /// Oldest first: "certificate:SERIAL", "member:ID", "restore:FROM:TOKEN", "cluster:ID", all in
  /// hex. After a restore "added:ID" stands for each member; it outweighs a removal under an
  /// earlier token.
  std::vector<std::string> words_;
};

}  // namespace net
