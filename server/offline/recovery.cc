#include "server/offline/recovery.h"

#include <optional>
#include <utility>

#include "base/clock.h"
#include "server/offline/audit.h"
#include "server/replica/cluster_id.h"
#include "storage/directory/discard.h"
#include "storage/format1/conversion.h"
#include "storage/log/identity.h"

namespace server {

using base::Code;
using base::Status;

base::Result<std::unique_ptr<Recovery>> Recovery::open(const std::string& data_dir) {
  std::unique_ptr<Recovery> recovery(new Recovery(data_dir));
  if (Status status = storage::check_not_newer(recovery->member_directory()); !status.is_ok()) {
    return status;
  }
  std::optional<storage::format1::Converted> original;
  if (storage::format1::needs_conversion({data_dir, {}, {}})) {
    auto converted = storage::format1::convert(data_dir, storage::format1::Purpose::kRecover);
    if (!converted) return converted.status();
    original = std::move(converted).value();
  }
  auto identity = storage::read_identity(recovery->member_directory());
  if (!identity) return identity.status();
  if (!identity.value()) {
    return Status(Code::kInvalidArgument, data_dir + " is no data directory of a member");
  }
  recovery->survivor_.identity = *identity.value();
  storage::DataDirectoryOptions options;
  options.path = data_dir;
  options.cluster = identity.value()->cluster;
  options.member = identity.value()->member;
  auto directory = storage::DataDirectory::open(options);
  if (!directory) return directory.status();
  recovery->directory_ = std::move(directory).value();
  // A state that was found to be wrong must not be the base of a new generation.
  Status marked = storage::discard_marked_state(recovery->member_directory());
  if (!marked.is_ok()) return marked;
  auto machine = storage::open_state_as_it_is(recovery->member_directory(), nullptr);
  if (!machine) {
    return Status(machine.status().code(), machine.status().detail() + ": choose another survivor");
  }
  recovery->machine_ = std::move(machine).value();
  if (Status status = recovery->find_survivor(); !status.is_ok()) return status;
  if (original) {  // the conversion has applied the log, so only the original tells what was in it
    Survivor& survivor = recovery->survivor_;
    survivor.state = original->state;
    survivor.last = original->last;
    survivor.term = original->term;
    survivor.quarantine = original->loss;
  }
  return recovery;
}

Status Recovery::find_survivor() {
  auto log = storage::reconcile(directory_->log(), machine_->position(), {});
  if (!log) return log.status();
  log_ = std::move(log).value();
  auto found = server::find_survivor(survivor_.identity, machine_->position(), log_);
  if (!found) return {found.status().code(), data_dir_ + ": " + found.status().detail()};
  survivor_ = std::move(found).value();
  return Status::ok();
}

std::string Recovery::audit_of(const kv::Position& position, const std::string& reason,
                               const std::string& kept) const {
  return audit_record(
      "recover",
      {{"reason", reason},
       {"member",
        survivor_.member.name + " (" + base::to_hex(survivor_.identity.member.value) +
            ") of cluster " +
            base::to_hex(cluster_id_in(survivor_.configuration, survivor_.identity.cluster).value)},
       {"members before", names_of(survivor_.configuration)},
       {"from", describe(survivor_.state)},
       {"kept, though perhaps never committed", describe_kept(survivor_)},
       {"lost", describe_loss(survivor_)},
       {"to", describe(position)},
       {"old directory", kept}});
}

/// Closes the databases of the directory, which must happen before it is exchanged, and takes its
/// lock again. For a moment nobody holds the lock. If the member was started in that moment, its
/// epoch has changed.
base::Result<storage::File> Recovery::close_and_lock() {
  const base::Opening opening = directory_->log().opening();
  machine_.reset();
  directory_.reset();
  auto lock = storage::lock_member_directory(member_directory());
  if (!lock) return lock;
  auto now = storage::read_opening(member_directory());
  if (!now) return now.status();
  if (now.value() == opening) return lock;
  return Status(Code::kLocked, data_dir_ + " was opened by somebody else meanwhile");
}

base::Result<Recovery::Result> Recovery::run(const std::string& reason, std::uint64_t generation) {
  Result result;
  // The new directory is built at the place where the old one will be kept, since the two are
  // exchanged at the end.
  result.kept = data_dir_ + "/before-generation-" + std::to_string(generation);
  auto built = build(reason, generation, result);
  if (!built) {
    // What is unfinished must not stand there under the name of a backup.
    (void)storage::remove_directory(result.kept);
    return built.status();
  }
  // From here on, the old directory may be in that place.
  Status status = built.value().directory->exchange_with(data_dir_);
  if (!status.is_ok()) return status;
  return result;
}

/// Makes the new directory at result.kept. Nothing of it is open when this returns.
base::Result<Recovery::Built> Recovery::build(const std::string& reason, std::uint64_t generation,
                                              Result& result) {
  Built built;
  auto made = storage::NewDirectory::begin(result.kept, survivor_.identity.cluster,
                                           survivor_.identity.member);
  if (!made) return made.status();
  built.directory = std::move(made).value();
  storage::NewDirectory& directory = *built.directory;
  auto empty = directory.begin_rows();
  if (!empty) return empty.status();
  auto rows = copy_rows(*machine_, std::move(empty).value());
  if (!rows) return rows.status();
  if (Status status = directory.install(std::move(rows).value()); !status.is_ok()) return status;
  auto engine = directory.open_state();
  if (!engine) return engine.status();
  auto position = apply_log(log_, std::move(engine).value());
  if (!position) return position.status();

  result.position = begin_alone(survivor_, position.value(), directory.identity().incarnation,
                                generation, base::wall_ms());
  result.audit = audit_of(result.position, reason, result.kept);
  auto before = storage::read_audit(member_directory());
  if (!before) return before.status();
  Status status = directory.finish(result.position, before.value() + result.audit);
  if (!status.is_ok()) return status;
  auto lock = close_and_lock();
  if (!lock) return lock.status();
  built.lock = std::move(lock).value();
  return built;
}

}  // namespace server
