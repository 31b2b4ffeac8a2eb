#include "server/detector/observer_codec.h"

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <kj/exception.h>

#include <algorithm>
#include <cmath>
#include <cstring>
#include <limits>

#include "raft/bounds.h"
#include "schema/peer.capnp.h"

namespace server {
namespace {

using base::Code;
using base::Status;

constexpr std::uint32_t kLimitUnitMs = 20;
constexpr std::int64_t kMostOffMs = std::int64_t{1} << 48;
/// The latest time in microseconds that is believed: 285 years after the boot, or after 1970.
constexpr std::uint64_t kMostUs = std::uint64_t{1} << 53;

template <class T>
T bounded(double value) {
  const auto most = static_cast<double>(std::numeric_limits<T>::max());
  return static_cast<T>(std::clamp(value, 0.0, most));
}

void write_delay(const health::Delay& delay, schema::Delay::Builder to) {
  to.setNowUs(bounded<std::uint32_t>(delay.now_ms * 1000));
  to.setUsualUs(bounded<std::uint32_t>(delay.usual_ms * 1000));
  to.setPeakUs(bounded<std::uint32_t>(delay.peak_ms * 1000));
}

health::Delay read_delay(schema::Delay::Reader from) {
  return {from.getNowUs() / 1000.0, from.getUsualUs() / 1000.0, from.getPeakUs() / 1000.0};
}

void write_cost(const health::Row& row, schema::ObserverRow::Builder to) {
  write_delay(row.delays.disk, to.initDisk());
  write_delay(row.delays.apply, to.initApply());
  write_delay(row.delays.cpu, to.initCpu());
  if (!row.transfer) return;
  auto transfer = to.initTransfer();
  transfer.setTerm(row.transfer->term);
  if (const auto stage = row.transfer->stage)
    transfer.setCause(static_cast<std::uint8_t>(*stage) + 1);
  transfer.setLogBytes(row.transfer->log_bytes);
  transfer.setInVain(row.transfer->in_vain);
}

/// A transfer of an unknown cause is left out.
void read_cost(schema::ObserverRow::Reader from, health::Row& to) {
  to.delays = {read_delay(from.getDisk()), read_delay(from.getApply()), read_delay(from.getCpu())};
  const auto transfer = from.getTransfer();
  if (!from.hasTransfer() || transfer.getCause() > health::kStages) return;
  to.transfer = {transfer.getTerm(), std::nullopt, transfer.getLogBytes(), transfer.getInVain()};
  if (transfer.getCause() != 0) to.transfer->stage = health::Stage(transfer.getCause() - 1);
}

void write_link(const health::LinkView& link, const SentRow& sent,
                schema::ObservedPeer::Builder to) {
  to.setMember(link.peer.value);
  to.setSilentMs(link.silent_ms);
  to.setLimit(bounded<std::uint16_t>(link.limit_ms / double{kLimitUnitMs}));
  to.setPhiTenths(bounded<std::uint16_t>(link.phi * 10));
  to.setRoundTripUs(link.round_trip_ms ? bounded<std::uint32_t>(*link.round_trip_ms * 1000) : 0);
  to.setAppendAgeMs(link.append_age_ms);
  to.setHeardForMs(link.heard_for_ms);
  write_delay(link.trip, to.initTrip());
  to.getTrip().setLossUs(bounded<std::uint32_t>(link.possible_loss_ms * 1000));
  if (sent.row.leads) write_delay(link.append, to.initAppend());
  const auto echo = std::find_if(sent.echoes.begin(), sent.echoes.end(),
                                 [&](const Echo& each) { return each.peer == link.peer; });
  if (echo == sent.echoes.end()) return;
  to.setEchoUs(echo->echo_us);
  to.setHeldUs(bounded<std::uint32_t>(static_cast<double>(echo->held_us)));
}

void write_row(const SentRow& sent, schema::ObserverRow::Builder to) {
  const health::Row& row = sent.row;
  to.setObserver(row.observer.value);
  to.setEpoch(row.epoch);
  to.setSequence(row.sequence);
  to.setAgeMs(sent.age_ms);
  to.setSentUs(sent.sent_us);
  to.setSpeed(static_cast<std::uint8_t>(row.speed));
  to.setScore(bounded<std::uint8_t>(row.score));
  to.setSyncUs(row.sync_ms ? bounded<std::uint32_t>(std::max(1.0, *row.sync_ms * 1000)) : 0);
  write_cost(row, to);
  if (row.low_space) {
    to.initLowSpace().setCompacted(row.low_space->compacted.value);
    to.getLowSpace().setCompactTo(row.low_space->compact_to.value);
  }
  to.setLateCallMs(row.late_call_ms);
  to.setMinSilenceMs(row.min_silence_ms);
  to.setCpuWaitPercent(bounded<std::uint8_t>(std::round(row.cpu_wait * 100)));
  to.setStarved(row.starved);
  to.setLeads(row.leads);
  to.setLoadKnown(row.load.has_value());
  if (row.load) {
    to.setWorkPercent(bounded<std::uint8_t>(std::round(row.load->work * 100)));
    to.setDoorPercent(bounded<std::uint8_t>(std::round(row.load->door * 100)));
  }
  to.setWallUs(sent.wall_us);
  to.setClock(static_cast<std::uint8_t>(row.clock));
  to.setClockOffMs(row.clock_off_ms);
  const std::size_t count = std::min(row.conditions.size(), kMostConditions);
  auto conditions = to.initConditions(static_cast<unsigned>(count));
  for (unsigned i = 0; i < conditions.size(); ++i) {
    conditions[i].setKind(std::string(name_of(row.conditions[i].kind)));
    conditions[i].setReason(row.conditions[i].reason.substr(0, kMostReasonBytes));
    if (const auto stage = row.conditions[i].stage)
      conditions[i].setStage(std::string(name_of(*stage)));
  }
  to.setScrubIndex(row.scrub_index);
  auto scrub = to.initScrub(static_cast<unsigned>(row.scrub.size()));
  for (unsigned i = 0; i < scrub.size(); ++i) scrub.set(i, row.scrub[i]);
  auto moves = to.initMovesMs(static_cast<unsigned>(row.moves_ms.size()));
  for (unsigned i = 0; i < moves.size(); ++i) moves.set(i, row.moves_ms[i]);
  auto peers = to.initPeers(static_cast<unsigned>(row.links.size()));
  for (unsigned i = 0; i < peers.size(); ++i) write_link(row.links[i], sent, peers[i]);
}

/// If `echoUs` is zero, the sender has heard no row of that peer yet.
void read_link(schema::ObservedPeer::Reader from, SentRow& to) {
  health::LinkView link;
  link.peer = base::MemberId(from.getMember());
  link.silent_ms = from.getSilentMs();
  link.limit_ms = from.getLimit() * kLimitUnitMs;
  link.phi = from.getPhiTenths() / 10.0;
  if (from.getRoundTripUs() != 0) link.round_trip_ms = from.getRoundTripUs() / 1000.0;
  link.append_age_ms = from.getAppendAgeMs();
  link.heard_for_ms = from.getHeardForMs();
  link.trip = read_delay(from.getTrip());
  link.possible_loss_ms = from.getTrip().getLossUs() / 1000.0;
  link.append = read_delay(from.getAppend());
  if (from.getEchoUs() != 0) to.echoes.push_back({link.peer, from.getEchoUs(), from.getHeldUs()});
  to.row.links.push_back(link);
}

/// Whether the row has a number that no correct member can have reached, for example after a memory
/// error. Only numbers with a lasting effect are checked. The others are replaced by the next row,
/// a tenth of a second later.
bool impossible(schema::ObserverRow::Reader from) {
  for (const auto peer : from.getPeers()) {
    if (peer.getEchoUs() > kMostUs) return true;
  }
  return from.getEpoch() > raft::kMostOpenings || from.getSequence() > raft::kMostWrites ||
         from.getSentUs() > kMostUs || from.getWallUs() > kMostUs;
}

/// Returns whether the texts are within bounds.
bool read_conditions(schema::ObserverRow::Reader from, health::Row& to) {
  for (const auto each : from.getConditions()) {
    if (each.getReason().size() > kMostReasonBytes) return false;
    const auto kind = health::kind_of({each.getKind().begin(), each.getKind().size()});
    // The later kinds are found from the rows of several members.
    if (!kind || *kind > health::ConditionKind::kSlow) continue;
    to.conditions.push_back({*kind, to.observer, base::MemberId(), each.getReason().cStr()});
    to.conditions.back().stage = health::stage_of(each.getStage().cStr());
  }
  return true;
}

base::Result<SentRow> read_row(schema::ObserverRow::Reader from) {
  const Status out_of_bounds(Code::kCorrupt, "a row of an observer is out of bounds");
  SentRow sent;
  health::Row& row = sent.row;
  if (from.getSpeed() > static_cast<std::uint8_t>(health::SpeedClass::kSlow) ||
      from.getClock() > static_cast<std::uint8_t>(health::ClockState::kFar) ||
      from.getPeers().size() > kMostLinks || from.getMovesMs().size() > kMostLinks ||
      from.getScrub().size() > kMostScrubRanges || from.getConditions().size() > kMostConditions ||
      impossible(from)) {
    return out_of_bounds;
  }
  row.observer = base::MemberId(from.getObserver());
  if (!read_conditions(from, row)) return out_of_bounds;
  row.epoch = from.getEpoch();
  row.sequence = from.getSequence();
  sent.age_ms = from.getAgeMs();
  sent.sent_us = from.getSentUs();
  row.speed = static_cast<health::SpeedClass>(from.getSpeed());
  row.score = from.getScore();
  if (from.getSyncUs() != 0) row.sync_ms = from.getSyncUs() / 1000.0;
  read_cost(from, row);
  if (const auto low = from.getLowSpace(); from.hasLowSpace())
    row.low_space = {base::Revision(low.getCompacted()), base::Revision(low.getCompactTo())};
  row.late_call_ms = from.getLateCallMs();
  row.min_silence_ms = from.getMinSilenceMs();
  row.cpu_wait = from.getCpuWaitPercent() / 100.0;
  row.starved = from.getStarved();
  row.leads = from.getLeads();
  if (from.getLoadKnown()) {
    row.load = health::ThreadLoad{from.getWorkPercent() / 100.0, from.getDoorPercent() / 100.0};
  }
  sent.wall_us = from.getWallUs();
  row.clock = static_cast<health::ClockState>(from.getClock());
  row.clock_off_ms = std::clamp<std::int64_t>(from.getClockOffMs(), -kMostOffMs, kMostOffMs);
  row.scrub_index = from.getScrubIndex();
  for (const std::uint64_t digest : from.getScrub()) row.scrub.push_back(digest);
  for (const std::uint32_t age_ms : from.getMovesMs()) row.moves_ms.push_back(age_ms);
  for (const auto peer : from.getPeers()) read_link(peer, sent);
  return sent;
}

void write_news(const health::SwimNews& news, schema::SwimNews::Builder to) {
  to.setMember(news.member.value);
  to.setContradictions(news.contradictions);
  to.setLife(static_cast<std::uint8_t>(news.life));
  to.setBy(news.by.value);
}

std::optional<health::SwimNews> read_news(schema::SwimNews::Reader from) {
  if (from.getLife() > static_cast<std::uint8_t>(health::Life::kDead)) return std::nullopt;
  return health::SwimNews{base::MemberId(from.getMember()), from.getContradictions(),
                          static_cast<health::Life>(from.getLife()), base::MemberId(from.getBy())};
}

std::optional<health::SwimMessage> read_swim(schema::SwimMessage::Reader from) {
  if (from.getKind() > static_cast<std::uint8_t>(health::SwimMessage::Kind::kNack) ||
      from.getNews().size() > health::Swim::kMostNews) {
    return std::nullopt;
  }
  health::SwimMessage message;
  message.kind = static_cast<health::SwimMessage::Kind>(from.getKind());
  message.ping = from.getPing();
  message.target = base::MemberId(from.getTarget());
  for (const auto each : from.getNews()) {
    if (const auto news = read_news(each)) message.news.push_back(*news);
  }
  return message;
}

std::string bytes_of(capnp::MallocMessageBuilder& message) {
  const auto words = capnp::messageToFlatArray(message);
  const auto bytes = words.asChars();
  return {bytes.begin(), bytes.size()};
}

/// Calls `read` with the ObserverRows in these bytes. Nothing if they are malformed.
template <class Read>
auto read_message(const std::string& bytes, Read read)
    -> std::optional<decltype(read(schema::ObserverRows::Reader()))> {
  constexpr std::uint64_t kWordsMost = 64 << 10;
  if (bytes.size() % sizeof(capnp::word) != 0) return std::nullopt;
  auto words = kj::heapArray<capnp::word>(bytes.size() / sizeof(capnp::word));
  if (!bytes.empty()) std::memcpy(words.begin(), bytes.data(), bytes.size());
  try {
    capnp::FlatArrayMessageReader reader(words, capnp::ReaderOptions{kWordsMost, 16});
    return read(reader.getRoot<schema::ObserverRows>());
  } catch (const kj::Exception&) {
    return std::nullopt;
  }
}

}  // namespace

std::string encode_rows(const std::vector<SentRow>& rows) {
  capnp::MallocMessageBuilder message;
  auto list = message.initRoot<schema::ObserverRows>().initRows(static_cast<unsigned>(rows.size()));
  for (unsigned i = 0; i < list.size(); ++i) write_row(rows[i], list[i]);
  return bytes_of(message);
}

base::Result<std::vector<SentRow>> decode_rows(const std::string& bytes) {
  using Rows = base::Result<std::vector<SentRow>>;
  const Status malformed(Code::kCorrupt, "what an observer has sent is malformed");
  const auto rows = read_message(bytes, [&](schema::ObserverRows::Reader from) -> Rows {
    if (from.getRows().size() > kMostRows) return malformed;
    std::vector<SentRow> read;
    for (const auto each : from.getRows()) {
      auto row = read_row(each);
      if (!row) return row.status();
      read.push_back(std::move(row).value());
    }
    return read;
  });
  return rows ? *rows : Rows(malformed);
}

std::string encode_swim(const health::SwimMessage& from) {
  capnp::MallocMessageBuilder message;
  auto to = message.initRoot<schema::ObserverRows>().initSwim();
  to.setKind(static_cast<std::uint8_t>(from.kind));
  to.setPing(from.ping);
  to.setTarget(from.target.value);
  auto news = to.initNews(static_cast<unsigned>(from.news.size()));
  for (unsigned i = 0; i < news.size(); ++i) write_news(from.news[i], news[i]);
  return bytes_of(message);
}

std::optional<health::SwimMessage> decode_swim(const std::string& bytes) {
  const auto message = read_message(bytes, [](schema::ObserverRows::Reader from) {
    return from.hasSwim() ? read_swim(from.getSwim()) : std::nullopt;
  });
  return message.value_or(std::nullopt);
}

}  // namespace server
