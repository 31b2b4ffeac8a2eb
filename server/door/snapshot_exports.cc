#include "server/door/snapshot_exports.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/clock.h"
#include "base/hash.h"
#include "kv/rights.h"
#include "schema/members_codec.h"
#include "schema/status_codec.h"
#include "server/door/audit_log.h"
#include "server/door/published_status.h"
#include "server/door/snapshot_expiry.h"
#include "server/door/wire.h"
#include "server/threads/apply_thread.h"
#include "server/threads/disk_thread.h"

namespace server {

using base::Code;
using base::Result;
using base::Status;
using Source = storage::SnapshotFileSource;
using Part = Result<Source::Part>;

struct SnapshotExports::Export {
  std::shared_ptr<Source> source;  // null until the state is frozen
  std::optional<Opening> opening;  // the call that asked for it, until the state is frozen
  Caller caller;                   // who asked for it
  std::optional<Reading> reading;  // the read() that waits for its part
  std::uint64_t used_ms = 0;       // when it was last used, on the boot-time clock
  bool begun = false;              // the disk thread has the source
};

class SnapshotExports::Capability final : public schema::Cancellable<schema::Snapshot> {
 public:
  Capability(std::shared_ptr<SnapshotExports*> owner, std::uint64_t id)
      : owner_(std::move(owner)), id_(id) {}
  ~Capability() noexcept {
    if (*owner_ != nullptr) (*owner_)->drop(id_);
  }
  kj::Promise<void> read(ReadContext context) override {
    KJ_REQUIRE(*owner_ != nullptr, "the door is closed");
    return (*owner_)->read(id_, context);
  }
  kj::Promise<void> measure(MeasureContext) override {
    KJ_REQUIRE(*owner_ != nullptr, "the door is closed");
    (*owner_)->measure(id_);
    return kj::READY_NOW;
  }

 private:
  const std::shared_ptr<SnapshotExports*> owner_;
  const std::uint64_t id_;
};

SnapshotExports::SnapshotExports(const Shared& shared, StateThreads state, Post post)
    : shared_(shared),
      state_(state),
      post_(std::move(post)),
      self_(std::make_shared<SnapshotExports*>(this)) {}

SnapshotExports::~SnapshotExports() {
  *self_ = nullptr;
}

Status SnapshotExports::admit() const {
  const auto status = shared_.board.read();
  if (Status refusal = why_no_stale_reads(status->replica.core); !refusal.is_ok()) return refusal;
  if (!status->replica.fenced.empty() && !status->replica.position.applied)
    return {Code::kUnavailable, status->replica.fenced};
  if (exports_.size() >= kMost) {
    return {Code::kOverloaded, std::to_string(kMost) + " snapshots are being read already"};
  }
  return Status::ok();
}

kj::Promise<void> SnapshotExports::open(Opening::Context context, Caller caller) {
  return Opening::begin(context, [this, caller = std::move(caller)](Opening call) {
    freeze(std::move(call), caller);
  });
}

void SnapshotExports::freeze(Opening call, Caller caller) {
  if (const Status status = admit(); !status.is_ok()) {
    audit(shared_.lines, caller, {kAuditedSnapshot}, status);
    return call.answer([&](auto results) { schema::write_status(status, results); });
  }
  const std::uint64_t id = next_id_++;
  call.when_given_up([this, id] { drop(id); });
  auto added = std::make_unique<Export>();
  added->opening.emplace(std::move(call));
  added->caller = std::move(caller);
  added->used_ms = base::boot_ms();
  exports_.emplace(id, std::move(added));
  state_.apply.freeze([id, post = post_, cluster = shared_.config.cluster,
                       member = shared_.config.self](kv::StateSnapshot frozen) {
    post({id, std::make_shared<Source>(std::move(frozen), cluster, member, base::wall_ms())});
  });
}

/// Called once the state is frozen. The client gets a capability that reads it. The export ends
/// when the client drops that capability.
void SnapshotExports::opened(std::uint64_t id, Export& each) {
  Opening call = std::move(*each.opening);
  each.opening.reset();
  // The door has asked the same. But this member may have been behind then, and have applied since
  // that the right was taken away, and what was written after that.
  Status status = kv::check(*shared_.rights.read(), each.caller.author, kv::kSnapshots);
  if (status.is_ok()) status = check_certificate(shared_, each.caller.certificate);
  const kv::Position& position = each.source->header().position;
  if (status.is_ok() && !position.applied)
    status = {Code::kUnavailable,
              "nothing has been applied at this member yet: wait for a leader, or see `holdfast "
              "recover` if the majority is lost for good"};
  audit(shared_.lines, each.caller, {kAuditedSnapshot}, status);
  if (!status.is_ok()) {
    call.answer([&](auto results) { schema::write_status(status, results); });
    return drop(id);
  }
  const Header header = header_of(shared_, position);
  schema::Snapshot::Client capability = kj::heap<Capability>(self_, id);
  call.answer([&](auto results) {
    schema::write(header, results.initHeader());
    results.setSnapshot(kj::mv(capability));
  });
}

void SnapshotExports::measure(std::uint64_t id) {
  const auto at = exports_.find(id);
  KJ_REQUIRE(at != exports_.end() && !at->second->begun,
             "measure a snapshot before its first read");
  at->second->source->measure_first();
}

kj::Promise<void> SnapshotExports::read(std::uint64_t id, Reading::Context context) {
  const auto at = exports_.find(id);
  KJ_REQUIRE(
      at != exports_.end(),
      "nobody has read this snapshot for too long, or a full store needs its space: begin anew");
  Export& each = *at->second;
  KJ_REQUIRE(!each.reading && each.source != nullptr, "one part at a time");
  each.begun = true;
  return Reading::begin(context, [this, id, &each](Reading call) {
    call.when_given_up([this, id] { drop(id); });
    each.reading.emplace(std::move(call));
    each.used_ms = base::boot_ms();
    state_.disk.read_part(each.source, [id, post = post_](Part part) {
      post({id, std::move(part)});
    });
  });
}

void SnapshotExports::done(SnapshotExportDone done) {
  const auto at = exports_.find(done.id);
  auto* source = std::get_if<std::shared_ptr<Source>>(&done.what);
  if (at == exports_.end()) {
    // The client has gone while the state was being frozen. The disk thread destroys it.
    if (source != nullptr) state_.disk.read_part(std::move(*source), nullptr);
    return;
  }
  Export& each = *at->second;
  each.used_ms = base::boot_ms();
  if (source != nullptr) {
    each.source = std::move(*source);
    return opened(done.id, each);
  }
  const Part part = std::get<Part>(std::move(done.what));
  Reading call = std::move(*each.reading);
  each.reading.reset();
  call.answer([&](auto results) {
    if (!part.is_ok()) return schema::write_status(part.status(), results);
    const std::string& data = part->data;
    results.setData(kj::arrayPtr(reinterpret_cast<const kj::byte*>(data.data()), data.size()));
    results.setChecksum(base::hash64(data));
    results.setDone(part->done);
    results.setFileBytes(part->file_bytes);
  });
}

void SnapshotExports::drop(std::uint64_t id) {
  const auto at = exports_.find(id);
  if (at == exports_.end()) return;
  const std::unique_ptr<Export> gone = std::move(at->second);
  exports_.erase(at);
  if (gone->source != nullptr) state_.disk.read_part(std::move(gone->source), nullptr);
}

void SnapshotExports::expire(std::uint64_t now_ms) {
  for (auto at = exports_.begin(); at != exports_.end();) {
    const std::uint64_t id = at->first;
    const bool busy = at->second->source == nullptr || at->second->reading.has_value();
    const bool idle =
        !busy && has_expired(shared_, at->second->source->header().position,
                             now_ms - std::min(now_ms, at->second->used_ms), kBackupGraceMs);
    ++at;
    if (idle) drop(id);
  }
}

}  // namespace server
