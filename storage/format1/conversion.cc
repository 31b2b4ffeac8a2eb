#include "storage/format1/conversion.h"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <optional>
#include <utility>

#include "kv/transaction_hash.h"
#include "storage/codec.h"
#include "storage/directory/new_directory.h"
#include "storage/format1/original.h"
#include "storage/format1/replay.h"
#include "storage/format1/rows.h"
#include "storage/log/evidence.h"
#include "storage/log/identity.h"
#include "storage/state/rocks_engine.h"

namespace storage::format1 {
namespace {

using base::Code;
using base::Index;
using base::Result;
using base::Status;

/// A log of an earlier term is longer only by entries that were never committed. Format 1 allowed
/// 32 MiB of those, which are fewer than this.
constexpr std::uint64_t kIndexesPerTerm = 1'000'000;
constexpr std::uint64_t kRanks = 16;

bool has_format_1(const std::string& member_directory) {
  const auto text = read_file(member_directory + "/FORMAT");
  return text && text.value() == "holdfast 1\n";
}

/// The configuration for the first election. Outgoing voters must be asked, too, so a change of the
/// voters that is under way removes nobody.
raft::Configuration unbound(raft::Configuration configuration) {
  for (const raft::Member& each : std::exchange(configuration.outgoing, {})) {
    if (configuration.find(each.id) == nullptr) configuration.voters.push_back(each);
  }
  std::sort(configuration.voters.begin(), configuration.voters.end(),
            [](const raft::Member& a, const raft::Member& b) { return a.id < b.id; });
  for (raft::Member& voter : configuration.voters) voter.incarnation = base::Incarnation();
  return configuration;
}

/// The member's place among the voters, from 1 on; 0: it is no voter.
std::uint64_t rank_in(const std::string& configuration, base::MemberId member) {
  const auto voters =
      unbound(raft::decode_configuration(configuration).value_or(raft::Configuration())).voters;
  for (std::uint64_t i = 0; i < voters.size(); ++i) {
    if (voters[i].id == member) return i + 1;
  }
  return 0;
}

/// The member's rank in its newest configuration. If only an uncommitted entry makes it a voter,
/// the others elect a leader without it, and its log may be ahead of that leader's.
Result<std::uint64_t> rank_of(const Original& original, base::MemberId member, Purpose purpose) {
  std::string newest = original.position().configuration, committed = newest;
  for (Index at = original.position().applied.next(); at <= original.last(); at = at.next()) {
    const auto entry = original.entry(at);
    if (!entry) return entry.status();
    if (entry.value()->kind != raft::EntryKind::kConfiguration) continue;
    // A leader appends a configuration only once the one before it is committed.
    committed = std::exchange(newest, entry.value()->payload);
  }
  const std::uint64_t rank = rank_in(newest, member);
  if (rank == 0 || committed.empty() || rank_in(committed, member) != 0) return rank;
  if (purpose == Purpose::kRecover) return std::uint64_t{0};
  return Status(Code::kUnsupported,
                "this member is a voter only by a change that may not be committed. Finish the "
                "change with the old version, or start it with an empty data directory");
}

/// Orders logs as an election does: by last term, then by last index. The rank decides between
/// equal ones. nullopt: the generation has no such index.
std::optional<Index> new_index(const kv::Position& last, std::uint64_t rank) {
  if (!last.applied) return Index();
  const std::uint64_t begin = last.generation * kv::kGenerationSpan;
  const std::uint64_t terms = last.term.value - begin, entries = last.applied.value - begin;
  // Half of the generation is left for the entries to come.
  constexpr std::uint64_t kMax = kv::kGenerationSpan / 2 / kRanks;
  if (rank >= kRanks || terms > kMax || terms * kIndexesPerTerm + entries > kMax) return {};
  return Index(begin + (terms * kIndexesPerTerm + entries) * kRanks + rank);
}

std::optional<std::uint64_t> transaction_hash_at(const Original& original, Index index) {
  const auto entry = original.entry(index);
  if (!entry) return std::nullopt;
  const auto command = decode_command(entry.value()->payload);
  const auto* write = command ? std::get_if<kv::Write>(&command.value()) : nullptr;
  return write == nullptr ? std::nullopt : std::optional(kv::transaction_hash(write->transaction));
}

Status install_rows(const Original& original, NewDirectory& directory) {
  auto rows = directory.begin_rows();
  if (!rows) return rows.status();
  RowConverter converter(*rows.value(), {.completes_outcomes = false});
  Status status = original.read_rows([&](const auto& page) { return converter.add(page); });
  if (status.is_ok()) status = converter.finish();
  return status.is_ok() ? directory.install(std::move(rows).value()) : status;
}

/// Compares each installed row with the original, and applies the log up to `last`.
Result<kv::Position> check_and_replay(const Original& original, Index last,
                                      const NewDirectory& directory) {
  auto engine = directory.open_state();
  if (!engine) return engine.status();
  Status status = original.read_rows([&](const std::vector<kv::EngineRow>& page) {
    for (const kv::EngineRow& row : page) {
      Status checked = check_row(row, original.position().compacted, *engine.value());
      if (!checked.is_ok()) return checked;
    }
    return Status::ok();
  });
  // An empty state has no position, and would begin at today's first revision.
  if (status.is_ok()) status = kv::write_position(*engine.value(), original.position());
  if (!status.is_ok()) return status;
  auto replay = Replay::open(std::move(engine).value());
  if (!replay) return replay.status();
  for (Index at = original.position().applied.next(); at <= last; at = at.next()) {
    const auto entry = original.entry(at);
    status = entry ? replay->apply(*entry.value()) : entry.status();
    if (!status.is_ok()) return status;
  }
  return replay->finish();
}

/// This must follow the replay. An outcome that is forgotten takes the lower sequence numbers with
/// it, and the log may still hold a write with one of them.
Status complete_outcomes(const Original& original, const NewDirectory& directory) {
  const auto engine = directory.open_state();
  if (!engine) return engine.status();
  kv::EngineBatch batch;
  Status status = engine.value()->scan(
      kv::Space::kSessions, "", "", [&](std::string_view row_key, std::string_view row) {
        // The replay has read all these rows, and would have refused a damaged one.
        const auto key = kv::decode_session_key(row_key);
        const auto outcome = kv::decode_outcome_head(row);
        if (!key || key->sequence == 0 || !outcome || outcome->transaction != 0) return true;
        std::string value(row);
        complete_outcome(value, key->sequence, transaction_hash_at(original, outcome->applied));
        batch.put(kv::Space::kSessions, std::string(row_key), std::move(value));
        return true;
      });
  if (status.is_ok()) status = engine.value()->commit(batch);
  return status.is_ok() ? engine.value()->flush() : status;
}

/// Reads the finished state from the disk once more.
Status check_state(const std::string& path, const kv::Position& position) {
  auto engine = RocksEngine::open(path);
  if (!engine) return engine.status();
  if (Status status = engine.value()->read_all_blocks(); !status.is_ok()) return status;
  const auto machine = kv::StateMachine::open(std::move(engine).value());
  if (!machine || machine.value()->position() == position) return machine.status();
  return {Code::kIo, path + " does not hold what was written to it"};
}

/// Makes the new directory at result.kept, and fills in the rest of `result`.
Result<std::unique_ptr<NewDirectory>> build(const std::string& from, Purpose purpose,
                                            Converted& result) {
  const auto identity = read_identity(from);
  if (!identity) return identity.status();
  if (!identity.value()) return Status(Code::kCorrupt, "IDENTITY is missing");
  const auto audit = read_audit(from);
  if (!audit) return audit.status();
  const auto opened = Original::open(from);
  if (!opened) return opened.status();
  const Original& original = *opened.value();
  const bool starts = purpose == Purpose::kStart;
  if (starts && !original.loss().empty()) return Status(Code::kCorrupt, original.loss());
  const auto rank = rank_of(original, identity.value()->member, purpose);
  if (!rank) return rank.status();
  result.state = original.position();
  // A learner has no vote, so its log may be ahead of the leader's. Its state is not.
  result.last = starts && rank.value() == 0 ? result.state.applied : original.last();
  result.term = original.term();
  result.loss = original.loss();

  auto made = NewDirectory::begin(result.kept, identity.value()->cluster, identity.value()->member);
  if (!made) return made;
  if (Status status = install_rows(original, *made.value()); !status.is_ok()) return status;
  auto position = check_and_replay(original, result.last, *made.value());
  if (!position) return position.status();
  const auto index = new_index(position.value(), rank.value());
  if (!index && starts) {
    return Status(Code::kUnsupported,
                  "its cluster has had too many terms, entries or voters; use `holdfast recover`");
  }
  position->applied = index.value_or(position->applied);
  if (const auto members = raft::decode_configuration(position->configuration)) {
    position->configuration = raft::encode(unbound(*members));
  }
  result.position = position.value();
  const std::string to = result.kept + "/member";
  Status status = complete_outcomes(original, *made.value());
  if (status.is_ok()) status = made.value()->finish(result.position, audit.value());
  // The configuration knows a learner by its incarnation.
  if (status.is_ok()) status = write_identity(to, *identity.value());
  // The recovery may fail after the exchange. No member must then run on what a start would have
  // refused, or converted in another way.
  if (status.is_ok() && !starts && (!result.loss.empty() || !index || rank.value() == 0)) {
    status = write_quarantine(
        to, result.loss.empty() ? "`holdfast recover` did not finish: run it again" : result.loss);
  }
  if (status.is_ok()) status = check_state(to + "/state", result.position);
  if (!status.is_ok()) return status;
  return made;
}

std::string advice(Code code, Purpose purpose) {
  if (code == Code::kDiskFull) return ". Make room for two more copies of the state";
  if (code != Code::kCorrupt) return "";
  if (purpose == Purpose::kRecover) return ". Choose another survivor";
  return ". Start this member with an empty data directory, and it gets the state from "
         "the others. If it is the only voter, or a majority is damaged, use `holdfast recover`";
}

}  // namespace

bool needs_conversion(const DataDirectoryOptions& directory) {
  if (!has_format_1(directory.path + "/member")) return false;
  const auto found = read_identity(directory.path + "/member");
  if (!found || !found.value() || !directory.member) return true;
  return found.value()->cluster == directory.cluster && found.value()->member == directory.member;
}

Result<Converted> convert(const std::string& data_dir, Purpose purpose) {
  const std::string from = data_dir + "/member";
  const auto lock = lock_member_directory(from);
  if (!lock) return lock.status();
  if (!has_format_1(from)) {
    return Status(Code::kLocked, data_dir + " was converted by another process meanwhile");
  }
  Converted result;
  // The new directory is built where the original will be kept, since the two are exchanged.
  result.kept = data_dir + "/before-conversion";
  if (std::error_code error; std::filesystem::equivalent(from, result.kept + "/member", error)) {
    return Status(Code::kInvalidArgument,
                  from + " is a link into " + result.kept + ": move that directory here instead");
  }
  const auto built = build(from, purpose, result);
  if (!built) {
    (void)remove_directory(result.kept);  // unfinished, so it must not pass for a backup
    const Code code = built.status().code();
    return Status(code, "cannot convert " + data_dir + " from format 1, and it is unchanged: " +
                            built.status().detail() + advice(code, purpose));
  }
  if (Status status = built.value()->exchange_with(data_dir); !status.is_ok()) return status;
  return result;
}

}  // namespace storage::format1
