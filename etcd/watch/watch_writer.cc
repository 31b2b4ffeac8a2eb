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

/// One answer, or its fragments. Only a fragment with a single event exceeds kFragmentBytes.
class WatchWriter::Encoder {
 public:
  Encoder(WatchWriter& writer, const WatchStyle& style, base::Revision at)
      : writer_(writer), style_(style), at_(at), is_json_(writer.reply_.is_json()) {}

  void add(const kv::Change& change, bool with_previous) {
    constexpr std::size_t kFragmentBytes = 3 << 19;  // as in etcd
    Backend& backend = writer_.backend_;
    auto event =
        backend.port.events.encode(writer_.reply_, change, with_previous, backend.state.memory);
    if (style_.fragments && events_.size() > 0 &&
        events_.size() + event->view().size() > kFragmentBytes)
      close_message(/*is_fragment=*/true);
    if (is_json_ && events_.size() > 0) events_.append(",");
    events_.append(std::move(event));
  }

  /// Requires: add() was called.
  void send() {
    close_message(/*is_fragment=*/false);
    writer_.reply_.send_encoded(std::move(messages_));
  }

  /// Without the events that it shares.
  std::size_t own_bytes() const { return closed_bytes_ + events_.own_bytes(); }

 private:
  /// The events are the last field of a WatchResponse.
  void close_message(bool is_fragment) {
    rpc::WatchResponse response = writer_.response(style_.id, at_);
    response.set_fragment(is_fragment);
    std::string head = writer_.reply_.encode(response);
    if (is_json_) head.replace(head.size() - 1, 1, R"(,"events":[)");
    Rope& message = messages_.emplace_back(std::move(head));
    message.append(std::exchange(events_, {}));
    if (is_json_) message.append("]}");
    closed_bytes_ += message.own_bytes();
  }

  WatchWriter& writer_;
  const WatchStyle style_;
  const base::Revision at_;
  const bool is_json_;
  Rope events_;  // of the next message
  std::vector<Rope> messages_;
  std::size_t closed_bytes_ = 0;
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
    const base::Revision too_large = values.too_large();
    while (next < values.complete() && changes[next].event.item.modify_revision != too_large) {
      const kv::Change change = std::move(changes[next++]);
      const base::Revision revision = change.event.item.modify_revision;
      if (!open) open.emplace(writer, style, revision);
      open->add(change, true);
      if (next < changes.size() && changes[next].event.item.modify_revision == revision) continue;
      open->send();
      open.reset();
    }
    memory.set(bytes + (open ? open->own_bytes() : 0));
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

WatchWriter::WatchWriter(Backend& backend, Reply& reply, GiveUp give_up)
    : backend_(backend), reply_(reply), give_up_(std::move(give_up)), tasks_(*this) {}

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
      if (const base::Revision revision = first.values.too_large()) {
        forget(first.style.id);
        give_up_(first.style.id, revision);
      }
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
