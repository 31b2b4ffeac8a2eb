// What the log guard says about damaged logs. Each test damages a copy of a log and opens it. The
// opening must either find everything that was synced, or report a loss and keep the damaged files
// as evidence. If only unsynced data is missing, it must not report a loss.
#include <fcntl.h>
#include <gtest/gtest.h>

#include <functional>
#include <optional>
#include <string>

#include "base/random.h"
#include "storage/log/evidence.h"
#include "tests/storage/log_host.h"

namespace storage_test {
namespace {

using base::Index;
using base::MemberId;
using base::Term;
using conformance::LogWriter;
using storage::RocksLog;

/// A log that was written and closed. Each case damages a copy of it.
struct Original {
  LogHost host;
  std::optional<LogWriter> written;
  std::vector<std::string> payloads;  // of the entries
  raft::HardState hard_state;
  std::vector<std::size_t> record_ends;  // in the newest write-ahead file, one for each append

  std::unique_ptr<RocksLog> open() {
    auto log = host.open();
    written.emplace(*log);
    return log;
  }
  void vote(RocksLog& log, Term term) {
    append(log, written->vote(term, MemberId(2)));
    hard_state = {term, MemberId(2), {7, 77}};
    mark();
  }
  void fill(RocksLog& log, std::size_t entries, std::size_t payload_bytes) {
    for (std::size_t i = 0; i < entries; ++i) {
      payloads.push_back(std::to_string(payloads.size()) + std::string(payload_bytes, 'p'));
      append(log, written->append({payloads.back()}));
      mark();
    }
  }
  void mark() { record_ends.push_back(end_of_records(host.newest_write_ahead_file())); }
  base::Ordinal ordinal() const { return written->ordinal(); }
};

/// All entries are in one write-ahead file.
void make_small(Original& original, std::size_t entries = 12, std::size_t payload_bytes = 8) {
  auto log = original.open();
  original.vote(*log, Term(3));
  original.fill(*log, entries, payload_bytes);
}

/// The entries are in two table files and one write-ahead file.
void make_large(Original& original) {
  for (int opening = 0; opening < 3; ++opening) {
    auto log = original.open();
    original.record_ends.clear();
    original.vote(*log, Term(3u + static_cast<unsigned>(opening)));
    original.fill(*log, 40, 60);
  }
}

enum class Verdict { kWhole, kQuarantined };

/// Opens the damaged copy and compares it with the original. The entries that it still has must be
/// right. If any are missing, a loss must be reported.
Verdict judge(LogHost& damaged, const Original& original) {
  auto log = damaged.open();
  const auto& contents = log->contents();
  const std::size_t found = contents.metas.size();
  EXPECT_LE(found, original.payloads.size());
  for (std::size_t i = 0; i < found && contents.first() == Index(1); ++i) {
    EXPECT_EQ(contents.metas[i].hash, original.written->metas()[i].hash) << "entry " << i + 1;
  }
  for (Index index = contents.first(); index < contents.first() + found;) {
    auto loaded = log->load(index, contents.first() + (found - 1), 1 << 20);
    EXPECT_TRUE(loaded.is_ok()) << loaded.status().to_string();
    if (!loaded.is_ok()) break;
    for (const auto& entry : loaded.value()) {
      EXPECT_EQ(entry->payload, original.payloads[entry->index.value - 1]);
    }
    index = loaded->back()->index.next();
  }
  EXPECT_EQ(damaged.quarantined(), contents.quarantine.has_value());
  if (!contents.quarantine) {
    EXPECT_EQ(found, original.payloads.size()) << "entries are missing, and no loss was reported";
    EXPECT_EQ(contents.recovered_ordinal, original.ordinal());
    EXPECT_EQ(contents.hard_state, original.hard_state);
    return Verdict::kWhole;
  }
  EXPECT_FALSE(contents.quarantine->empty());
  EXPECT_TRUE(fs::exists(damaged.evidence())) << "the damaged files must be kept";
  EXPECT_TRUE(log->sync_watermark().is_ok());
  EXPECT_TRUE(fs::exists(damaged.evidence()))
      << "the damaged files must be kept after a sync of the watermark, too";
  EXPECT_FALSE(fs::exists(damaged.undecided_evidence()));
  return Verdict::kQuarantined;
}

/// Checks that a quarantined log can still be written to, and remains in quarantine for the same
/// reason.
void expect_usable(LogHost& host) {
  std::optional<std::string> reason;
  std::size_t entries = 0;
  {
    auto log = host.open();
    reason = log->contents().quarantine;
    LogWriter writer(*log);
    append(*log, writer.vote(Term(50), MemberId(1)));
    fill(*log, writer, 3);
    entries = writer.metas().size();
  }
  auto log = host.open();
  EXPECT_EQ(log->contents().quarantine, reason);
  EXPECT_EQ(log->contents().metas.size(), entries);
  EXPECT_EQ(log->contents().hard_state.term, Term(50));
}

TEST(RocksLogDamage, AnUndamagedCopyIsWhole) {
  Original original;
  make_large(original);
  LogHost copy(original.host);
  EXPECT_EQ(judge(copy, original), Verdict::kWhole);
  EXPECT_EQ(judge(copy, original), Verdict::kWhole);
}

TEST(RocksLogDamage, EveryByteOfTheLastThreeRecords) {
  Original original;
  make_small(original);
  const auto& ends = original.record_ends;
  for (std::size_t at = ends[ends.size() - 4]; at < ends.back(); ++at) {
    LogHost copy(original.host);
    flip(copy.newest_write_ahead_file(), at, static_cast<unsigned>(at % 8));
    EXPECT_EQ(judge(copy, original), Verdict::kQuarantined) << "byte " << at;
    if (HasFailure()) break;
  }
}

TEST(RocksLogDamage, ANewestFileCutShortAnywhere) {
  Original original;
  make_small(original);
  base::Random random(3);
  const std::size_t end = original.record_ends.back();
  std::vector<std::size_t> lengths(original.record_ends.begin(), original.record_ends.end() - 1);
  lengths.push_back(0);
  lengths.push_back(end - 1);
  for (int i = 0; i < 30; ++i) lengths.push_back(random.below(end));
  for (const std::size_t length : lengths) {
    LogHost copy(original.host);
    fs::resize_file(copy.newest_write_ahead_file(), length);
    EXPECT_EQ(judge(copy, original), Verdict::kQuarantined) << "length " << length;
  }
}

/// It is rebuilt in several batches.
TEST(RocksLogDamage, ALongLogKeepsAllEntriesBeforeTheDamage) {
  Original original;
  make_small(original, 40, 100'000);
  LogHost copy(original.host);
  std::unique_ptr<storage::LogDatabase> rows;
  ASSERT_TRUE(storage::LogDatabase::open(copy.log_directory(), {}, &rows).ok());
  ASSERT_TRUE(rows->write({{storage::entry_key(Index(40)), "altered", {}}}, std::nullopt).ok());
  rows.reset();
  EXPECT_EQ(judge(copy, original), Verdict::kQuarantined);
  EXPECT_EQ(copy.open()->contents().metas.size(), 39u);
  expect_usable(copy);
}

TEST(RocksLogDamage, TwoHundredSeededPlaces) {
  Original original;
  make_large(original);
  base::Random random(20261125);
  std::vector<fs::path> files;
  for (const auto& file : fs::directory_iterator(original.host.log_directory())) {
    if (file.file_size() > 0) files.push_back(file.path().filename());
  }
  std::sort(files.begin(), files.end());
  int quarantined = 0;
  for (int place = 0; place < 200; ++place) {
    LogHost copy(original.host);
    const fs::path file = copy.log_directory() / files[random.below(files.size())];
    const std::size_t at = random.below(fs::file_size(file));
    SCOPED_TRACE(file.filename().string() + " byte " + std::to_string(at));
    flip(file, at, static_cast<unsigned>(random.below(8)));
    const Verdict verdict = judge(copy, original);
    if (file.extension() == ".log") {
      EXPECT_EQ(verdict, Verdict::kQuarantined);
    }
    if (verdict == Verdict::kQuarantined && quarantined++ % 10 == 0) expect_usable(copy);
    if (testing::Test::HasFailure()) break;
  }
  // Some bytes hold no data (options, padding, statistics), and may change unnoticed. Most bytes
  // are not like that.
  EXPECT_GT(quarantined, 80);
}

TEST(RocksLogDamage, EveryMissingFile) {
  Original original;
  make_large(original);
  int quarantined = 0;
  for (const auto& file : fs::directory_iterator(original.host.log_directory())) {
    const fs::path name = file.path().filename();
    SCOPED_TRACE(name.string());
    LogHost copy(original.host);
    fs::remove(copy.log_directory() / name);
    const Verdict verdict = judge(copy, original);
    const bool holds_data = name.extension() == ".log" || name.extension() == ".sst" ||
                            name == "CURRENT" || name.string().starts_with("MANIFEST");
    if (holds_data) {
      EXPECT_EQ(verdict, Verdict::kQuarantined);
    }
    if (verdict == Verdict::kQuarantined) {
      ++quarantined;
      expect_usable(copy);
    }
  }
  EXPECT_GE(quarantined, 5);
}

TEST(RocksLogDamage, AZeroedBlock) {
  Original original;
  make_small(original, 1200, 100);  // several blocks of 32 KiB
  const std::size_t size = original.record_ends.back();
  ASSERT_GT(size, std::size_t{5} * 32768);
  for (const auto& [at, length] : {std::pair<std::size_t, std::size_t>{65536, 32768},
                                   {4096, 4096},
                                   {0, 512},
                                   {size - 4096, 4096}}) {
    LogHost copy(original.host);
    std::string bytes = read(copy.newest_write_ahead_file());
    bytes.replace(at, length, length, '\0');
    write(copy.newest_write_ahead_file(), bytes);
    EXPECT_EQ(judge(copy, original), Verdict::kQuarantined) << "at " << at;
    expect_usable(copy);
  }
}

TEST(RocksLogDamage, AMissingWatermark) {
  Original original;
  make_small(original);
  LogHost copy(original.host);
  fs::remove(copy.watermark());
  EXPECT_EQ(judge(copy, original), Verdict::kQuarantined);
  EXPECT_NE(copy.open()->contents().quarantine->find("watermark"), std::string::npos);
  expect_usable(copy);
}

TEST(RocksLogDamage, OneDamagedSlotOfTheWatermarkIsATornWriteAndNoLoss) {
  Original original;
  make_small(original);
  const std::size_t size = read(original.host.watermark()).size();
  for (std::size_t at = 0; at < size; at += 17) {
    LogHost copy(original.host);
    flip(copy.watermark(), at, static_cast<unsigned>(at % 8));
    EXPECT_EQ(judge(copy, original), Verdict::kWhole) << "byte " << at;
  }
}

TEST(RocksLogDamage, BothSlotsOfTheWatermarkDamagedIsAMissingWatermark) {
  Original original;
  make_small(original);
  LogHost flipped(original.host);
  flip(flipped.watermark(), 20, 1);
  flip(flipped.watermark(), 4096 + 20, 1);
  EXPECT_EQ(judge(flipped, original), Verdict::kQuarantined);
  LogHost emptied(original.host);
  fs::resize_file(emptied.watermark(), 0);
  EXPECT_EQ(judge(emptied, original), Verdict::kQuarantined);
}

TEST(RocksLogDamage, AMissingLogKeepsTermAndVoteOfTheWatermark) {
  Original original;
  make_small(original);
  LogHost copy(original.host);
  fs::remove_all(copy.log_directory());
  EXPECT_EQ(judge(copy, original), Verdict::kQuarantined);
  auto log = copy.open();
  EXPECT_TRUE(log->contents().metas.empty());
  EXPECT_EQ(log->contents().hard_state, original.hard_state);
}

TEST(RocksLogDamage, WithoutLogAndWatermarkTheDirectoryWasWiped) {
  Original original;
  make_small(original);
  LogHost copy(original.host);
  fs::remove_all(copy.log_directory());
  fs::remove(copy.watermark());
  EXPECT_EQ(judge(copy, original), Verdict::kQuarantined);
  EXPECT_NE(copy.open()->contents().quarantine->find("wiped"), std::string::npos);
  expect_usable(copy);
}

TEST(RocksLogDamage, UnsyncedDataMayBeTornAnywhere) {
  Original original;
  make_small(original);
  LogHost longer(original.host);
  {
    auto log = longer.open();
    LogWriter writer(*log);
    fill(*log, writer, 3);  // these bytes stand for a write that was never synced
  }
  const std::string unsynced = read(longer.newest_write_ahead_file());
  const std::string name = longer.newest_write_ahead_file().filename().string();
  // RocksDB begins a new write-ahead file at each opening, so the synced entries are in a table.
  LogHost base(original.host);
  { auto log = base.open(); }
  for (std::size_t length = 0; length < unsynced.size(); length += 3) {
    LogHost torn(base);
    ASSERT_EQ(torn.newest_write_ahead_file().filename(), name);
    write(torn.newest_write_ahead_file(), std::string_view(unsynced).substr(0, length));
    auto log = torn.open();
    EXPECT_EQ(log->contents().quarantine, std::nullopt) << "length " << length;
    EXPECT_GE(log->contents().metas.size(), original.payloads.size());
  }
}

TEST(RocksLogDamage, GarbageAndZerosAfterTheEndAreNoLoss) {
  Original original;
  make_small(original);
  base::Random random(5);
  for (const bool zeros : {true, false}) {
    for (const std::size_t length : {1, 6, 7, 100, 5000, 70000}) {
      LogHost copy(original.host);
      std::string bytes = read(copy.newest_write_ahead_file());
      for (std::size_t i = 0; i < length; ++i) {
        bytes.push_back(zeros ? '\0' : static_cast<char>(random.below(256)));
      }
      write(copy.newest_write_ahead_file(), bytes);
      EXPECT_EQ(judge(copy, original), Verdict::kWhole) << length << (zeros ? " zeros" : " bytes");
    }
  }
}

/// After a power cut the watermark file may be old. But each record in the log also says what was
/// durable before it (its claim). So a loss in the middle is noticed.
TEST(RocksLogDamage, WithAnOldWatermarkClaimsShowALossInTheMiddle) {
  Original original;
  make_small(original, 1, 8);
  const std::string old_watermark = read(original.host.watermark());
  {
    auto log = original.open();
    original.record_ends.clear();
    original.vote(*log, Term(4));
    original.fill(*log, 800, 100);
  }
  ASSERT_GT(original.record_ends.back(), std::size_t{3} * 32768);
  LogHost copy(original.host);
  write(copy.watermark(), old_watermark);
  flip(copy.newest_write_ahead_file(), original.record_ends[100] + 30, 2);
  EXPECT_EQ(judge(copy, original), Verdict::kQuarantined);
}

/// If the watermark is old and the end of the log is missing, then no claim is left that shows the
/// loss. The log alone cannot notice it. The state (reconcile_test.cc) or the other members may.
TEST(RocksLogDamage, WithAnOldWatermarkTheLogAloneCannotNoticeALostEnd) {
  Original original;
  make_small(original, 5, 8);
  const std::string old_watermark = read(original.host.watermark());
  const std::size_t old_entries = original.payloads.size();
  {
    auto log = original.open();
    original.record_ends.clear();
    original.fill(*log, 5, 8);
  }
  LogHost copy(original.host);
  write(copy.watermark(), old_watermark);
  fs::resize_file(copy.newest_write_ahead_file(), 0);
  auto log = copy.open();
  EXPECT_EQ(log->contents().quarantine, std::nullopt);
  EXPECT_EQ(log->contents().metas.size(), old_entries);
}

/// RocksDB deletes the damaged file when it recovers. If the process ends right after that, before
/// the guard has judged the log, then the next start must still find the loss.
TEST(RocksLogDamage, ACrashBeforeTheVerdictHidesNothing) {
  Original original;
  make_small(original, 1, 8);
  const std::string old_watermark = read(original.host.watermark());
  {
    auto log = original.open();
    original.record_ends.clear();
    original.vote(*log, Term(4));
    original.fill(*log, 800, 100);
  }
  LogHost copy(original.host);
  write(copy.watermark(), old_watermark);
  flip(copy.newest_write_ahead_file(), original.record_ends[100] + 30, 2);
  {
    storage::EvidenceFolder evidence(copy.path(), 2);
    ASSERT_TRUE(evidence.collect(copy.log_directory()).is_ok());
    std::unique_ptr<storage::LogDatabase> database;
    ASSERT_TRUE(storage::LogDatabase::open(copy.log_directory(), {}, &database).ok());
  }
  EXPECT_EQ(judge(copy, original), Verdict::kQuarantined);
}

/// Data that is damaged while the log is open is noticed when it is loaded.
TEST(RocksLogDamage, AnEntryThatRotsUnderAnOpenLogCannotBeLoaded) {
  LogHost host;
  {
    auto log = host.open();
    LogWriter writer(*log);
    fill(*log, writer, 50, 1000);
  }
  auto log = host.open();  // the entries are in a table now
  ASSERT_TRUE(log->load(Index(1), Index(50), 1 << 20).is_ok());
  for (const auto& file : fs::directory_iterator(host.log_directory())) {
    if (file.path().extension() != ".sst") continue;
    // The file is changed in place, since RocksDB has it open.
    auto opened = storage::File::open(file.path(), O_WRONLY);
    ASSERT_TRUE(storage::write_at(opened.value(), file.path(), "rot", 20000).is_ok());
  }
  auto loaded = log->load(Index(1), Index(50), 1 << 20);
  EXPECT_EQ(loaded.status().code(), base::Code::kCorrupt) << loaded.status().to_string();
}

/// Fills the column family of the entries, so that it has several tables on one level.
void make_tables(const std::string& path) {
  rocksdb::Options options;
  options.create_if_missing = options.create_missing_column_families = true;
  options.write_buffer_size = options.target_file_size_base = 64 << 10;
  options.compression = rocksdb::kNoCompression;
  std::vector<rocksdb::ColumnFamilyHandle*> families;
  rocksdb::DB* opened = nullptr;
  CHECK(rocksdb::DB::Open(options, path, {{"default", options}, {"entries", options}}, &families,
                          &opened)
            .ok());
  const std::unique_ptr<rocksdb::DB> database(opened);
  for (std::uint64_t i = 1; i <= 1000; ++i) {
    const std::string key = storage::entry_key(Index(i)), value(1000, 'x');
    CHECK(database->Put(rocksdb::WriteOptions(), families[1], key, value).ok());
  }
  const rocksdb::CompactRangeOptions all;
  CHECK(database->CompactRange(all, families[1], nullptr, nullptr).ok());
  for (rocksdb::ColumnFamilyHandle* each : families) database->DestroyColumnFamilyHandle(each);
}

/// RocksDB 7.8 loses the error if a scan goes on from one table to the next, and that one cannot be
/// read. The log then seemed to end there.
TEST(RocksLogDamage, NoScanEndsAtATableThatCannotBeRead) {
  const conformance::ScratchDirectory scratch;
  make_tables(scratch.path());
  std::vector<fs::path> tables;
  for (const auto& file : fs::directory_iterator(scratch.path())) {
    if (file.path().extension() == ".sst") tables.push_back(file.path());
  }
  std::sort(tables.begin(), tables.end());
  ASSERT_GE(tables.size(), 3u);
  for (std::size_t i = 1; i < tables.size(); ++i) flip(tables[i], 100, 1);
  std::unique_ptr<storage::LogDatabase> database;
  ASSERT_TRUE(storage::LogDatabase::open(scratch.path(), {}, &database).ok());
  int seen = 0;
  const base::Status scanned = database->rows().scan_entries(
      storage::entry_key(Index(1)), [&](std::string_view, std::string_view) { return ++seen > 0; });
  EXPECT_FALSE(scanned.is_ok()) << "it ended without an error after " << seen << " of 1000 entries";
  EXPECT_GT(seen, 0) << "the first table is sound";
}

TEST(RocksLogDamage, WithoutALossTheEvidenceIsRemovedAtTheFirstSyncOfTheWatermark) {
  Original original;
  make_small(original);
  LogHost copy(original.host);
  auto log = copy.open();
  EXPECT_TRUE(fs::exists(copy.undecided_evidence()));
  ASSERT_TRUE(log->sync_watermark().is_ok());
  EXPECT_FALSE(fs::exists(copy.undecided_evidence()));
  EXPECT_FALSE(fs::exists(copy.evidence()));
}

/// A supervisor starts a member again and again that fails a moment later, such as at its port.
/// Each start used to leave a copy of the newest part of the log.
TEST(RocksLogDamage, FailedStartsLeaveFewFolders) {
  Original original;
  make_small(original);
  LogHost copy(original.host);
  const std::string claimed = read(copy.newest_write_ahead_file());
  for (int start = 0; start < 20; ++start) (void)copy.open();
  std::vector<std::string> left;
  bool claims_stay = false;
  for (const auto& folder : fs::directory_iterator(copy.undecided_evidence())) {
    left.push_back(folder.path().filename());
    for (const auto& file : fs::directory_iterator(folder)) {
      claims_stay = claims_stay || read(file.path()) == claimed;
    }
  }
  EXPECT_LE(left.size(), 3u)
      << "the oldest, the one with the highest claim, and that of this start";
  EXPECT_TRUE(claims_stay) << "what the first start has found must stay";
  EXPECT_EQ(judge(copy, original), Verdict::kWhole);
}

/// A bad sector under such a file must not keep the member from starting.
TEST(RocksLogDamage, EvidenceThatCannotBeReadProvesNothing) {
  Original original;
  make_small(original);
  LogHost copy(original.host);
  { auto log = copy.open(); }
  for (const auto& folder : fs::directory_iterator(copy.undecided_evidence())) {
    fs::create_directory(folder.path() / "000099.log");  // reading a directory fails
  }
  auto log = copy.try_open();
  ASSERT_TRUE(log.is_ok()) << log.status().to_string();
  EXPECT_EQ(log.value()->contents().quarantine, std::nullopt);
}

TEST(RocksLogDamage, ALossThatIsReportedBeforeThatSyncKeepsTheEvidence) {
  Original original;
  make_small(original);
  LogHost copy(original.host);
  auto log = copy.open();
  ASSERT_TRUE(log->quarantine("the state says so").is_ok());
  ASSERT_TRUE(log->sync_watermark().is_ok());
  EXPECT_EQ(read(copy.evidence() / "REASON"), "the state says so\n");
}

/// An operator who comes the next day still finds it, although a leader has repaired the member.
TEST(RocksLogDamage, TheEvidenceOutlivesTheQuarantineUntilAnotherLossTakesItsPlace) {
  Original original;
  make_small(original);
  LogHost host(original.host);
  fs::remove(host.watermark());
  {
    auto log = host.open();
    ASSERT_TRUE(log->contents().quarantine.has_value());
    LogWriter writer(*log);
    append(*log, writer.end_quarantine());
  }
  ASSERT_FALSE(host.quarantined());
  for (int start = 0; start < 2; ++start) {
    auto log = host.open();
    ASSERT_EQ(log->contents().quarantine, std::nullopt);
    ASSERT_TRUE(log->sync_watermark().is_ok());
    LogWriter writer(*log);
    fill(*log, writer, 3);
  }
  const auto entries_in = [](const fs::path& directory) {
    return std::distance(fs::directory_iterator(directory), fs::directory_iterator());
  };
  const std::string first = read(host.evidence() / "REASON");
  EXPECT_NE(first.find("the watermark is missing"), std::string::npos) << first;
  EXPECT_EQ(entries_in(host.evidence()), 2) << "the file REASON, and the folder of one opening";

  fs::resize_file(host.newest_write_ahead_file(), 0);
  { auto log = host.open(); }
  ASSERT_TRUE(host.quarantined());
  const std::string second = read(host.evidence() / "REASON");
  EXPECT_NE(second.find("the watermark says"), std::string::npos) << second;
  EXPECT_EQ(entries_in(host.evidence()), 2) << "only the evidence of the newest loss must be kept";
}

TEST(RocksLogDamage, AnEpochThatWasUsedBeforeIsARollback) {
  Original original;
  make_small(original);
  LogHost rolled_back;  // its epochs begin again at 0
  fs::copy(original.host.path(), rolled_back.path(), fs::copy_options::recursive);
  auto log = storage::RocksLog::open({.member_directory = rolled_back.path(),
                                      .identity = {},
                                      .opening = {1, 9},
                                      .initialised = true,
                                      .faults = nullptr});
  EXPECT_EQ(log.status().code(), base::Code::kRolledBack);
  EXPECT_FALSE(rolled_back.quarantined());
}

}  // namespace
}  // namespace storage_test
