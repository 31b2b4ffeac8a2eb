#include "schema/members_codec.h"

#include <algorithm>
#include <cmath>

#include "base/text.h"

namespace schema {
namespace {

// A Text must be UTF-8. Names, addresses and reasons can hold any bytes of a flag or a path.
using base::printable;

PeerStatus read_peer(PeerStatusMessage::Reader from) {
  return {.member = base::MemberId(from.getMember()),
          .name = text(from.getName()),
          .link_up = from.getLinkUp(),
          .match = base::Index(from.getMatch()),
          .silent_ms = from.getSilentMs(),
          .stalled = from.getStalled(),
          .quarantined = from.getQuarantined(),
          .client_address = text(from.getClientAddress()),
          .learner = from.getLearner()};
}

void write_peer(const PeerStatus& from, PeerStatusMessage::Builder to) {
  to.setMember(from.member.value);
  to.setName(printable(from.name));
  to.setLinkUp(from.link_up);
  to.setMatch(from.match.value);
  to.setSilentMs(from.silent_ms);
  to.setStalled(from.stalled);
  to.setQuarantined(from.quarantined);
  to.setClientAddress(printable(from.client_address));
  to.setLearner(from.learner);
}

Condition read_condition(ConditionMessage::Reader from) {
  return {.kind = text(from.getKind()),
          .member = text(from.getMember()),
          .other = text(from.getOther()),
          .reason = text(from.getReason()),
          .for_ms = from.getForMs(),
          .hinders_writes = from.getHindersWrites(),
          .stage = text(from.getStage())};
}

void write_condition(const Condition& from, ConditionMessage::Builder to) {
  to.setKind(from.kind);
  to.setMember(printable(from.member));
  to.setOther(printable(from.other));
  to.setReason(printable(from.reason));
  to.setForMs(from.for_ms);
  to.setStage(from.stage);
  to.setHindersWrites(from.hinders_writes);
}

unsigned length_of(std::size_t size) {
  return static_cast<unsigned>(size);
}

}  // namespace

std::string text(capnp::Text::Reader from) {
  return std::string(from.begin(), from.size());
}

Header read(HeaderMessage::Reader from) {
  return {.cluster = base::ClusterId(from.getCluster()),
          .generation = from.getGeneration(),
          .member = base::MemberId(from.getMember()),
          .revision = base::Revision(from.getRevision()),
          .term = base::Term(from.getTerm()),
          .time = base::HybridTime(from.getTime()),
          .applied = base::Index(from.getApplied()),
          .hash = base::ChainHash{from.getHash()},
          .lacks_writes = from.getLacksWrites()};
}

void write(const Header& from, HeaderMessage::Builder to) {
  to.setCluster(from.cluster.value);
  to.setGeneration(from.generation);
  to.setMember(from.member.value);
  to.setRevision(from.revision.value);
  to.setTerm(from.term.value);
  to.setTime(from.time.value);
  to.setApplied(from.applied.value);
  to.setHash(from.hash.value);
  to.setLacksWrites(from.lacks_writes);
}

Seen read(SeenMessage::Reader from) {
  return {from.getGeneration(), base::Index(from.getApplied()), base::ChainHash{from.getHash()},
          base::HybridTime(from.getTime())};
}

void write(const Seen& from, SeenMessage::Builder to) {
  to.setGeneration(from.generation);
  to.setApplied(from.applied.value);
  to.setHash(from.hash.value);
  to.setTime(from.time.value);
}

base::Result<MemberChange> read(MemberChangeMessage::Reader from) {
  if (from.getKind() > static_cast<std::uint8_t>(MemberChange::Kind::kFound)) {
    return base::Status(base::Code::kUnsupported,
                        "this kind of membership change is not known here");
  }
  MemberChange change;
  change.kind = static_cast<MemberChange::Kind>(from.getKind());
  // A name ends at its first zero byte: with cStr(), what follows is left out.
  change.name = from.getName().cStr();
  change.peer_address = from.getPeerAddress().cStr();
  change.client_address = from.getClientAddress().cStr();
  change.learner = from.getLearner();
  change.force = from.getForce();
  change.uncommitted = from.getUncommitted();
  change.incarnation = base::Incarnation(from.getIncarnation());
  return change;
}

void write(const MemberChange& from, MemberChangeMessage::Builder to) {
  to.setKind(static_cast<std::uint8_t>(from.kind));
  to.setName(from.name);
  to.setPeerAddress(from.peer_address);
  to.setClientAddress(from.client_address);
  to.setLearner(from.learner);
  to.setForce(from.force);
  to.setUncommitted(from.uncommitted);
  to.setIncarnation(from.incarnation.value);
}

MemberStatus read(MemberStatusMessage::Reader from) {
  MemberStatus to;
  to.header = read(from.getHeader());
  to.name = text(from.getName());
  to.role = text(from.getRole());
  to.leader = base::MemberId(from.getLeader());
  to.leader_name = text(from.getLeaderName());
  to.first = base::Index(from.getFirst());
  to.last = base::Index(from.getLast());
  to.durable = base::Index(from.getDurable());
  to.commit = base::Index(from.getCommit());
  to.ready = from.getReady();
  to.stalled = from.getStalled();
  to.quarantined = from.getQuarantined();
  to.reason = text(from.getReason());
  to.unready_for_ms = from.getUnreadyForMs();
  to.step_down_reason = text(from.getStepDownReason());
  to.leader_changes = from.getLeaderChanges();
  to.log_syncs = from.getLogSyncs();
  to.log_bytes = from.getLogBytes();
  to.state_bytes = from.getStateBytes();
  to.applied_entries = from.getAppliedEntries();
  to.sessions = from.getSessions();
  to.digest = from.getDigest();
  to.compacted = base::Revision(from.getCompacted());
  to.retention = {from.getKeepRevisions(), from.getKeepAgeMs()};
  to.version = text(from.getVersion());
  to.http_address = text(from.getHttpAddress());
  to.etcd_address = text(from.getEtcdAddress());
  to.authentication = from.getAuthentication();
  for (auto peer : from.getPeers()) to.peers.push_back(read_peer(peer));
  for (auto condition : from.getConditions()) to.conditions.push_back(read_condition(condition));
  to.log_stands_ms = from.getLogStandsMs();
  to.apply_stands_ms = from.getApplyStandsMs();
  to.written_ms = from.getWrittenMs();
  to.cannot_found = from.getCannotFound().cStr();
  const auto stops = from.getStopsToOutage();
  if (stops.isCount()) to.stops_to_outage = stops.getCount();
  const auto load = from.getLoadAfterAStop();
  if (load.isPercent()) to.load_after_a_stop = load.getPercent() / 100.0;
  to.faults = read(from.getFaults());
  to.cluster_version = from.getClusterVersion();
  to.max_cluster_version = from.getMaxClusterVersion();
  for (const std::uint64_t id : from.getAgreedWith()) to.agreement.with.emplace_back(id);
  to.agreement.entries = from.getAgreedEntries();
  to.diverged = text(from.getDiverged());
  to.voted_for = text(from.getVotedFor());
  for (const auto name : from.getProtectionsOff()) to.protections_off.push_back(text(name));
  for (const auto each : from.getTerms())
    to.terms.push_back({base::Term(each.getTerm()), base::Index(each.getFirst())});
  if (from.hasOverload()) {
    const auto over = from.getOverload();
    to.overload = {text(over.getBottleneck()), over.getCallsPerSecond(), over.getBytesPerSecond()};
  }
  return to;
}

void write(const MemberStatus& from, MemberStatusMessage::Builder to) {
  write(from.header, to.initHeader());
  to.setName(printable(from.name));
  to.setRole(from.role);
  to.setLeader(from.leader.value);
  to.setLeaderName(printable(from.leader_name));
  to.setFirst(from.first.value);
  to.setLast(from.last.value);
  to.setDurable(from.durable.value);
  to.setCommit(from.commit.value);
  to.setReady(from.ready);
  to.setStalled(from.stalled);
  to.setQuarantined(from.quarantined);
  to.setReason(printable(from.reason));
  to.setUnreadyForMs(from.unready_for_ms);
  to.setStepDownReason(printable(from.step_down_reason));
  to.setLeaderChanges(from.leader_changes);
  to.setLogSyncs(from.log_syncs);
  to.setLogBytes(from.log_bytes);
  to.setStateBytes(from.state_bytes);
  to.setAppliedEntries(from.applied_entries);
  to.setSessions(from.sessions);
  to.setDigest(from.digest);
  to.setCompacted(from.compacted.value);
  to.setKeepRevisions(from.retention.revisions);
  to.setKeepAgeMs(from.retention.age_ms);
  to.setVersion(from.version);
  to.setHttpAddress(printable(from.http_address));
  to.setEtcdAddress(printable(from.etcd_address));
  to.setAuthentication(from.authentication);
  auto peers = to.initPeers(length_of(from.peers.size()));
  for (unsigned i = 0; i < peers.size(); ++i) write_peer(from.peers[i], peers[i]);
  auto conditions = to.initConditions(length_of(from.conditions.size()));
  for (unsigned i = 0; i < conditions.size(); ++i) {
    write_condition(from.conditions[i], conditions[i]);
  }
  to.setLogStandsMs(from.log_stands_ms);
  to.setApplyStandsMs(from.apply_stands_ms);
  to.setWrittenMs(from.written_ms);
  if (!from.cannot_found.empty()) to.setCannotFound(from.cannot_found);
  if (from.stops_to_outage) to.getStopsToOutage().setCount(*from.stops_to_outage);
  if (from.load_after_a_stop) {
    const double percent = std::round(std::clamp(*from.load_after_a_stop, 0.0, 1000.0) * 100);
    to.getLoadAfterAStop().setPercent(static_cast<std::uint32_t>(percent));
  }
  if (from.overload) {
    auto load = to.initOverload();
    load.setBottleneck(from.overload->bottleneck);
    load.setCallsPerSecond(from.overload->calls_per_second);
    load.setBytesPerSecond(from.overload->bytes_per_second);
  }
  write(from.faults, to.initFaults(length_of(from.faults.size())));
  to.setClusterVersion(from.cluster_version);
  to.setMaxClusterVersion(from.max_cluster_version);
  auto agreed = to.initAgreedWith(length_of(from.agreement.with.size()));
  for (unsigned i = 0; i < agreed.size(); ++i) agreed.set(i, from.agreement.with[i].value);
  to.setAgreedEntries(from.agreement.entries);
  to.setDiverged(printable(from.diverged));
  if (!from.voted_for.empty()) to.setVotedFor(printable(from.voted_for));
  if (!from.terms.empty()) {
    auto terms = to.initTerms(length_of(from.terms.size()));
    for (unsigned i = 0; i < terms.size(); ++i) {
      terms[i].setTerm(from.terms[i].term.value);
      terms[i].setFirst(from.terms[i].first.value);
    }
  }
  if (from.protections_off.empty()) return;
  auto off = to.initProtectionsOff(length_of(from.protections_off.size()));
  for (unsigned i = 0; i < off.size(); ++i) off.set(i, from.protections_off[i]);
}

std::vector<Member> read(capnp::List<MemberMessage>::Reader from) {
  std::vector<Member> to;
  for (auto member : from) {
    to.push_back({.id = base::MemberId(member.getId()),
                  .incarnation = base::Incarnation(member.getIncarnation()),
                  .name = text(member.getName()),
                  .peer_address = text(member.getPeerAddress()),
                  .client_address = text(member.getClientAddress()),
                  .voter = member.getVoter(),
                  .outgoing = member.getOutgoing(),
                  .promote = member.getPromote(),
                  .replaced = member.getReplaced()});
  }
  return to;
}

void write(const std::vector<Member>& from, capnp::List<MemberMessage>::Builder to) {
  for (unsigned i = 0; i < to.size(); ++i) {
    const Member& member = from[i];
    to[i].setId(member.id.value);
    to[i].setIncarnation(member.incarnation.value);
    to[i].setName(printable(member.name));
    to[i].setPeerAddress(printable(member.peer_address));
    to[i].setClientAddress(printable(member.client_address));
    to[i].setVoter(member.voter);
    to[i].setOutgoing(member.outgoing);
    to[i].setPromote(member.promote);
    to[i].setReplaced(member.replaced);
  }
}

std::vector<Fault> read(capnp::List<FaultMessage>::Reader from) {
  std::vector<Fault> to;
  for (auto fault : from) {
    to.push_back({.name = text(fault.getName()),
                  .on = fault.getOn(),
                  .hits = fault.getHits(),
                  .parameter = text(fault.getParameter()),
                  .left_ms = fault.getLeftMs(),
                  .what = text(fault.getWhat())});
  }
  return to;
}

void write(const std::vector<Fault>& from, capnp::List<FaultMessage>::Builder to) {
  for (unsigned i = 0; i < to.size(); ++i) {
    to[i].setName(printable(from[i].name));
    to[i].setOn(from[i].on);
    to[i].setHits(from[i].hits);
    to[i].setParameter(printable(from[i].parameter));
    to[i].setLeftMs(from[i].left_ms);
    to[i].setWhat(from[i].what);
  }
}

std::vector<LeaseTime> read(capnp::List<LeaseTimeMessage>::Reader from) {
  std::vector<LeaseTime> to;
  for (auto lease : from) {
    to.push_back({base::LeaseId(lease.getId()), lease.getTtlMs(), lease.getLeftMs()});
  }
  return to;
}

void write(const std::vector<LeaseTime>& from, capnp::List<LeaseTimeMessage>::Builder to) {
  for (unsigned i = 0; i < to.size(); ++i) {
    to[i].setId(from[i].lease.value);
    to[i].setTtlMs(from[i].ttl_ms);
    to[i].setLeftMs(from[i].left_ms);
  }
}

}  // namespace schema
