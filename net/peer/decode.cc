// Reads the messages of Raft from envelopes. Any bytes may come from a peer, so each number that
// names something is checked. encode.cc is the way back.
#include <cstring>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <kj/exception.h>

#include "net/peer/codec.h"
#include "raft/bounds.h"

namespace net::peer {
namespace {

using base::Code;
using base::Status;

std::string bytes_of(capnp::Data::Reader from) {
  return {reinterpret_cast<const char*>(from.begin()), from.size()};
}

base::Ordinal get(schema::Ordinal::Reader from) {
  return {from.getEpoch(), from.getCounter()};
}

base::Opening get(schema::Opening::Reader from) {
  return {from.getEpoch(), from.getNonce()};
}

std::vector<raft::EarlierOpening> get(capnp::List<schema::EarlierOpening>::Reader from) {
  std::vector<raft::EarlierOpening> openings;
  for (const auto each : from) {
    openings.push_back({get(each.getOpening()), get(each.getRecovered())});
  }
  return openings;
}

raft::RoundToken get(schema::RoundToken::Reader from) {
  return {base::Term(from.getTerm()), from.getEpoch(), from.getCounter()};
}

raft::ProgressReport get(schema::ProgressReport::Reader from) {
  return {base::Index(from.getLast()),
          base::Index(from.getDurable()),
          base::Index(from.getCommit()),
          base::Index(from.getApplied()),
          from.getLogPendingTicks(),
          from.getApplyPendingTicks(),
          from.getStalled(),
          from.getQuarantined(),
          from.getNeedsSnapshot(),
          from.getSlow(),
          from.getMaxClusterVersion(),
          from.getHasWaiters()};
}

/// nullopt if an entry is of an unknown kind, or if the entries do not follow `previous` without a
/// gap. The second check also refuses a list of empty structs, which costs its sender almost
/// nothing.
std::optional<std::vector<raft::EntryPtr>> get(capnp::List<schema::Entry>::Reader from,
                                               std::uint64_t previous) {
  std::vector<raft::EntryPtr> to;
  to.reserve(from.size());
  for (auto in : from) {
    if (in.getKind() > static_cast<std::uint8_t>(raft::EntryKind::kConfiguration)) return {};
    if (in.getIndex() != previous + 1 + to.size()) return {};
    auto entry = std::make_shared<raft::Entry>();
    entry->term = base::Term(in.getTerm());
    entry->index = base::Index(in.getIndex());
    entry->kind = static_cast<raft::EntryKind>(in.getKind());
    entry->time = base::HybridTime(in.getTime());
    entry->hash = base::ChainHash{in.getHash()};
    entry->payload = bytes_of(in.getPayload());
    to.push_back(std::move(entry));
  }
  return to;
}

raft::SnapshotMeta get(schema::SnapshotMeta::Reader from) {
  return {base::Index(from.getIndex()), base::Term(from.getTerm()), base::ChainHash{from.getHash()},
          base::HybridTime(from.getTime()), bytes_of(from.getConfiguration())};
}

std::optional<raft::AppendEntries> read(schema::AppendEntries::Reader from) {
  raft::AppendEntries to;
  to.previous_index = base::Index(from.getPreviousIndex());
  to.previous_term = base::Term(from.getPreviousTerm());
  to.previous_hash = base::ChainHash{from.getPreviousHash()};
  to.commit = base::Index(from.getCommit());
  to.cut_floor = base::Index(from.getCutFloor());
  to.verified = from.getVerified();
  auto entries = get(from.getEntries(), from.getPreviousIndex());
  if (!entries) return {};
  to.entries = std::move(*entries);
  return to;
}

std::optional<raft::PullReply> read(schema::PullReply::Reader from) {
  auto entries = get(from.getEntries(), from.getPreviousIndex());
  if (!entries) return {};
  return raft::PullReply{
      from.getAgrees(),    base::Index(from.getPreviousIndex()), base::Index(from.getHint()),
      std::move(*entries), base::Index(from.getLastIndex()),     base::Term(from.getLastTerm())};
}

std::optional<raft::ReadIndexReply> read(schema::ReadIndexReply::Reader from) {
  if (from.getCode() > static_cast<std::uint16_t>(base::kLastCode)) return {};
  return raft::ReadIndexReply{from.getId(), static_cast<base::Code>(from.getCode()),
                              base::Index(from.getIndex()), base::ChainHash{from.getHash()}};
}

std::optional<raft::Refusal> read(schema::Refusal::Reader from) {
  const auto reason = static_cast<raft::RefusalReason>(from.getReason());
  if (reason != raft::RefusalReason::kRolledBack &&
      reason != raft::RefusalReason::kUnknownIncarnation &&
      reason != raft::RefusalReason::kNoMember) {
    return {};
  }
  return raft::Refusal{reason, get(from.getRemembered()), get(from.getHeard()),
                       base::Index(from.getCommit())};
}

/// nullopt if this version does not know the body, or if one of its values is impossible.
std::optional<raft::MessageBody> read(schema::Body::Reader from) {
  const auto known = [](auto&& body) -> std::optional<raft::MessageBody> {
    if (!body) return {};
    return raft::MessageBody(std::move(*body));
  };
  switch (from.which()) {
    case schema::Body::REQUEST_VOTE: {
      const auto in = from.getRequestVote();
      return raft::RequestVote{in.getPreVote(), in.getTransfer(), base::Index(in.getLastIndex()),
                               base::Term(in.getLastTerm()), in.getQuarantined()};
    }
    case schema::Body::REQUEST_VOTE_REPLY: {
      const auto in = from.getRequestVoteReply();
      return raft::RequestVoteReply{in.getPreVote(), in.getGranted(),
                                    base::Index(in.getLastIndex()), base::Term(in.getLastTerm())};
    }
    case schema::Body::APPEND_ENTRIES:
      return known(read(from.getAppendEntries()));
    case schema::Body::APPEND_ENTRIES_REPLY: {
      const auto in = from.getAppendEntriesReply();
      return raft::AppendEntriesReply{
          in.getSuccess(), base::Index(in.getMatch()), base::Index(in.getHint()), in.getDiverged(),
          in.getClock(),   get(in.getProgress()),      in.getBacklogged(),        in.getHeldUs()};
    }
    case schema::Body::HEARTBEAT: {
      const auto in = from.getHeartbeat();
      return raft::Heartbeat{
          base::Index(in.getCommit()), get(in.getRound()), base::Index(in.getCutFloor()),
          get(in.getProgress()),       in.getStepsDown(),  in.getIsNotice()};
    }
    case schema::Body::HEARTBEAT_REPLY: {
      const auto in = from.getHeartbeatReply();
      return raft::HeartbeatReply{get(in.getRound()), in.getSupports(), get(in.getProgress())};
    }
    case schema::Body::TIMEOUT_NOW:
      return raft::TimeoutNow{};
    case schema::Body::REFUSAL:
      return known(read(from.getRefusal()));
    case schema::Body::INSTALL_SNAPSHOT: {
      const auto in = from.getInstallSnapshot();
      return raft::InstallSnapshot{in.getTransfer(), get(in.getSnapshot()), in.getChunk(),
                                   std::make_shared<const std::string>(bytes_of(in.getData())),
                                   in.getDone()};
    }
    case schema::Body::INSTALL_SNAPSHOT_REPLY: {
      const auto in = from.getInstallSnapshotReply();
      return raft::InstallSnapshotReply{in.getTransfer(),      base::Index(in.getIndex()),
                                        in.getNextChunk(),     in.getInstalled(),
                                        get(in.getProgress()), in.getKeepsEarly()};
    }
    case schema::Body::PULL: {
      const auto in = from.getPull();
      return raft::Pull{base::Index(in.getPreviousIndex()), base::Term(in.getPreviousTerm()),
                        base::ChainHash{in.getPreviousHash()}};
    }
    case schema::Body::PULL_REPLY:
      return known(read(from.getPullReply()));
    case schema::Body::READ_INDEX:
      return raft::ReadIndexRequest{from.getReadIndex().getId()};
    case schema::Body::READ_INDEX_REPLY:
      return known(read(from.getReadIndexReply()));
    case schema::Body::WANT_TIME:
      return raft::WantTime{base::HybridTime(from.getWantTime())};
  }
  return {};
}

/// The words of a body. They are read where they lie, or copied first if they are not aligned.
struct BodyWords {
  explicit BodyWords(capnp::Data::Reader bytes) {
    const std::size_t count = bytes.size() / sizeof(capnp::word);
    if (reinterpret_cast<std::uintptr_t>(bytes.begin()) % alignof(capnp::word) == 0) {
      words = {reinterpret_cast<const capnp::word*>(bytes.begin()), count};
      return;
    }
    copy = kj::heapArray<capnp::word>(count);
    std::memcpy(copy.begin(), bytes.begin(), copy.size() * sizeof(capnp::word));
    words = copy;
  }
  kj::Array<capnp::word> copy;
  kj::ArrayPtr<const capnp::word> words;
};

std::optional<raft::MessageBody> read_body(capnp::Data::Reader bytes, base::ClusterId* cluster) {
  if (bytes.size() % sizeof(capnp::word) != 0) return {};
  const BodyWords body(bytes);
  capnp::ReaderOptions options;
  // Everything is read once, so the size of the body is enough. A higher limit would let small
  // messages claim to be large.
  options.traversalLimitInWords = body.words.size();
  capnp::FlatArrayMessageReader reader(body.words, options);
  const auto root = reader.getRoot<schema::Body>();
  *cluster = base::ClusterId(root.getClusterId());
  return read(root);
}

base::Result<raft::Message> decode_checked(schema::Envelope::Reader from, base::ClusterId cluster,
                                           base::MemberId self) {
  // The length comes first, because the checksum does work for each element.
  if (const auto count = from.getEarlierOpenings().size(); count > raft::kMostEarlierOpenings) {
    return Status(Code::kCorrupt,
                  "a peer's message has " + std::to_string(count) + " earlier openings");
  }
  if (checksum(from) != from.getChecksum()) {
    return Status(Code::kCorrupt, "a peer's message fails its checksum");
  }
  if (from.getCluster() != cluster.value) {
    return Status(Code::kWrongCluster, "a message of cluster " + base::to_hex(from.getCluster()));
  }
  if (from.getTo() != self.value || from.getFrom() == self.value || from.getFrom() == 0) {
    return Status(Code::kWrongMember, "a message from " + base::to_hex(from.getFrom()) + " to " +
                                          base::to_hex(from.getTo()));
  }
  raft::Message message;
  auto body = read_body(from.getBody(), &message.cluster);
  if (!body) return Status(Code::kCorrupt, "a peer's message has an unknown body");
  message.from = base::MemberId(from.getFrom());
  message.to = self;
  message.incarnation = base::Incarnation(from.getIncarnation());
  message.opening = get(from.getOpening());
  message.to_opening = get(from.getToOpening());
  message.durable = get(from.getDurable());
  message.recovered = get(from.getRecovered());
  message.earlier_openings = get(from.getEarlierOpenings());
  message.repairs = from.getRepairs();
  message.term = base::Term(from.getTerm());
  // Sent plus one, so that 0 can say that the sender holds nothing yet.
  if (from.getGeneration() > 0) message.generation = from.getGeneration() - 1;
  message.body = std::move(*body);
  return message;
}

}  // namespace

base::Result<raft::Message> decode(schema::Envelope::Reader from, base::ClusterId cluster,
                                   base::MemberId self) {
  try {
    return decode_checked(from, cluster, self);
  } catch (const kj::Exception& exception) {
    return Status(Code::kCorrupt, std::string("a malformed message of a peer: ") +
                                      exception.getDescription().cStr());
  }
}

}  // namespace net::peer
