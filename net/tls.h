// TLS: the certificates of this process, and the encryption of one connection. Only net/tls.cc
// knows OpenSSL. net/handshake.h uses this for each new connection.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/fault_switch.h"
#include "base/status.h"
#include "net/revocations.h"

struct ssl_st;

namespace net {

/// What a certificate says of its owner. `holdfast cert` writes it into the subject: the name as
/// CN, the cluster token as O, and "member" or "client" as OU. Any other certificate is that of a
/// client which belongs to no one cluster; its O means nothing here.
struct Identity {
  bool is_member = false;
  std::string cluster;
  std::string name;
  std::string serial = {};      // its number, in the digits that `openssl x509 -serial` shows
  std::uint64_t expires_s = 0;  // when it ends, in seconds since 1970
  bool of_one_cluster = false;  // an OU is "member" or "client"; otherwise `cluster` is empty
};

/// The certificate that ends first, of the own one and the authorities above it. In seconds since
/// 1970.
struct ChainEnd {
  std::uint64_t begins_s = 0;
  std::uint64_t expires_s = 0;
  std::string authority;  // its name; empty: it is the own certificate
};

/// Who may connect to a port. Without certificates every port admits everybody.
enum class Admits : std::uint8_t {
  kMembers,    // the other members of the cluster
  kCertified,  // whoever shows a certificate that the cluster's authority has signed; the only
               // kind that takes TLS 1.2, and see Credentials::require_client_certificates()
  kAnybody,    // everybody; only the port itself shows a certificate
  kPlain,      // everybody, and nothing is encrypted
};

/// What two members can disagree about, so that they do not connect.
enum class Dispute : std::uint8_t {
  kTime,  // the other member takes our certificate for expired, or for not valid yet; it is valid
  kExpired,  // by the clock here, that of the other member has expired, or is not valid yet
  kRevoked,  // the other member says that the certificate of this one was revoked
};

/// If only one side speaks TLS, it sends these bytes, which both kinds of programs understand: an
/// alert of TLS that is not encrypted.
inline constexpr std::string_view kOnlyOneSpeaksTls("\x15\x03\x01\x00\x02\x02\x46", 7);
/// Whether these first bytes of a connection are the beginning of TLS.
bool begins_tls(std::string_view first);
/// Whether a wrong clock may be the cause of this refusal. It ends when that clock is set right.
bool may_be_about_clocks(std::string_view refusal);

class Credentials;

/// The encryption of one connection. It turns bytes into other bytes, and touches no socket. One
/// thread.
class Tls {
 public:
  Tls(std::shared_ptr<const void> context, ssl_st* ssl);
  ~Tls();
  Tls(const Tls&) = delete;
  Tls& operator=(const Tls&) = delete;

  /// Goes on with the handshake after these bytes from the other side; none at the beginning.
  /// Appends to `to_send` what has to be sent, also after an error. Returns true once the handshake
  /// is complete. Errors: kInvalidArgument: one side does not accept the other's certificate, or
  /// does not speak TLS, so the same will happen again; kUnavailable: any other failure. The detail
  /// says whose certificate is wrong, and how.
  base::Result<bool> shake_hands(std::string_view received, std::vector<char>& to_send);
  /// Appends to `plain` what these encrypted bytes say. Errors: as shake_hands(), because the other
  /// side may refuse our certificate only after the handshake.
  base::Status decrypt(std::string_view received, std::vector<char>& plain);
  /// Replaces the bytes by what has to be sent for them. Returns false if the connection has
  /// failed.
  bool encrypt(std::vector<char>& bytes);
  /// What has to be sent before the sending side is closed. Without it the other side cannot know
  /// whether somebody else has cut the connection short.
  std::vector<char> farewell();
  /// Whether the other side has said that it sends nothing more.
  bool ended() const { return ended_; }
  bool is_version_1_2() const;
  /// Null if the other side has shown no certificate. See also Credentials::set_cluster_token().
  const Identity* other() const { return other_.get(); }
  /// Why the certificate of the other side, or its lack, is not accepted any more; empty if it is.
  std::string objection() const;

 private:
  friend class Credentials;
  friend struct TlsCallbacks;
  base::Status decrypt_part(std::string_view received, std::vector<char>& plain);
  void take_output(std::vector<char>& to);
  base::Status failure() const;
  std::string refusal_of_time() const;
  std::string refusal_as_revoked() const;
  void note_proved_refusal() const;

  const std::shared_ptr<const void> context_;  // the certificates, which `ssl_` uses
  ssl_st* ssl_;                                // null: TLS could not begin
  std::shared_ptr<const Credentials> credentials_;
  Admits admits_ = Admits::kMembers;
  Identity own_;
  bool fails_ = false;          // an injected fault lets the handshake fail
  std::string complaint_;       // why the other side's certificate was refused; empty: it was not
  bool other_expired_ = false;  // the complaint is that it is not valid now
  std::string address_;         // that this side has dialled
  std::unique_ptr<Identity> other_;
  bool ended_ = false;
  /// How often the other side has changed its keys while it also sent more. Each change costs a few
  /// microseconds, and honest programs make one after millions of messages.
  int key_changes_ = 0;
  static constexpr int kMostKeyChanges = 1000;
};

/// The certificates of this process: a folder with ca.crt (the cluster's authority), tls.crt and
/// tls.key. `holdfast cert` makes such folders, and Kubernetes mounts secrets with the same names.
/// Any thread.
class Credentials : public std::enable_shared_from_this<Credentials> {
 public:
  /// `has_password`: for a client that needs no certificate; the folder may hold only ca.crt.
  /// Errors: kInvalidArgument, naming the file.
  static base::Result<std::shared_ptr<Credentials>> load(const std::string& folder,
                                                         bool has_password = false);

  /// Reads the files again if one of them has changed. New connections then use them; those that
  /// are open go on. Returns whether there was something new. After an error the old ones stay.
  /// Errors: as load(); also if the new certificate is not that of the same member or client.
  base::Result<bool> refresh();
  /// From now on, for_dialling() first calls refresh(), at most every kLookMs. For clients. A
  /// member has another thread for that, because its loop must not wait for a slow disk.
  void refresh_by_itself() { next_look_ms_ = 0; }
  static constexpr std::uint64_t kLookMs = 5000;
  Identity own() const;
  /// When the own certificate ends, in seconds since 1970.
  std::uint64_t expires_s() const;
  ChainEnd chain_end() const;

  /// After a restore, a cluster has another token than its certificates name. The other side must
  /// still name what the own certificate names, but Tls::other() then tells this token, so that
  /// member ids follow from it. Call it before the first loop is made.
  void set_cluster_token(std::string token) { token_ = std::move(token); }
  /// While it is false, ports of the kind kCertified also admit those who show no certificate.
  /// When it is true again, their connections end within SecuredSockets::kCheckMs.
  void require_client_certificates(bool required) { requires_certificates_ = required; }

  /// From now on, the certificates in this list are refused. Connections that use them end within
  /// SecuredSockets::kCheckMs.
  void refuse(Revocations revocations);
  /// Why a connection with the owner of this certificate must not begin, or must end; empty if it
  /// may be there. Whether the certificate is genuine is not asked here.
  std::string objection(const Identity& other) const;

  /// The members with which there was such a dispute in the last seconds. Only members whose
  /// certificate is genuine count, and only if they have proved its key.
  std::vector<std::string> disputes(Dispute about) const;
  /// The member that a dial to this address has met in the last seconds, and refused only because
  /// it was removed. It has proved its key. Empty: there was none.
  std::string removed_member_at(const std::string& address) const;

  // For injected faults. Call both before the first loop is made.
  /// Takes the time, in milliseconds since 1970, from `clock` instead of the system.
  void read_time_with(std::function<std::uint64_t()> clock) { clock_ = std::move(clock); }
  /// While the fault is on, so many percent of the handshakes at the ports of this process fail.
  void meet(base::FaultSwitch* handshakes) { failing_ = handshakes; }
  /// The time by which certificates are judged, in seconds since 1970.
  std::uint64_t now_s() const;

  std::unique_ptr<Tls> for_dialling(std::string address = "");
  /// Requires: `admits` is not kPlain.
  std::unique_ptr<Tls> for_accepting(Admits admits) const;

 private:
  friend class Tls;
  friend struct TlsCallbacks;
  struct Loaded;
  explicit Credentials(std::string folder) : folder_(std::move(folder)) {}
  std::shared_ptr<const Loaded> loaded() const;
  std::unique_ptr<Tls> make_tls() const;
  void note(Dispute about, const std::string& member) const;
  bool was_only_removed(const Identity& other) const;
  bool draw_failure() const;

  const std::string folder_;
  std::string token_;  // empty: what the own certificate names
  std::atomic<bool> requires_certificates_{true};
  std::function<std::uint64_t()> clock_;  // null: that of the system
  base::FaultSwitch* failing_ = nullptr;  // null: no fault can be injected
  mutable std::atomic<std::uint32_t> draws_{0};
  /// When for_dialling() looks for new files, by boot_ms(). The highest number: never.
  std::atomic<std::uint64_t> next_look_ms_{~std::uint64_t{0}};
  mutable std::mutex mutex_;
  // Guarded by mutex_:
  std::shared_ptr<const Loaded> loaded_;
  Revocations revocations_;
  mutable std::map<std::pair<Dispute, std::string>, std::uint64_t> disputes_;  // when, by boot_ms()
  /// By address: who, and when.
  mutable std::map<std::string, std::pair<std::string, std::uint64_t>> removed_at_;
};

/// Sets whom this process is to others. Each net::Loop that is made afterwards uses TLS. Call it
/// before the first loop is made; null: no TLS.
void set_process_credentials(std::shared_ptr<Credentials> credentials);
std::shared_ptr<Credentials> process_credentials();

/// OpenSSL frees its tables in an exit handler, while other threads may still use them. This
/// prevents that, if it comes before each other call of OpenSSL.
void keep_tls_until_exit();

}  // namespace net
