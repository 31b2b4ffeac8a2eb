// Majorities of a configuration, and its encoding in a log entry. Keeps the invariant that a joint
// configuration decides only with a majority of the old voters and a majority of the new ones.
#include "raft/configuration.h"

#include <utility>

#include "base/bytes.h"
#include "base/check.h"

namespace raft {
namespace {

using base::LittleEndianReader;
using base::LittleEndianWriter;

constexpr std::uint8_t kVersion = 2;
constexpr std::uint8_t kVersionWithRevoked = 3;
constexpr std::size_t kMostMembers = 128;
constexpr std::size_t kMostTextBytes = 1024;
// Each batch of applied entries writes the configuration again, so it must not become large.
constexpr std::size_t kMostRevokedBytes = 16 << 10;

void write_text(const std::string& text, LittleEndianWriter& to) {
  CHECK(text.size() <= kMostTextBytes, "checked where it came in");
  to.u16(static_cast<std::uint16_t>(text.size())).raw(text);
}

void write_members(const std::vector<Member>& members, LittleEndianWriter& to) {
  to.u32(static_cast<std::uint32_t>(members.size()));
  for (const Member& member : members) {
    to.u64(member.id.value).u64(member.incarnation.value);
    write_text(member.name, to);
    write_text(member.peer_address, to);
    write_text(member.client_address, to);
    to.u8(member.promote ? 1 : 0).u64(member.replaced.value);
  }
}

std::string read_text(LittleEndianReader& from) {
  const std::size_t size_bytes = from.u16();
  from.require(size_bytes <= kMostTextBytes);
  return std::string(from.raw(size_bytes));
}

/// After the first failure every further read fails, so only the end needs a check.
std::vector<Member> read_members(LittleEndianReader& from) {
  const std::uint32_t count = from.u32();
  from.require(count <= kMostMembers);
  std::vector<Member> found;
  for (std::uint32_t i = 0; from.ok() && i < count; ++i) {
    Member member;
    member.id = MemberId(from.u64());
    member.incarnation = Incarnation(from.u64());
    member.name = read_text(from);
    member.peer_address = read_text(from);
    member.client_address = read_text(from);
    const std::uint8_t promote = from.u8();
    from.require(promote <= 1);
    member.promote = promote == 1;
    member.replaced = Incarnation(from.u64());
    from.require(member.id && (found.empty() || found.back().id < member.id));
    found.push_back(std::move(member));
  }
  return found;
}

const Member* find_in(const std::vector<Member>& members, MemberId id) {
  const auto at = std::find_if(members.begin(), members.end(),
                               [&](const Member& member) { return member.id == id; });
  return at == members.end() ? nullptr : &*at;
}

bool majority(const std::vector<Member>& voters, const std::function<bool(const Member&)>& counts) {
  const auto found = std::count_if(voters.begin(), voters.end(), counts);
  return static_cast<std::size_t>(found) >= voters.size() / 2 + 1;
}

Index decided_by(const std::vector<Member>& voters,
                 const std::function<Index(const Member&)>& match) {
  if (voters.empty()) return Index();
  std::vector<Index> matches;
  for (const Member& voter : voters) matches.push_back(match(voter));
  std::sort(matches.begin(), matches.end(), std::greater<>());
  return matches[voters.size() / 2];
}

bool same_voters(const Configuration& from, const Configuration& to) {
  return std::equal(from.voters.begin(), from.voters.end(), to.voters.begin(), to.voters.end(),
                    [](const Member& a, const Member& b) {
                      return a.id == b.id && a.incarnation == b.incarnation;
                    });
}

bool sorted(const std::vector<Member>& members) {
  return std::adjacent_find(members.begin(), members.end(), [](const Member& a, const Member& b) {
           return !(a.id < b.id);
         }) == members.end();
}

}  // namespace

const Member* Configuration::find(MemberId id) const {
  if (const Member* voter = find_voter(id)) return voter;
  return find_in(learners, id);
}

const Member* Configuration::find_voter(MemberId id) const {
  if (const Member* voter = find_in(voters, id)) return voter;
  return find_in(outgoing, id);
}

bool Configuration::unbound() const {
  return std::any_of(voters.begin(), voters.end(),
                     [](const Member& voter) { return !voter.incarnation; });
}

bool Configuration::decides(const std::function<bool(const Member&)>& counts) const {
  return majority(voters, counts) && (!joint() || majority(outgoing, counts));
}

Index Configuration::decided(const std::function<Index(const Member&)>& match) const {
  const Index index = decided_by(voters, match);
  return joint() ? std::min(index, decided_by(outgoing, match)) : index;
}

std::vector<MemberId> Configuration::ids() const {
  std::vector<MemberId> found;
  for (const auto* members : {&voters, &outgoing, &learners}) {
    for (const Member& member : *members) found.push_back(member.id);
  }
  std::sort(found.begin(), found.end());
  found.erase(std::unique(found.begin(), found.end()), found.end());
  return found;
}

Configuration step_towards(const Configuration& from, const Configuration& to) {
  Configuration next = to;
  next.outgoing = same_voters(from, to) ? std::vector<Member>() : from.voters;
  return next;
}

std::string check_next(const Configuration& next) {
  if (next.voters.empty()) return "no voter would be left";
  if (next.joint()) return "a joint configuration is nobody's aim";
  if (next.unbound()) return "a voter whose data directory is not known yet";
  if (next.voters.size() > kMostMembers || next.learners.size() > kMostMembers) {
    return "more than " + std::to_string(kMostMembers) + " members";
  }
  if (next.revoked.size() > kMostRevokedBytes) {
    return "too many certificates are revoked: make a new CA, and new certificates for all";
  }
  if (!sorted(next.voters) || !sorted(next.learners)) return "a member twice";
  for (const auto* members : {&next.voters, &next.learners}) {
    for (const Member& member : *members) {
      if (!member.id) return "a member without an id";
      const std::size_t longest =
          std::max({member.name.size(), member.peer_address.size(), member.client_address.size()});
      if (longest > kMostTextBytes) return "a name or an address of more than 1,024 bytes";
    }
  }
  for (const Member& learner : next.learners) {
    if (next.find_voter(learner.id) != nullptr) return "a member that is voter and learner at once";
  }
  return "";
}

std::string encode(const Configuration& configuration) {
  LittleEndianWriter to;
  to.u8(configuration.revoked.empty() ? kVersion : kVersionWithRevoked);
  write_members(configuration.voters, to);
  write_members(configuration.outgoing, to);
  write_members(configuration.learners, to);
  if (!configuration.revoked.empty()) {
    CHECK(configuration.revoked.size() <= kMostRevokedBytes, "checked by check_next()");
    to.u16(static_cast<std::uint16_t>(configuration.revoked.size())).raw(configuration.revoked);
  }
  return to.take();
}

std::optional<Configuration> decode_configuration(std::string_view bytes) {
  LittleEndianReader reader(bytes);
  const std::uint8_t version = reader.u8();
  const bool with_revoked = version == kVersionWithRevoked;
  if (version != kVersion && !with_revoked) return std::nullopt;
  Configuration configuration;
  configuration.voters = read_members(reader);
  configuration.outgoing = read_members(reader);
  configuration.learners = read_members(reader);
  if (with_revoked) {
    const std::size_t size_bytes = reader.u16();
    reader.require(size_bytes > 0 && size_bytes <= kMostRevokedBytes);
    configuration.revoked = std::string(reader.raw(size_bytes));
  }
  if (!reader.at_end()) return std::nullopt;
  for (const Member& learner : configuration.learners) {
    // A learner may be in `outgoing`: that is a voter whose data directory is being replaced.
    if (find_in(configuration.voters, learner.id) != nullptr) return std::nullopt;
  }
  return configuration;
}

}  // namespace raft
