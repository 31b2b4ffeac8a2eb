#include "etcd/watch/watch_writer.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "etcd/backend/translate.h"
#include "etcd/require_leader.h"
#include "etcd/watch/previous_values.h"

namespace etcd {

bool is_served(const GrpcStatus& status) {
  return status.code != kUnavailable && status.code != kResourceExhausted;
}

kj::Promise<void> retry_delay(const Backend& backend) {
  return backend.state.timer.afterDelay(200 * kj::MILLISECONDS);
}

/// One answer. It is put together from encoded events, in parts. Only a part with a single event
/// exceeds kFragmentBytes.
class WatchWriter::Encoder {
 public:
  Encoder(WatchWriter& writer, const WatchStyle& style, base::Revision at)
      : writer_(writer), style_(style), at_(at) {}

  void add(const kv::Change& change, bool with_previous) {
    constexpr std::size_t kFragmentBytes = 3 << 19;  // as in etcd
    auto event = writer_.backend_.port.events.encode(writer_.reply_, change, with_previous);
    if (!open_.empty() && open_bytes_ + event->size() > kFragmentBytes)
      close_part(style_.fragments);
    open_.push_back(std::move(event));
    open_bytes_ += open_.back()->size() + 1;
  }

  /// Requires: add() was called.
  void send() {
    close_part(false);
    if (!style_.fragments) return writer_.reply_.send_parts(std::move(parts_));
    writer_.reply_.send_fragments(std::move(parts_));
  }

  std::size_t size_bytes() const { return bytes_ + open_bytes_; }

 private:
  /// A part is an encoded WatchResponse. Its events are its last field.
  void close_part(bool is_fragment) {
    const bool has_head = parts_.empty() || style_.fragments, is_json = writer_.reply_.is_json();
    rpc::WatchResponse head = has_head ? writer_.response(style_.id, at_) : rpc::WatchResponse();
    head.set_fragment(is_fragment);
    std::string& part = parts_.emplace_back(writer_.reply_.encode(head));
    if (is_json) part.replace(part.size() - 1, 1, has_head ? R"(,"events":[)" : R"("events":[)");
    part.reserve(part.size() + open_bytes_ + 1);
    for (const EncodedEvents::Text& event : open_) part.append(*event).append(is_json ? "," : "");
    if (is_json) part.replace(part.size() - 1, 1, "]}");
    bytes_ += part.size();
    open_.clear();
    open_bytes_ = 0;
  }

  WatchWriter& writer_;
  const WatchStyle style_;
  const base::Revision at_;
  std::vector<EncodedEvents::Text> open_;
  std::vector<std::string> parts_;
  std::size_t open_bytes_ = 0, bytes_ = 0;
};

/// A batch whose previous values are still to be read.
struct WatchWriter::Held {
  Held(Backend& backend, const WatchStyle& its_style, const Changed& batch)
      : style(its_style), values(backend, changes), memory(backend.state.memory) {
    changes.reserve(batch.changes.size());
    for (const kv::Change* each : batch.changes) {
      kv::Change& copy = changes.emplace_back(*each);
      if (copy.event.item.modify_revision <= batch.previous_above) copy.previous.reset();
      bytes += sizeof copy + copy.size_bytes();
    }
    memory.set(bytes);
  }

  /// Encodes the changes that are complete, and sends each revision that is whole.
  void send_complete(WatchWriter& writer) {
    while (next < values.complete()) {
      const kv::Change change = std::move(changes[next++]);
      const base::Revision revision = change.event.item.modify_revision;
      if (!open) open.emplace(writer, style, revision);
      open->add(change, true);
      if (next < changes.size() && changes[next].event.item.modify_revision == revision) continue;
      open->send();
      open.reset();
    }
    memory.set(bytes + (open ? open->size_bytes() : 0));
  }

  const WatchStyle style;
  bool is_wanted = true;
  std::vector<kv::Change> changes;
  PreviousValues values;
  std::size_t next = 0;  // the first change that is not encoded
  std::optional<Encoder> open;
  std::size_t bytes = 0;  // of the batch as it came
  HeldBytes memory;
};

WatchWriter::WatchWriter(Backend& backend, Reply& reply)
    : backend_(backend), reply_(reply), tasks_(*this) {}

WatchWriter::~WatchWriter() noexcept(false) = default;

rpc::WatchResponse WatchWriter::response(std::int64_t id, base::Revision at) const {
  rpc::WatchResponse made;
  backend_.write_header(at, made.mutable_header());
  made.set_watch_id(id);
  return made;
}

void WatchWriter::send(const WatchStyle& style, const Changed& batch) {
  if (!style.previous || !(lacks_previous(batch) || holds(style.id))) {
    Encoder answer(*this, style, batch.revision);
    for (const kv::Change* each : batch.changes)
      answer.add(*each, style.previous && each->event.item.modify_revision > batch.previous_above);
    return answer.send();
  }
  held_.push_back(std::make_unique<Held>(backend_, style, batch));
  if (backend_.state.memory.is_full()) return interrupt();
  if (held_.size() == 1) complete();
}

bool WatchWriter::holds(std::int64_t id) const {
  return std::ranges::any_of(
      held_, [&](const auto& each) { return each->is_wanted && each->style.id == id; });
}

void WatchWriter::forget(std::int64_t id) {
  for (const auto& each : held_) each->is_wanted = each->is_wanted && each->style.id != id;
}

kj::Promise<void> WatchWriter::drained() {
  if (is_idle()) return reply_.drained();
  auto pair = kj::newPromiseAndFulfiller<void>();
  drains_.push_back(kj::mv(pair.fulfiller));
  return kj::mv(pair.promise);
}

void WatchWriter::interrupt() {
  reply_.finish(leader_changed());
}

/// Reads the next previous values of the first batch, and sends what is whole.
void WatchWriter::complete() {
  tasks_.add(held_.front()->values.read().then([this](GrpcStatus&& read) -> kj::Promise<void> {
    Held& first = *held_.front();
    outage_.note(is_served(read) || !first.is_wanted);
    if (first.is_wanted) {
      if (!is_served(read)) return retry_delay(backend_).then([this] { complete(); });
      if (!read.is_ok() || backend_.state.memory.is_full()) {
        interrupt();
        return kj::READY_NOW;
      }
      first.send_complete(*this);
    }
    return reply_.drained().then([this, &first] {
      if (!first.is_wanted || first.next == first.changes.size()) held_.pop_front();
      if (!is_idle()) return complete();
      for (auto& each : std::exchange(drains_, {})) each->fulfill();
    });
  }));
}

void WatchWriter::taskFailed(kj::Exception&& exception) {
  reply_.finish({kUnavailable, exception.getDescription().cStr()});
}

}  // namespace etcd
