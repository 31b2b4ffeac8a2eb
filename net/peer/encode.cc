// Writes the messages of Raft to envelopes, with their checksums. decode.cc is the way back.
#include <capnp/message.h>
#include <capnp/orphan.h>
#include <capnp/serialize.h>

#include "base/hash.h"
#include "net/peer/codec.h"

namespace net::peer {
namespace {

capnp::Data::Reader data(const std::string& bytes) {
  return {reinterpret_cast<const kj::byte*>(bytes.data()), bytes.size()};
}

void put(const base::Ordinal& from, schema::Ordinal::Builder to) {
  to.setEpoch(from.epoch);
  to.setCounter(from.counter);
}

void put(const base::Opening& from, schema::Opening::Builder to) {
  to.setEpoch(from.epoch);
  to.setNonce(from.nonce);
}

void put(const std::vector<raft::EarlierOpening>& from,
         capnp::List<schema::EarlierOpening>::Builder to) {
  for (unsigned i = 0; i < from.size(); ++i) {
    put(from[i].opening, to[i].initOpening());
    put(from[i].recovered, to[i].initRecovered());
  }
}

void put(const raft::RoundToken& from, schema::RoundToken::Builder to) {
  to.setTerm(from.term.value);
  to.setEpoch(from.epoch);
  to.setCounter(from.counter);
}

void put(const raft::ProgressReport& from, schema::ProgressReport::Builder to) {
  to.setLast(from.last.value);
  to.setDurable(from.durable.value);
  to.setCommit(from.commit.value);
  to.setApplied(from.applied.value);
  to.setLogPendingTicks(from.log_pending_ticks);
  to.setApplyPendingTicks(from.apply_pending_ticks);
  to.setStalled(from.stalled);
  to.setQuarantined(from.quarantined);
  to.setNeedsSnapshot(from.needs_snapshot);
  to.setSlow(from.slow);
  to.setMaxClusterVersion(from.max_cluster_version);
  to.setHasWaiters(from.has_waiters);
}

void put(const std::vector<raft::EntryPtr>& from, capnp::List<schema::Entry>::Builder to) {
  for (kj::uint i = 0; i < to.size(); ++i) {
    const raft::Entry& entry = *from[i];
    auto out = to[i];
    out.setTerm(entry.term.value);
    out.setIndex(entry.index.value);
    out.setKind(static_cast<std::uint8_t>(entry.kind));
    out.setTime(entry.time.value);
    out.setHash(entry.hash.value);
    out.setPayload(data(entry.payload));
  }
}

void put(const raft::SnapshotMeta& from, schema::SnapshotMeta::Builder to) {
  to.setIndex(from.index.value);
  to.setTerm(from.term.value);
  to.setHash(from.hash.value);
  to.setTime(from.time.value);
  to.setConfiguration(data(from.configuration));
}

struct Writer {
  schema::Body::Builder body;

  void operator()(const raft::RequestVote& from) {
    auto to = body.initRequestVote();
    to.setPreVote(from.pre_vote);
    to.setTransfer(from.transfer);
    to.setLastIndex(from.last_index.value);
    to.setLastTerm(from.last_term.value);
    to.setQuarantined(from.quarantined);
  }
  void operator()(const raft::RequestVoteReply& from) {
    auto to = body.initRequestVoteReply();
    to.setPreVote(from.pre_vote);
    to.setGranted(from.granted);
    to.setLastIndex(from.last_index.value);
    to.setLastTerm(from.last_term.value);
  }
  void operator()(const raft::AppendEntries& from) {
    auto to = body.initAppendEntries();
    to.setPreviousIndex(from.previous_index.value);
    to.setPreviousTerm(from.previous_term.value);
    to.setPreviousHash(from.previous_hash.value);
    to.setCommit(from.commit.value);
    to.setCutFloor(from.cut_floor.value);
    to.setVerified(from.verified);
    put(from.entries, to.initEntries(static_cast<kj::uint>(from.entries.size())));
  }
  void operator()(const raft::AppendEntriesReply& from) {
    auto to = body.initAppendEntriesReply();
    to.setSuccess(from.success);
    to.setMatch(from.match.value);
    to.setHint(from.hint.value);
    to.setDiverged(from.diverged);
    to.setClock(from.clock);
    to.setBacklogged(from.backlogged);
    to.setHeldUs(from.held_us);
    put(from.progress, to.initProgress());
  }
  void operator()(const raft::Heartbeat& from) {
    auto to = body.initHeartbeat();
    to.setStepsDown(from.steps_down);
    to.setIsNotice(from.is_notice);
    to.setCommit(from.commit.value);
    put(from.round, to.initRound());
    to.setCutFloor(from.cut_floor.value);
    put(from.progress, to.initProgress());
  }
  void operator()(const raft::HeartbeatReply& from) {
    auto to = body.initHeartbeatReply();
    put(from.round, to.initRound());
    to.setSupports(from.supports);
    put(from.progress, to.initProgress());
  }
  void operator()(const raft::TimeoutNow&) { body.setTimeoutNow(); }
  void operator()(const raft::Refusal& from) {
    auto to = body.initRefusal();
    to.setReason(static_cast<std::uint8_t>(from.reason));
    put(from.remembered, to.initRemembered());
    put(from.heard, to.initHeard());
    to.setCommit(from.commit.value);
  }
  void operator()(const raft::InstallSnapshot& from) {
    auto to = body.initInstallSnapshot();
    to.setTransfer(from.transfer);
    put(from.snapshot, to.initSnapshot());
    to.setChunk(from.chunk);
    to.setData(data(*from.data));
    to.setDone(from.done);
  }
  void operator()(const raft::InstallSnapshotReply& from) {
    auto to = body.initInstallSnapshotReply();
    to.setTransfer(from.transfer);
    to.setIndex(from.index.value);
    to.setNextChunk(from.next_chunk);
    to.setInstalled(from.installed);
    to.setKeepsEarly(from.keeps_early);
    put(from.progress, to.initProgress());
  }
  void operator()(const raft::Pull& from) {
    auto to = body.initPull();
    to.setPreviousIndex(from.previous_index.value);
    to.setPreviousTerm(from.previous_term.value);
    to.setPreviousHash(from.previous_hash.value);
  }
  void operator()(const raft::PullReply& from) {
    auto to = body.initPullReply();
    to.setAgrees(from.agrees);
    to.setPreviousIndex(from.previous_index.value);
    to.setHint(from.hint.value);
    put(from.entries, to.initEntries(static_cast<kj::uint>(from.entries.size())));
    to.setLastIndex(from.last_index.value);
    to.setLastTerm(from.last_term.value);
  }
  void operator()(const raft::ReadIndexRequest& from) { body.initReadIndex().setId(from.id); }
  void operator()(const raft::WantTime& from) { body.setWantTime(from.time.value); }
  void operator()(const raft::ReadIndexReply& from) {
    auto to = body.initReadIndexReply();
    to.setId(from.id);
    to.setCode(static_cast<std::uint16_t>(from.code));
    to.setIndex(from.index.value);
    to.setHash(from.hash.value);
  }
};

std::size_t entries_words(const std::vector<raft::EntryPtr>& entries) {
  std::size_t words = 0;
  for (const auto& entry : entries) {
    words += capnp::sizeInWords<schema::Entry>() + (entry->payload.size() + 7) / 8;
  }
  return words;
}

/// An upper bound for the words of a body, without its segment table.
std::size_t body_words(const raft::MessageBody& body) {
  constexpr std::size_t kFixedWords = 64;  // enough for any message without its entries and data
  if (const auto* append = std::get_if<raft::AppendEntries>(&body)) {
    return kFixedWords + entries_words(append->entries);
  }
  if (const auto* pulled = std::get_if<raft::PullReply>(&body)) {
    return kFixedWords + entries_words(pulled->entries);
  }
  if (const auto* install = std::get_if<raft::InstallSnapshot>(&body)) {
    return kFixedWords + (install->data->size() + 7) / 8 +
           (install->snapshot.configuration.size() + 7) / 8;
  }
  return kFixedWords;
}

/// Builds the body where it will lie in the envelope, which saves a copy. The body is a whole Cap'n
/// Proto message: a table of one word for its single segment, then the segment.
void write_body(const raft::Message& message, schema::Envelope::Builder to) {
  const std::size_t most = body_words(message.body);
  auto orphan = capnp::Orphanage::getForMessageContaining(to).newOrphan<capnp::Data>(
      static_cast<kj::uint>((1 + most) * sizeof(capnp::word)));
  kj::byte* table = orphan.get().begin();
  capnp::FlatMessageBuilder builder(
      kj::arrayPtr(reinterpret_cast<capnp::word*>(table + sizeof(capnp::word)), most));
  auto root = builder.initRoot<schema::Body>();
  root.setClusterId(message.cluster.value);
  std::visit(Writer{root}, message.body);
  const std::size_t used = builder.getSegmentsForOutput()[0].size();
  for (int i = 0; i < 4; ++i) table[4 + i] = static_cast<kj::byte>(used >> (8 * i));
  orphan.truncate(static_cast<kj::uint>((1 + used) * sizeof(capnp::word)));
  to.adoptBody(kj::mv(orphan));
}

}  // namespace

std::uint64_t rows_checksum(std::string_view rows) {
  return base::hash64(rows);
}

std::uint64_t checksum(schema::Envelope::Reader envelope) {
  const auto body = envelope.getBody();
  base::Hasher hasher;
  hasher.add(envelope.getCluster())
      .add(envelope.getFrom())
      .add(envelope.getTo())
      .add(envelope.getIncarnation())
      .add(envelope.getOpening().getEpoch())
      .add(envelope.getOpening().getNonce())
      .add(envelope.getToOpening().getEpoch())
      .add(envelope.getToOpening().getNonce())
      .add(envelope.getDurable().getEpoch())
      .add(envelope.getDurable().getCounter())
      .add(envelope.getRecovered().getEpoch())
      .add(envelope.getRecovered().getCounter())
      .add(envelope.getLane())
      .add(envelope.getTerm())
      .add(envelope.getGeneration())
      .add(envelope.getRepairs());
  for (const auto each : envelope.getEarlierOpenings()) {
    hasher.add(each.getOpening().getEpoch())
        .add(each.getOpening().getNonce())
        .add(each.getRecovered().getEpoch())
        .add(each.getRecovered().getCounter());
  }
  return hasher.add(std::string_view(reinterpret_cast<const char*>(body.begin()), body.size()))
      .value();
}

const void* first_payload(std::uint16_t method, capnp::AnyPointer::Reader parameters) {
  constexpr std::uint16_t kDeliver = 0, kExchange = 6;  // both take only an envelope
  if (method != kDeliver && method != kExchange) return nullptr;
  const auto envelope = parameters.getAs<schema::Peer::DeliverParams>().getEnvelope();
  if (envelope.getLane() != static_cast<std::uint8_t>(raft::Lane::kBulk)) return nullptr;
  const auto bytes = envelope.getBody();
  capnp::FlatArrayMessageReader reader(kj::arrayPtr(
      reinterpret_cast<const capnp::word*>(bytes.begin()), bytes.size() / sizeof(capnp::word)));
  const auto body = reader.getRoot<schema::Body>();
  if (body.isInstallSnapshot()) return bytes.begin();
  if (!body.isAppendEntries() && !body.isPullReply()) return nullptr;
  for (const auto entry :
       body.isPullReply() ? body.getPullReply().getEntries() : body.getAppendEntries().getEntries())
    if (entry.getPayload().size() > 0) return entry.getPayload().begin();
  return nullptr;
}

std::size_t envelope_bytes(const raft::Message& message) {
  constexpr std::size_t kEnvelopeWords = 64;  // with what an RPC call adds
  constexpr std::size_t kOpeningWords = 6;    // two pointers, and two numbers behind each
  const std::size_t words =
      kEnvelopeWords + kOpeningWords * message.earlier_openings.size() + body_words(message.body);
  return words * sizeof(capnp::word);
}

void encode(const raft::Message& message, base::ClusterId cluster, schema::Envelope::Builder to) {
  to.setCluster(cluster.value);
  to.setFrom(message.from.value);
  to.setTo(message.to.value);
  to.setIncarnation(message.incarnation.value);
  put(message.opening, to.initOpening());
  put(message.to_opening, to.initToOpening());
  put(message.durable, to.initDurable());
  put(message.recovered, to.initRecovered());
  put(message.earlier_openings,
      to.initEarlierOpenings(static_cast<unsigned>(message.earlier_openings.size())));
  to.setRepairs(message.repairs);
  to.setLane(static_cast<std::uint8_t>(raft::lane_of(message)));
  to.setTerm(message.term.value);
  to.setGeneration(message.generation ? *message.generation + 1 : 0);
  write_body(message, to);
  to.setChecksum(checksum(to.asReader()));
}

}  // namespace net::peer
