#include "etcd/place.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "etcd/watches.h"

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

/// Writes another value into the key of a place that the lease had before.
kj::Promise<GrpcStatus> change_value(std::shared_ptr<Place> place) {
  kv::Transaction transaction;
  transaction.compares.push_back({.key = place->key,
                                  .target = kv::CompareTarget::kCreateRevision,
                                  .number = place->created.value});
  transaction.then.emplace_back(kv::PutOperation{place->key, place->value, false, place->lease});
  return place->backend.store->write(std::move(transaction)).then([place](Outcome&& outcome) {
    return place->backend.judge(outcome);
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
        place->is_new = outcome.result.succeeded;
        place->created = place->revision = outcome.result.revision;
        if (place->is_new) return GrpcStatus();
        const auto& found = std::get<kv::RangeResult>(outcome.result.results.at(0)).items.at(0);
        place->created = found.create_revision;
        if (found.value == place->value) return GrpcStatus();
        return change_value(place);
      });
}

/// Deletes the key in the background, since nobody waits for that.
void leave(const Place& place) {
  if (!place.is_new) return;
  kv::Transaction transaction;
  transaction.compares.push_back({.key = place.key,
                                  .target = kv::CompareTarget::kCreateRevision,
                                  .number = place.created.value});
  transaction.then.emplace_back(kv::DeleteOperation{{place.key, ""}});
  place.backend.detach(place.backend.store->write(std::move(transaction)).ignoreResult());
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
/// up by somebody who was still waiting. `waited`: this is not the first look.
kj::Promise<GrpcStatus> wait_for_others(std::shared_ptr<Place> place, bool waited) {
  auto queue = queue_of(place->backend, place->name, false);
  return read_all(place->backend, queue)
      .then([place, queue, waited](GrpcStatus&& read) -> kj::Promise<GrpcStatus> {
        if (!read.is_ok()) return kj::mv(read);
        const kv::KeyValue* before = nullptr;
        bool there = false;
        for (const kv::KeyValue& each : queue->result.items) {
          there |= each.create_revision == place->created && each.key == place->key;
          if (each.create_revision >= place->created) continue;
          if (before == nullptr || is_older(*before, each)) before = &each;
        }
        if (!there) return GrpcStatus{kUnknown, "mutex: session is expired"};
        if (waited) place->revision = queue->newest;
        if (before == nullptr) return GrpcStatus();
        return kj::newAdaptedPromise<GrpcStatus, Deletion>(place->backend, before->key,
                                                           queue->newest)
            .then([place](GrpcStatus&& gone) -> kj::Promise<GrpcStatus> {
              if (!gone.is_ok()) return kj::mv(gone);
              return wait_for_others(place, true);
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
  void keep() { place_ = nullptr; }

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
        return wait_for_others(place, false);
      })
      .then([guard](GrpcStatus&& status) {
        if (status.is_ok()) guard->keep();
        return kj::mv(status);
      });
}

std::shared_ptr<WholeRange> queue_of(Backend& backend, const std::string& name, bool values) {
  auto queue = std::make_shared<WholeRange>(backend.state);
  constexpr char kAfterSlash = '/' + 1;
  queue->wanted.range = {name + '/', name + kAfterSlash};
  queue->wanted.keys_only = !values;
  return queue;
}

const kv::KeyValue* first_of(const WholeRange& queue) {
  const auto& items = queue.result.items;
  const auto first = std::min_element(items.begin(), items.end(), is_older);
  return first == items.end() ? nullptr : &*first;
}

}  // namespace etcd
