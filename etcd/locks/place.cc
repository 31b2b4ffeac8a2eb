#include "etcd/locks/place.h"

#include <algorithm>
#include <charconv>
#include <set>
#include <utility>

#include "etcd/watch/watches.h"

namespace etcd {
namespace {

using client::Outcome;

std::string key_of(const std::string& name, base::LeaseId lease) {
  char digits[16];
  const auto end = std::to_chars(digits, digits + sizeof digits, lease.value, 16).ptr;
  return name + "/" + std::string(digits, end);
}

bool is_older(const kv::KeyValue& a, const kv::KeyValue& b) {
  return a.create_revision < b.create_revision;
}

kv::Compare is_unchanged(const Place& place, base::Revision revision) {
  return {.key = place.key, .target = kv::CompareTarget::kModifyRevision, .number = revision.value};
}

kv::KeyRange range_of(const std::string& name) {
  constexpr char kAfterSlash = '/' + 1;
  return {name + '/', name + kAfterSlash};
}

kj::Promise<GrpcStatus> enter(std::shared_ptr<Place> place);

/// Writes the key of a place that the lease had before. From then on, leave() of an earlier call
/// deletes nothing. `seen` is the key's modify revision.
kj::Promise<GrpcStatus> take_over(std::shared_ptr<Place> place, base::Revision seen) {
  kv::Transaction transaction;
  transaction.compares = {is_unchanged(*place, seen)};
  transaction.then.emplace_back(kv::PutOperation{place->key, place->value, false, place->lease});
  return place->backend.store->write(std::move(transaction))
      .then([place](Outcome&& outcome) -> kj::Promise<GrpcStatus> {
        GrpcStatus status = place->backend.judge(outcome);
        if (!status.is_ok()) return kj::mv(status);
        if (outcome.result.succeeded) {
          place->written = outcome.result.revision;
        } else if (!place->abandoned) {
          return enter(place);  // an earlier call has deleted or written the key meanwhile
        }
        return GrpcStatus();
      });
}

/// Puts the key. If the lease has a place in this queue already, it keeps that one.
kj::Promise<GrpcStatus> enter(std::shared_ptr<Place> place) {
  kv::Transaction transaction;
  transaction.compares.push_back(
      {.key = place->key, .target = kv::CompareTarget::kExistence, .number = 0});
  transaction.then.emplace_back(kv::PutOperation{place->key, place->value, false, place->lease});
  transaction.otherwise.emplace_back(kv::RangeOperation{.range = {place->key, ""}});
  return place->backend.store->write(std::move(transaction))
      .then([place](Outcome&& outcome) -> kj::Promise<GrpcStatus> {
        GrpcStatus status = place->backend.judge(outcome);
        if (!status.is_ok()) return kj::mv(status);
        place->created = place->revision = outcome.result.revision;
        if (outcome.result.succeeded) place->written = outcome.result.revision;
        // If the caller has gone, the key may be that of its next call.
        if (outcome.result.succeeded || place->abandoned) return GrpcStatus();
        const auto& found = std::get<kv::RangeResult>(outcome.result.results.at(0)).items.at(0);
        place->created = found.create_revision;
        const bool had_turn = place->backend.state.granted_places.contains(place->created);
        if (had_turn && found.value == place->value) return GrpcStatus();
        return take_over(place, found.modify_revision);
      });
}

/// Deletes the key in the background, unless a later call has taken it over.
void leave(const Place& place) {
  if (!place.written) return;
  kv::Operation remove = kv::DeleteOperation{{place.key, ""}};
  if (place.written != place.created) {
    // An earlier call may have had its turn, unless an older key is still in the queue.
    const kv::KeyRange queue = range_of(place.name);
    const kv::Compare is_first{.key = queue.begin,
                               .target = kv::CompareTarget::kCreateRevision,
                               .result = kv::CompareResult::kGreater,
                               .number = place.created.value - 1,
                               .end = queue.end};
    remove = kv::Transaction{.compares = {is_first}, .otherwise = {std::move(remove)}};
  }
  kv::Transaction transaction;
  transaction.compares = {is_unchanged(place, place.written)};
  transaction.then.push_back(std::move(remove));
  place.backend.detach(place.backend.store->write(std::move(transaction)).ignoreResult());
}

/// Remembers that no call will delete the key any more. A repeated call can then leave the key as
/// it is, as in etcd. If the place is forgotten, that call costs one more revision.
void note_turn(const Place& place) {
  constexpr std::size_t kMaxPlaces = 4096;
  std::set<base::Revision>& granted = place.backend.state.granted_places;
  if (granted.size() == kMaxPlaces) granted.erase(granted.begin());
  granted.insert(place.created);
}

/// Resolves once `key` was deleted after the revision `seen`, or once that cannot be told any more.
class Deletion final : private WatchSink {
 public:
  Deletion(kj::PromiseFulfiller<GrpcStatus>& told, Backend& backend, const std::string& key,
           base::Revision seen)
      : told_(told), watches_(backend, *this) {
    watches_.add(1, {.range = {key, ""}, .from = seen.next(), .no_puts = true});
  }

 private:
  kj::Promise<void> tell(const std::vector<Changed>& batches) override {
    const base::Status& end = batches.front().end;
    told_.fulfill(end.is_ok() || end.code() == base::Code::kCompacted ? GrpcStatus()
                                                                      : grpc_status_of(end));
    return kj::READY_NOW;
  }

  kj::PromiseFulfiller<GrpcStatus>& told_;
  Watches watches_;
};

/// Waits for the place right before this one, and then looks again. That place may have been given
/// up by somebody who was still waiting.
kj::Promise<GrpcStatus> wait_for_others(std::shared_ptr<Place> place) {
  auto queue = queue_of(place->backend, place->name, false);
  return read_all(place->backend, queue)
      .then([place, queue](GrpcStatus&& read) -> kj::Promise<GrpcStatus> {
        if (!read.is_ok()) return kj::mv(read);
        const kv::KeyValue* before = nullptr;
        bool there = false;
        for (const kv::KeyValue& each : queue->result.items) {
          there |= each.create_revision == place->created && each.key == place->key;
          if (each.create_revision >= place->created) continue;
          if (before == nullptr || is_older(*before, each)) before = &each;
        }
        if (!there) return GrpcStatus{kUnknown, "mutex: session is expired"};
        // Another holder may have left since the key was put. etcd writes nothing to take a key
        // over, so that write alone does not change the answer.
        const bool only_took_over =
            queue->newest == place->written && place->written == place->revision.next();
        if (!only_took_over) place->revision = queue->newest;
        if (before == nullptr) return GrpcStatus();
        return kj::newAdaptedPromise<GrpcStatus, Deletion>(place->backend, before->key,
                                                           queue->newest)
            .then([place](GrpcStatus&& gone) -> kj::Promise<GrpcStatus> {
              if (!gone.is_ok()) return kj::mv(gone);
              return wait_for_others(place);
            });
      });
}

/// Gives the place up unless it is kept.
class Guard {
 public:
  explicit Guard(std::shared_ptr<Place> place) : place_(std::move(place)) {}
  ~Guard() {
    if (place_ == nullptr) return;
    place_->abandoned = true;
    leave(*place_);
  }
  Guard(const Guard&) = delete;
  Guard& operator=(const Guard&) = delete;
  void keep() { note_turn(*std::exchange(place_, nullptr)); }

 private:
  std::shared_ptr<Place> place_;
};

}  // namespace

Place::Place(Backend& at, std::string queue, base::LeaseId owner, std::string text)
    : backend(at),
      name(std::move(queue)),
      lease(owner),
      value(std::move(text)),
      key(key_of(name, lease)) {}

kj::Promise<GrpcStatus> wait_for_turn(std::shared_ptr<Place> place) {
  auto guard = std::make_shared<Guard>(place);
  auto entered = enter(place).fork();
  // The key may be put after the caller has gone away.
  place->backend.detach(entered.addBranch().then([place](GrpcStatus&&) {
    if (place->abandoned) leave(*place);
  }));
  return entered.addBranch()
      .then([place](GrpcStatus&& status) -> kj::Promise<GrpcStatus> {
        if (!status.is_ok()) return kj::mv(status);
        return wait_for_others(place);
      })
      .then([guard](GrpcStatus&& status) {
        if (status.is_ok()) guard->keep();
        return kj::mv(status);
      });
}

std::shared_ptr<WholeRange> queue_of(Backend& backend, const std::string& name, bool values) {
  auto queue = std::make_shared<WholeRange>(backend.state);
  queue->wanted.range = range_of(name);
  queue->wanted.keys_only = !values;
  return queue;
}

const kv::KeyValue* first_of(const WholeRange& queue) {
  const auto& items = queue.result.items;
  const auto first = std::min_element(items.begin(), items.end(), is_older);
  return first == items.end() ? nullptr : &*first;
}

}  // namespace etcd
