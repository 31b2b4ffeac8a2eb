#include "cli/locks/fencing.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstring>
#include <random>
#include <utility>

#include "base/cause.h"
#include "base/duration.h"
#include "base/hash.h"
#include "cli/command/ask_members.h"

namespace client::ctl {
namespace {

constexpr int kTries = 3;                       // to turn a machine off
constexpr std::uint32_t kBetweenMs = 1000;      // between two looks at another machine
constexpr std::uint32_t kTryAgainMs = 100;      // to see whether processes of this one have ended
constexpr std::uint32_t kEarlierLifeMs = 5000;  // for an earlier life of this machine to end
constexpr std::uint32_t kLeftoversMs = 2000;    // for what an ended program has started to end

base::LeaseId random_lease() {
  std::random_device device;
  return base::LeaseId(static_cast<std::uint64_t>(device()) << 31 | device() >> 1 | 1);
}

}  // namespace

Fencing::Fencing(BlockingClient& client, const Global& global, std::string lock,
                 FencingOptions options, GoesOn goes_on)
    : client_(client),
      global_(global),
      lock_(std::move(lock)),
      options_(std::move(options)),
      goes_on_(std::move(goes_on)),
      device_(client, options_.device, options_.device_timeout_ms) {}

Fencing::~Fencing() {
  for (const int fd : {occupied_fd_, follows_fd_, followed_fd_})
    if (fd >= 0) close(fd);
}

std::optional<Fencing::Look> Fencing::look() {
  kv::Transaction transaction;
  for (const std::string& key : {record_key(), pause_key()})
    transaction.then.push_back(kv::RangeOperation{{key, ""}});
  const Outcome outcome = client_.read(std::move(transaction), Consistency::kLinearizable);
  const auto& results = outcome.result.results;
  if (!outcome.status.is_ok() || results.size() != 2) {
    if (goes_on_())
      note_fencing(record_key() + " cannot be read: " + base::cause_of(outcome.status));
    return std::nullopt;
  }
  Look look;
  look.revision = outcome.result.revision;
  look.cluster = outcome.header.cluster;
  look.pauses = !std::get<kv::RangeResult>(results[1]).items.empty();
  const auto& items = std::get<kv::RangeResult>(results[0]).items;
  if (items.empty()) return look;
  auto record = fence_record_of(items.front().value);
  if (!record.is_ok()) {
    note_fencing(record_key() + " does not say who used '" + lock_ +
                 "' last: " + record.status().detail() +
                 ". Make sure that nobody uses it, and then delete the key");
    return std::nullopt;
  }
  look.last = std::move(record).value();
  look.last->revision = items.front().modify_revision;
  return look;
}

/// Writes the record, if nobody has changed it since `before` was read. Returns the revision of the
/// write, or 0 if somebody has. Nothing: it failed, and may have been written.
std::optional<base::Revision> Fencing::write(const FenceRecord& before, FenceState state,
                                             bool begins_pause) {
  FenceRecord record = before;
  record.state = state;
  record.by = options_.machine;
  kv::Transaction transaction;
  if (token_) transaction.fences.push_back({lock_, token_});
  transaction.compares.push_back({record_key(), kv::CompareTarget::kModifyRevision,
                                  kv::CompareResult::kEqual, before.revision.value});
  transaction.then.push_back(kv::PutOperation{record_key(), to_json(record)});
  if (begins_pause) {
    const base::LeaseId lease = random_lease();
    transaction.compares.push_back({pause_key(), kv::CompareTarget::kExistence});
    transaction.then.push_back(kv::GrantOperation{lease, options_.pause_ms});
    transaction.then.push_back(kv::PutOperation{pause_key(), before.machine, false, lease});
  }
  const Outcome outcome = client_.write(std::move(transaction));
  if (outcome.status.is_ok())
    return outcome.result.succeeded ? outcome.result.revision : base::Revision();
  if (goes_on_())
    note_fencing(record_key() + " cannot be written: " + base::cause_of(outcome.status));
  return std::nullopt;
}

/// Takes a name that only one process of this machine can have. The programs that this process
/// starts inherit the name. So it is free only once everything of an earlier life has ended, also a
/// program whose `holdfast fence` was killed. Returns false if the name is not free in time;
/// `errno` then says why.
bool Fencing::occupy() {
  base::Hasher hasher;
  hasher.add(cluster_.value).add(lock_).add(options_.machine);
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  // The name begins with a zero byte. Such names are in no folder, and end with their processes.
  const std::string name = "holdfast-fence-" + base::to_hex(hasher.value());
  std::memcpy(address.sun_path + 1, name.data(), name.size());
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + name.size());
  occupied_fd_ = socket(AF_UNIX, SOCK_DGRAM, 0);
  for (std::uint32_t waited_ms = 0; goes_on_(); waited_ms += kTryAgainMs) {
    if (bind(occupied_fd_, reinterpret_cast<const sockaddr*>(&address), size) == 0) return true;
    if (errno != EADDRINUSE || waited_ms >= kEarlierLifeMs) break;
    client_.sleep_ms(kTryAgainMs);
  }
  return false;
}

/// From now on, the programs that this process starts inherit one end of a pipe. Returns false if
/// the system has no pipe left.
bool Fencing::follow_programs() {
  int ends[2];
  if (pipe(ends) != 0) return false;
  follows_fd_ = ends[0];
  followed_fd_ = ends[1];
  return fcntl(follows_fd_, F_SETFD, FD_CLOEXEC) == 0;
}

/// Whether the program and all that it has started end soon. The name of occupy() would tell that,
/// too. But this process would have to give it up first, and any account of the machine could take
/// it then.
bool Fencing::programs_end() {
  if (followed_fd_ < 0) return true;  // none was started
  close(std::exchange(followed_fd_, -1));
  pollfd end{.fd = follows_fd_, .events = 0, .revents = 0};
  for (std::uint32_t waited_ms = 0;; waited_ms += kTryAgainMs) {
    if (poll(&end, 1, 0) == 1 && (end.revents & POLLHUP) != 0) return true;
    if (waited_ms >= kLeftoversMs) return false;
    client_.sleep_ms(kTryAgainMs);
  }
}

bool Fencing::arrive() {
  const auto before = look();
  if (!before) return false;
  cluster_ = before->cluster;
  if (!occupy()) {
    const std::string why = std::strerror(errno);
    if (goes_on_())
      note_fencing("another process of " + options_.machine + " already stands for it at '" +
                   lock_ + "', or its program still runs: " + why);
    return false;
  }
  while (true) {
    const auto found = look();
    if (!found) return false;
    // The device has to know first. An intent against the earlier life may be under way, and the
    // others may commit another one until the record is written.
    incarnation_ = found->revision.next().value;
    if (!device_.call("on", {options_.machine, incarnation_, 0}, goes_on_)) return false;
    if (!found->last || found->last->is_over() || found->last->machine != options_.machine)
      return true;
    const auto written = write(*found->last, FenceState::kStopped);
    if (!written) return false;
    if (!*written) continue;
    note_fencing(options_.machine + " has come back: its incarnation " +
                 std::to_string(found->last->incarnation) + " is over");
    return true;
  }
}

bool Fencing::use(base::Revision token) {
  token_ = token;
  if (!follow_programs()) {
    note_fencing(std::string("there is no pipe to follow the program with: ") +
                 std::strerror(errno));
    return false;
  }
  for (bool told = false; goes_on_();) {
    const auto found = look();
    if (!found) return false;
    if (!found->last || found->last->is_over()) {
      const base::Revision seen = found->last ? found->last->revision : base::Revision();
      const auto written =
          write({FenceState::kUses, options_.machine, incarnation_, "", seen}, FenceState::kUses);
      if (!written) return false;
      if (!*written) continue;
      note_fencing(options_.machine + " uses '" + lock_ + "' now");
      return true;
    }
    if (!found->pauses || found->last->state == FenceState::kIntent) {
      if (!turn_off(*found->last)) return false;
      continue;
    }
    if (!std::exchange(told, true))
      note_fencing(found->last->machine +
                   " must be turned off, but a machine was to be turned off " +
                   "a short while ago: waiting until " + pause_key() + " ends");
    client_.sleep_ms(kBetweenMs);
  }
  return false;
}

void Fencing::give_back() {
  const auto found = look();
  if (found && (!found->last || found->last->is_over() || found->last->machine != options_.machine))
    return;  // use() has not come so far
  if (!programs_end()) {
    return note_fencing("a part of the program still runs, so '" + lock_ +
                        "' is not given back: the next one will turn off " + options_.machine);
  }
  if (!found || !write(*found->last, FenceState::kStopped))
    note_fencing("the others were not told that " + options_.machine +
                 " has stopped, so the next one will turn it off");
}

/// Whether the cluster keeps a majority without the machine. It matters only if the machine runs a
/// member that has the machine's name.
bool Fencing::spares_the_quorum(const std::string& machine) {
  constexpr std::uint32_t kMemberMs = 1000;
  const ClusterStatus cluster =
      combine(ask_members(client_.loop(), global_.client.endpoints, kMemberMs));
  const auto is_it = [&](const MemberRow& row) { return row.belongs && row.name == machine; };
  if (std::none_of(cluster.members.begin(), cluster.members.end(), is_it)) return true;
  const auto others =
      std::count_if(cluster.members.begin(), cluster.members.end(), [&](const MemberRow& row) {
        return row.belongs && row.reachable && !row.status.quarantined && !is_it(row);
      });
  return static_cast<std::size_t>(others) >= cluster.size / 2 + 1;
}

/// Returns false if the machine may still run. Returns true if use() should look again.
bool Fencing::turn_off(const FenceRecord& last) {
  const std::string who = last.machine + ", incarnation " + std::to_string(last.incarnation);
  note_fencing(who + ", has lost '" + lock_ + "' without giving it back");
  if (!spares_the_quorum(last.machine)) {
    note_fencing(last.machine + " stays on: the other members of the cluster are no majority");
    return false;
  }
  // Whoever goes on with the intent of another machine need not wait: the same life ends only once.
  const auto intent = write(last, FenceState::kIntent, last.state != FenceState::kIntent);
  if (!intent) return false;
  if (!*intent) return true;
  note_fencing("intent " + std::to_string(intent->value) + " is committed: turn off " + who);
  FenceRecord record = last;
  record.revision = *intent;
  const FenceTarget target{last.machine, last.incarnation, intent->value};
  bool off = is_off(target);
  for (int attempt = 1; !off && attempt <= kTries; ++attempt) {
    // The machine may have come back by itself in the meantime. Its arrive() has then replaced the
    // intent.
    const auto now = look();
    if (!now) return false;
    if (!now->last || now->last->revision != *intent) return true;
    if (!goes_on_()) return false;
    (void)device_.call("off", target, goes_on_);
    off = is_off(target);
  }
  const auto result = write(record, off ? FenceState::kOff : FenceState::kFailed);
  if (!result) return false;
  if (!*result) return true;
  note_fencing("result " + std::to_string(result->value) + " is committed: " + last.machine +
               (off ? " is off" : " may still run, so nobody may use '" + lock_ + "'"));
  return off;
}

/// Whether the device says so twice. What `off` itself reports is not believed: some power supplies
/// report success before they have switched.
bool Fencing::is_off(const FenceTarget& target) {
  if (!device_.call("is-off", target, goes_on_)) return false;
  client_.sleep_ms(kBetweenMs);
  return device_.call("is-off", target, goes_on_);
}

}  // namespace client::ctl
