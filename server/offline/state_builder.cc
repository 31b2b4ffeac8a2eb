#include "server/offline/state_builder.h"

#include <algorithm>
#include <utility>

#include "base/excerpt.h"
#include "kv/leases.h"
#include "kv/rights_rows.h"
#include "kv/transaction.h"
#include "storage/state/rocks_engine.h"
#include "storage/volume/files.h"

namespace server {
namespace {

using base::Result;
using base::Status;

constexpr std::uint64_t kScratchBytes = 96 << 20;
constexpr std::size_t kBuiltBatchBytes = 4 << 20;
constexpr std::uint64_t kShownComplaints = 50;

}  // namespace

Result<std::unique_ptr<StateBuilder>> StateBuilder::open(const std::string& path,
                                                         kv::ClusterVersion version) {
  auto file = OutputFile::create(path);
  if (!file) return file.status();
  const std::string scratch = file.value()->scratch_path();
  if (Status status = storage::make_directory(scratch); !status.is_ok()) return status;
  auto engine = storage::RocksEngine::open(scratch + "/state", nullptr, {.bytes = kScratchBytes});
  if (!engine) return engine.status();
  return std::unique_ptr<StateBuilder>(
      new StateBuilder(std::move(file).value(), std::move(engine).value(), version));
}

StateBuilder::StateBuilder(std::unique_ptr<OutputFile> file, std::unique_ptr<kv::Engine> engine,
                           kv::ClusterVersion version)
    : file_(std::move(file)),
      engine_(std::move(engine)),
      version_(version),
      limits_(kv::limits_at({}, version)),
      overlay_(*engine_, kScratchBytes / 8) {}

Status StateBuilder::commit_if_much() {
  return overlay_.size_bytes() < kBuiltBatchBytes ? Status::ok() : overlay_.commit();
}

Status StateBuilder::add(const kv::Event& event) {
  const kv::KeyValue& item = event.item;
  content_.add(item.key).add(item.value).add(item.modify_revision.value).add(item.version);
  content_.add(item.create_revision.value).add(item.lease.value).add(std::uint64_t{event.deleted});
  const auto before = overlay_.get_metadata(item.key);
  if (!before) return before.status();
  if (const auto& old = before.value()) {
    overlay_.remove(kv::Space::kHistory, kv::history_key(old->modify_revision, old->sub_index));
    overlay_.remove_version(item.key, old->modify_revision);
    if (event.deleted) overlay_.remove(kv::Space::kLatest, item.key);
    --keys_;
  }
  if (event.deleted) return commit_if_much();
  ++keys_;
  kv::store_event(event, {}, version_, overlay_);
  return commit_if_much();
}

void StateBuilder::add(const kv::LeaseRow& lease, bool needs_keys) {
  content_.add(lease.id.value).add(lease.ttl_ms);
  leases_[lease.id] = {
      .id = lease.id,
      .ttl_ms = std::clamp(lease.ttl_ms, limits_.lease_ttl_min_ms, limits_.lease_ttl_max_ms),
      .granted = lease.granted,
      .user = lease.user};
  if (!needs_keys) kept_without_keys_.push_back(lease.id);
}

void StateBuilder::add(const kv::Rights& rights) {
  kv::store_rights({}, rights, overlay_);
}

void StateBuilder::add_rights_row(const kv::EngineRow& row) {
  overlay_.put(row.space, row.key, row.value);
}

void StateBuilder::complain(std::string what) {
  if (++complaints_ <= kShownComplaints) beyond_limits_ += "; " + std::move(what);
}

Status StateBuilder::take_key(const std::string& key, const kv::LatestRow& row, BuiltState& built) {
  const auto check = [&](const char* part, std::size_t bytes, std::size_t limit) {
    if (bytes <= limit) return;
    complain(std::string(part) + " '" + base::excerpt(key) + "' has " + std::to_string(bytes) +
             " bytes, and may have " + std::to_string(limit));
  };
  check("the key", key.size(), limits_.key_bytes);
  check("the value of", row.value_bytes, limits_.value_bytes);
  constexpr std::size_t kMetadataBytes = 170;  // about, in the three rows of a key
  const std::size_t copies = row.value_bytes < kv::kLargeValueBytes ? 2 : 1;
  expected_bytes_ += kMetadataBytes + 3 * key.size() + copies * row.value_bytes;
  const base::LeaseId id = row.metadata.lease;
  if (!id) return Status::ok();
  const auto stored = kv::find_lease(id, overlay_);
  if (!stored) return stored.status();
  if (!stored.value()) {
    const auto [known, is_new] = leases_.try_emplace(
        id, kv::LeaseRow{.id = id, .ttl_ms = kMadeUpLeaseMs, .granted = base::Index(1)});
    built.made_up_leases += is_new;
    ++built.leases;
    kv::put_lease(known->second, overlay_);
  }
  Status status = kv::attach(id, key, limits_, overlay_);
  if (status.code() != base::Code::kTooLarge) return status;
  complain(status.detail() + ", so '" + base::excerpt(key) + "' cannot have it");
  return Status::ok();
}

Status StateBuilder::attach_keys(BuiltState& built, const Progress& progress) {
  for (const base::LeaseId id : kept_without_keys_) kv::put_lease(leases_.at(id), overlay_);
  built.leases = kept_without_keys_.size();
  if (Status status = overlay_.commit(); !status.is_ok()) return status;
  auto rows = engine_->snapshot();
  if (!rows) return rows.status();
  Status taken;
  const Status scanned =
      rows.value()->scan(kv::Space::kLatest, "", "", [&](std::string_view key, auto value) {
        const auto row = kv::decode_latest(value);
        taken = row ? take_key(std::string(key), row.value(), built) : row.status();
        if (taken.is_ok()) taken = commit_if_much();
        progress("checking", ++built.keys, keys_);
        return taken.is_ok();
      });
  if (!scanned.is_ok()) return scanned;
  if (built.leases > limits_.leases) {
    complain("there are " + std::to_string(built.leases) + " leases, and there may be " +
             std::to_string(limits_.leases));
  }
  return taken;
}

Status StateBuilder::write(const storage::SnapshotFileHeader& header, const Progress& progress) {
  auto rows = engine_->snapshot();
  if (!rows) return rows.status();
  storage::SnapshotFileSource source({header.position, std::move(rows).value()}, header.cluster,
                                     header.member, header.created_ms);
  for (;;) {
    const auto part = source.next();
    if (!part) return part.status();
    if (Status status = file_->append(part->data); !status.is_ok()) return status;
    progress("writing", file_->size(), expected_bytes_);
    if (part->done) return file_->commit();
  }
}

Result<BuiltState> StateBuilder::finish(storage::SnapshotFileHeader header,
                                        const Progress& progress) {
  BuiltState built;
  if (Status status = attach_keys(built, progress); !status.is_ok()) return status;
  if (complaints_ > kShownComplaints)
    beyond_limits_ += "; and " + std::to_string(complaints_ - kShownComplaints) + " more";
  if (complaints_ > 0) return Status(base::Code::kTooLarge, beyond_limits_.substr(2));
  Status status = overlay_.scan(kv::Space::kMeta, "", "", [this](auto key, auto value) {
    content_.add(key).add(value);
    return true;
  });
  kv::Position& position = header.position;
  position.digest = content_.add(position.digest).value();
  position.hash = base::ChainHash{position.digest};
  position.compacted = position.revision;
  position.compacted_time = position.time;
  position.cluster_version = version_;
  overlay_.put(kv::Space::kMeta, std::string(kv::kSweptKey),
               kv::encode_swept(kv::history_key(position.revision.next(), 0)));
  overlay_.put(kv::Space::kMeta, std::string(kv::kPositionKey), kv::encode_position(position));
  if (status.is_ok()) status = overlay_.commit();
  if (status.is_ok()) status = write(header, progress);
  if (!status.is_ok()) return status;
  built.position = position;
  return built;
}

}  // namespace server
