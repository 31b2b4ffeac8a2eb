// What commit a138d3f stored is converted whole, or not at all. The data is that of
// tests/released/format-1, whose check runs it with real processes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <map>
#include <thread>

#include "storage/directory/discard.h"
#include "storage/format1/conversion.h"
#include "storage/format1/rows.h"
#include "storage/log/evidence.h"
#include "storage/log/identity.h"
#include "storage/snapshot/snapshot_file.h"
#include "storage/state/memory_engine.h"
#include "storage/state/rocks_engine.h"
#include "tests/conformance/scratch.h"
#include "tests/storage/child.h"
#include "tests/storage/format1_log.h"

namespace storage_test::format1 {
namespace {

namespace fs = std::filesystem;
using base::Code;
using base::Index;
using base::LeaseId;
using base::Revision;
using base::SessionId;
using base::Term;
using kv::Space;
using storage::format1::convert;
using storage::format1::Converted;
using storage::format1::needs_conversion;
using storage::format1::Purpose;
using testing::HasSubstr;
using Texts = std::map<std::string, std::string>;

constexpr Index kLast(136);  // of the log and the state of n1
constexpr Revision kRevision(39);

Texts files_in(const std::string& folder) {
  Texts files;
  for (const auto& each : fs::recursive_directory_iterator(folder)) {
    files[each.path().lexically_relative(folder)] =
        each.is_directory() ? "" : *storage::read_file(each.path()).value();
  }
  return files;
}

Texts rows_in(kv::RowReader& state, Space space) {
  Texts rows;
  const auto add = [&](auto key, auto value) { return rows.emplace(key, value).second; };
  CHECK(state.scan(space, "", "", add).is_ok());
  return rows;
}

Texts rows_in(const std::string& data_dir, Space space) {
  return rows_in(*storage::RocksEngine::open(data_dir + "/member/state").value(), space);
}

std::map<Space, Texts> all_rows_in(const std::string& data_dir) {
  const auto state = storage::RocksEngine::open(data_dir + "/member/state").value();
  std::map<Space, Texts> all;
  for (std::size_t i = 0; i < kv::kSpaces; ++i) all[Space(i)] = rows_in(*state, Space(i));
  return all;
}

kv::Write write_of(SessionId session, std::uint64_t sequence, std::vector<kv::Operation> then) {
  return {.session = session, .sequence = sequence, .transaction = {.then = std::move(then)}};
}

kv::Reply apply_to(const std::string& data_dir, const kv::Command& command) {
  const auto machine = storage::open_state_as_it_is(data_dir + "/member", nullptr).value();
  const kv::Position at = machine->position();
  const kv::AppliedEntry entry{at.applied.next(), at.term, at.time, at.hash, command, {}};
  return machine->apply({&entry, 1}, base::Ordinal()).value().front();
}

class Format1 : public testing::Test {
 protected:
  std::string copy_of(const std::string& name) {
    const std::string to = scratch_.path() + "/" + std::to_string(++copies_);
    fs::copy(FORMAT1_DATA "/" + name, to, fs::copy_options::recursive);
    return to;
  }
  static Converted converted(const std::string& data_dir) {
    return convert(data_dir, Purpose::kStart).value();
  }
  static void expect_refused(const std::string& data_dir, const std::string& why) {
    const Texts before = files_in(data_dir);
    const base::Status status = convert(data_dir, Purpose::kStart).status();
    EXPECT_EQ(status.code(), Code::kCorrupt);
    EXPECT_THAT(status.detail(), AllOf(HasSubstr(why), HasSubstr("empty data directory")));
    EXPECT_TRUE(files_in(data_dir) == before);
  }

  conformance::ScratchDirectory scratch_;
  int copies_ = 0;
};

TEST_F(Format1, TheOriginalIsKeptAsItWas) {
  const std::string n1 = copy_of("n1");
  const Texts before = files_in(n1);
  const storage::Identity identity = *storage::read_identity(n1 + "/member").value();
  EXPECT_FALSE(needs_conversion({n1, identity.cluster, base::MemberId(1)})) << "not its own";
  ASSERT_TRUE(needs_conversion({n1, identity.cluster, identity.member}));
  {
    const auto running = storage::lock_member_directory(n1 + "/member");
    EXPECT_EQ(convert(n1, Purpose::kStart).status().code(), Code::kLocked);
  }
  const Converted done = converted(n1);
  EXPECT_TRUE(files_in(done.kept) == before);
  EXPECT_FALSE(needs_conversion({n1, identity.cluster, identity.member}));
  EXPECT_EQ(*storage::read_identity(n1 + "/member").value(), identity);
  EXPECT_EQ(done.position.revision, kRevision);
  EXPECT_TRUE(raft::decode_configuration(done.position.configuration)->unbound());

  fs::remove_all(n1 + "/member");
  fs::create_symlink(done.kept + "/member", n1 + "/member");
  EXPECT_EQ(convert(n1, Purpose::kStart).status().code(), Code::kInvalidArgument);
  EXPECT_TRUE(files_in(done.kept) == before);
}

/// The rows of the one are spliced, and those of the other written by today's state machine.
TEST_F(Format1, StateLogAndSnapshotFileGiveTheSameRows) {
  const std::string of_state = copy_of("n1"), of_log = copy_of("n1");
  fs::remove_all(of_log + "/member/state");
  kv::Position one = converted(of_state).position, other = converted(of_log).position;
  one.digest = other.digest = 0;
  EXPECT_EQ(one, other);
  auto file = storage::SnapshotFile::open(FORMAT1_DATA "/today.snap");
  storage::MemoryEngine of_file;
  auto loaded = storage::load_snapshot_file(file.value(), of_file.begin_install().value());
  ASSERT_TRUE(of_file.install(std::move(loaded).value()).is_ok());
  const auto spliced = all_rows_in(of_state), replayed = all_rows_in(of_log);
  for (const Space space : {Space::kLatest, Space::kHistory, Space::kVersions}) {
    EXPECT_FALSE(replayed.at(space).empty());
    EXPECT_TRUE(spliced.at(space) == replayed.at(space));
    EXPECT_TRUE(rows_in(of_file, space) == replayed.at(space));
  }
  EXPECT_EQ(spliced.at(Space::kSessions), replayed.at(Space::kSessions));
  const auto summary = storage::summarize_snapshot_file(FORMAT1_DATA "/today.snap");
  EXPECT_EQ(summary->keys, replayed.at(Space::kLatest).size());
  EXPECT_EQ(summary->header.position.revision, kRevision);
}

TEST_F(Format1, EntriesThatAreOnlyInTheLogMeanWhatTheyMeant) {
  const std::string n1 = copy_of("n1");
  SessionId session;
  {
    Format1Log log(n1);
    session = log.open_session();
    const kv::GrantOperation grant{LeaseId(7), 60'000};
    log.write(write_of(session, 1, {grant, kv::PutOperation{"ends", "", false, LeaseId(7)}}));
    log.expire(LeaseId(7));
    log.write(write_of(session, 2, {grant, kv::PutOperation{"stays", "", false, LeaseId(7)}}));
  }
  const std::size_t leases = rows_in(copy_of("n1"), Space::kLeases).size();
  EXPECT_EQ(converted(n1).position.revision, kRevision + 3);
  EXPECT_FALSE(rows_in(n1, Space::kLatest).contains("ends"));
  EXPECT_TRUE(rows_in(n1, Space::kLatest).contains("stays"));
  EXPECT_EQ(rows_in(n1, Space::kLeases).size(), leases + 2);
  EXPECT_EQ(apply_to(n1, write_of(session, 3, {kv::PutOperation{"next"}})).code, Code::kOk);
}

/// Today each item counts 32 bytes more.
TEST_F(Format1, EntriesMeetTheLimitsOfTheirTime) {
  for (const std::size_t excess : {0, 1}) {
    const std::string n1 = copy_of("n1");
    {
      Format1Log log(n1);
      const SessionId session = log.open_session();
      const std::string half((1 << 19) - 64 - 2, 'v'), rest(1600 * 1024 - 2 * half.size() - 6, 'v');
      log.write(
          write_of(session, 1,
                   {kv::PutOperation{"~a", half + std::string(excess, 'v')},
                    kv::PutOperation{"~b", half}, kv::PutOperation{"~c", rest.substr(excess)}}));
      log.write(write_of(session, 2, {kv::DeleteOperation{{"~a", "~c"}, true}}));
    }
    converted(n1);
    EXPECT_TRUE(rows_in(n1, Space::kLatest).contains("~c"));
    EXPECT_EQ(rows_in(n1, Space::kLatest).contains("~a"), excess == 1);
  }
}

/// Adds a session to the state, with an outcome for sequence 2 that the entry `applied` has left.
void add_session(const std::string& data_dir, SessionId session, Index applied) {
  const auto state = storage::RocksEngine::open(data_dir + "/member/state").value();
  kv::EngineBatch batch;
  batch.put(Space::kSessions, kv::session_key(session), "\1");
  batch.put(Space::kSessions, kv::outcome_key(session, 2),
            kv::encode_outcome({.applied = applied}).erase(17, 8));
  CHECK(state->commit(batch).is_ok());
}

TEST_F(Format1, AStateOfSeveralPagesKeepsEachRow) {
  const std::string n1 = copy_of("n1");
  kv::EngineBatch batch;
  for (std::uint64_t id = 1; id <= 100; ++id) {
    batch.put(Space::kSessions, kv::session_key(SessionId(id)), "\1");
    for (std::uint64_t sequence = 1; sequence <= 500; ++sequence) {
      batch.put(Space::kSessions, kv::outcome_key(SessionId(id), sequence),
                kv::encode_outcome({.applied = Index(id)}).erase(17, 8));
    }
  }
  ASSERT_TRUE(storage::RocksEngine::open(n1 + "/member/state").value()->commit(batch).is_ok());
  const std::size_t before = rows_in(n1, Space::kSessions).size();
  const std::string small = copy_of("n1");
  converted(n1);
  converted(small);
  const auto rows = all_rows_in(n1), others = all_rows_in(small);
  EXPECT_EQ(rows.at(Space::kSessions).size(), before);
  for (const Space space : {Space::kLatest, Space::kHistory, Space::kVersions, Space::kLeases})
    EXPECT_TRUE(rows.at(space) == others.at(space));
}

/// The first write in the log of the archive, and its index.
std::pair<Index, kv::Write> first_write(const std::string& data_dir) {
  const Format1Log log(data_dir);
  for (Index at(2);; at = at.next()) {
    const auto command = storage::decode_command(log.entry(at)->payload);
    const auto* write = command ? std::get_if<kv::Write>(&command.value()) : nullptr;
    if (write != nullptr) return {at, *write};
  }
}

TEST_F(Format1, ARetryIsNeverToldThatItWasNotApplied) {
  for (const bool cut : {false, true}) {
    const std::string n1 = copy_of("n1");
    auto [index, retry] = first_write(n1);
    retry.session = SessionId(1);
    retry.sequence = 2;
    add_session(n1, retry.session, index);
    {
      Format1Log log(n1);
      if (cut) log.cut(kLast);
      log.write(write_of(retry.session, 1, {kv::PutOperation{"overtaken"}}));
    }
    converted(n1);
    EXPECT_TRUE(rows_in(n1, Space::kLatest).contains("overtaken"));
    const kv::Reply reply = apply_to(n1, retry);
    EXPECT_EQ(reply.code, cut ? Code::kSequenceForgotten : Code::kOk);
    EXPECT_EQ(reply.repeated, !cut);
  }
}

TEST_F(Format1, TheMoreUpToDateLogGetsTheHigherIndex) {
  const auto index_after = [&](const std::string& name, Term term, int entries) {
    const std::string data_dir = copy_of(name);
    {
      Format1Log log(data_dir);
      log.begin_term(term);
      for (int i = 0; i < entries; ++i) log.open_session();
    }
    return converted(data_dir).position.applied;
  };
  // n1 has the highest id, and n2 the lowest.
  const Index highest_rank = index_after("n1", Term(2), 0);
  EXPECT_LT(index_after("n2", Term(2), 0), highest_rank) << "all but one install a snapshot";
  EXPECT_LT(highest_rank, index_after("n2", Term(2), 1));
  EXPECT_LT(index_after("n1", Term(2), 1000), index_after("n2", Term(3), 0));
}

TEST_F(Format1, AChangeOfVotersAsksAllAndALearnerKeepsOnlyItsState) {
  const raft::Configuration all =
      *raft::decode_configuration(converted(copy_of("n1")).state.configuration);
  const auto convert_with = [&](bool joint) {
    const std::string n1 = copy_of("n1");
    const raft::Member self = *all.find(storage::read_identity(n1 + "/member").value()->member);
    raft::Configuration next = all;
    std::erase(next.voters, self);
    if (joint) next.outgoing = all.voters;
    if (!joint) next.learners = {self};
    Format1Log(n1).append(raft::EntryKind::kConfiguration, raft::encode(next));
    return converted(n1);
  };
  const Converted outgoing = convert_with(true);
  EXPECT_EQ(outgoing.last, kLast.next());
  EXPECT_EQ(outgoing.position.configuration, converted(copy_of("n2")).position.configuration);
  EXPECT_EQ(convert_with(false).last, kLast);
}

TEST_F(Format1, AVoterWhosePromotionMayNotBeCommittedIsRefused) {
  const raft::Configuration all =
      *raft::decode_configuration(converted(copy_of("n1")).state.configuration);
  const std::string n1 = copy_of("n1"), recovered = copy_of("n1");
  for (const std::string& each : {n1, recovered}) {
    const raft::Member self = *all.find(storage::read_identity(each + "/member").value()->member);
    raft::Configuration before = all;
    std::erase(before.voters, self);
    before.learners = {self};
    Format1Log log(each);
    log.append(raft::EntryKind::kConfiguration, raft::encode(before));
    log.append(raft::EntryKind::kConfiguration, raft::encode({all.voters, before.voters}));
  }
  EXPECT_THAT(convert(n1, Purpose::kStart).status().detail(), HasSubstr("may not be committed"));
  ASSERT_TRUE(needs_conversion({n1, {}, {}}));
  Format1Log(n1).append(raft::EntryKind::kConfiguration, raft::encode(all));
  EXPECT_EQ(converted(n1).last, kLast + 3);
  EXPECT_EQ(convert(recovered, Purpose::kRecover)->last, kLast + 2);
  EXPECT_TRUE(storage::read_quarantine(recovered + "/member").value());
}

TEST_F(Format1, AMemberThatLostDataIsConvertedOnlyByRecover) {
  const std::string log = copy_of("n1"), short_log = copy_of("n1"), quarantined = copy_of("n1");
  Format1Log(log).damage(Index(100));
  expect_refused(log, "entry 100");
  fs::resize_file(short_log + "/member/log/000004.log", 4096);
  expect_refused(short_log, "synced data is lost");
  ASSERT_TRUE(storage::replace_file(quarantined + "/member/QUARANTINE", "a reason\n").is_ok());
  expect_refused(quarantined, "a reason");
  for (const std::string& each : {log, short_log, quarantined}) {
    const auto recovered = convert(each, Purpose::kRecover);
    EXPECT_EQ(recovered->position.revision, kRevision);
    EXPECT_NE(recovered->loss, "");
    EXPECT_EQ(storage::read_quarantine(each + "/member").value(), recovered->loss);
  }
}

TEST_F(Format1, RevisionsBeginAsTheyDoToday) {
  const auto up_to = [&](Index last) {
    const std::string n1 = copy_of("n1");
    Format1Log(n1).damage(last.next());
    fs::remove_all(n1 + "/member/state");
    CHECK(convert(n1, Purpose::kRecover).is_ok());
    return storage::open_state_as_it_is(n1 + "/member", nullptr).value();
  };
  EXPECT_EQ(up_to(Index())->position(), kv::Position());
  EXPECT_EQ(up_to(Index(1))->position().revision, kv::kFirstRevision);
  const auto state = up_to(Index(50));
  const kv::KeyValue first = state->changes(Revision(), false, 1)->changes.at(0).event.item;
  EXPECT_EQ(first.modify_revision, kv::kFirstRevision);
  kv::RangeOperation before{.range = {first.key}, .time = base::HybridTime(first.time.value - 1)};
  EXPECT_EQ(state->read({.then = {before}}).status().code(), Code::kCompacted);
}

TEST_F(Format1, ADamagedStateIsNotConverted) {
  const std::string gap = copy_of("n1"), table = copy_of("n1"), row = copy_of("n1");
  Format1Log(gap).cut(Index(100));
  fs::remove_all(gap + "/member/state");
  expect_refused(gap, "the log begins after index 100");
  fs::resize_file(table + "/member/state/000018.sst", 100);
  expect_refused(table, "000018.sst");
  kv::EngineBatch batch;
  batch.put(Space::kLatest, "app/1", "\1" + std::string(50, '\0'));
  ASSERT_TRUE(storage::RocksEngine::open(row + "/member/state").value()->commit(batch).is_ok());
  expect_refused(row, "without its event");
}

TEST_F(Format1, AStateThatContradictsItsLogIsNotConverted) {
  const auto with_position = [&](const auto& change) {
    std::string n1 = copy_of("n1");
    const auto state = storage::RocksEngine::open(n1 + "/member/state").value();
    const std::string row = *state->get(Space::kMeta, kv::kPositionKey).value();
    kv::Position position = storage::format1::decode_position(row).value();
    change(position);
    kv::EngineBatch batch;
    batch.put(Space::kMeta, std::string(kv::kPositionKey),
              row[0] + kv::encode_position(position).substr(1));
    CHECK(state->commit(batch).is_ok());
    return n1;
  };
  expect_refused(with_position([](kv::Position& at) { ++at.hash.value; }), "log and state differ");
  expect_refused(with_position([](kv::Position& at) { ++at.log_ordinal.epoch; }),
                 "more of the log was durable");
}

void convert_and_wait() {
  report("begins");
  CHECK(convert(child_directory(), Purpose::kStart).is_ok());
  report("done");
  for (;;) ::pause();
}
const auto* const kConvertRole =
    testing::AddGlobalTestEnvironment(new ChildRole("convert", convert_and_wait));

TEST_F(Format1, AKillLeavesTheOriginalOrTheWholeConversion) {
  const std::string reference = copy_of("n1");
  const Texts original = files_in(reference + "/member");
  Child timed("convert", reference);
  timed.next_line();
  const auto began = std::chrono::steady_clock::now();
  ASSERT_EQ(timed.next_line(), "done");
  const auto takes = std::chrono::steady_clock::now() - began;
  const auto whole = all_rows_in(reference);
  constexpr int kKills = 8;
  for (int i = 0; i <= kKills; ++i) {
    const std::string n1 = copy_of("n1");
    Child child("convert", n1);
    child.next_line();
    std::this_thread::sleep_for(takes * i / kKills);
    child.kill();
    if (needs_conversion({n1, {}, {}})) converted(n1);
    EXPECT_TRUE(files_in(n1 + "/before-conversion/member") == original);
    EXPECT_TRUE(all_rows_in(n1) == whole);
    fs::remove_all(n1);
  }
}

// ---- What is newer ----

TEST_F(Format1, ANewerDirectoryIsLeftAlone) {
  const std::string newer = copy_of("n1");
  for (const auto& [name, text] :
       Texts{{"FORMAT", "holdfast 99\n"}, {"IDENTITY", "another layout"}, {"reserve", "room"}}) {
    ASSERT_TRUE(storage::replace_file(newer + "/member/" + name, text).is_ok());
  }
  const Texts before = files_in(newer);
  const storage::DataDirectoryOptions options{newer, base::ClusterId(1), base::MemberId(2)};
  EXPECT_FALSE(needs_conversion(options));
  EXPECT_EQ(storage::DataDirectory::open(options).status().code(), Code::kNewerFormat);
  EXPECT_TRUE(files_in(newer) == before);
}

TEST_F(Format1, ANewerPositionInASnapshotFileIsNoDamage) {
  constexpr std::size_t kSizeAt = 20, kPositionAt = 52;
  std::string bytes = *storage::read_file(FORMAT1_DATA "/today.snap").value();
  bytes[kPositionAt] = 99;
  const std::size_t end = kSizeAt + 8 + base::LittleEndianReader(bytes.substr(kSizeAt)).u64();
  bytes.replace(0, end + 8, base::LittleEndianWriter().raw(bytes.substr(0, end)).checksum().view());
  ASSERT_TRUE(storage::replace_file(scratch_.path() + "/newer", bytes).is_ok());
  const base::Status status = storage::summarize_snapshot_file(scratch_.path() + "/newer").status();
  EXPECT_EQ(status.code(), Code::kNewerFormat) << status.to_string();
}

}  // namespace
}  // namespace storage_test::format1
