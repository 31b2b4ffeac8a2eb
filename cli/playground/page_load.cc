#include "cli/playground/page_load.h"

#include <algorithm>
#include <cstdlib>
#include <variant>

#include "base/clock.h"
#include "cli/playground/state.h"

namespace client::ctl::playground {
namespace {

std::string key_of(std::size_t client) {
  return kOwnPrefix + "page/" + std::to_string(client + 1);
}

/// What stood in the key before the write. Empty if there was nothing.
std::string previous_of(const Outcome& outcome) {
  if (outcome.result.results.size() != 1) return "";
  const auto* put = std::get_if<kv::PutResult>(&outcome.result.results.front());
  return put != nullptr && put->previous ? put->previous->value : "";
}

}  // namespace

bool OwnKey::is_lost(const std::string& found) const {
  const std::uint64_t number = std::strtoull(found.c_str(), nullptr, 10);
  return number != 0 && number < answered_ && !unknown_.contains(number);
}

PageLoad::PageLoad(net::Loop& loop, const Options& options, std::size_t clients,
                   std::uint32_t time_scale)
    : loop_(loop), time_scale_(time_scale), random_(base::boot_us()), tasks_(*this) {
  client_ = Client::make(loop, options).value();
  set_clients(clients);
}

void PageLoad::set_clients(std::size_t count) {
  clients_ = count;
  keys_.resize(std::max(keys_.size(), count));
  is_at_work_.resize(keys_.size());
  for (std::size_t i = 0; i < count; ++i) {
    if (is_at_work_[i]) continue;
    is_at_work_[i] = true;
    tasks_.add(write(i));
  }
}

kj::Promise<void> PageLoad::write(std::size_t client) {
  const std::uint64_t number = keys_[client].next(), begin_us = base::boot_us();
  kv::Transaction put;
  put.then.push_back(
      kv::PutOperation{.key = key_of(client), .value = std::to_string(number), .previous = true});
  return client_->write(std::move(put))
      .then([this, client, number, begin_us](Outcome&& outcome) {
        if (outcome.status.is_ok())
          written_.push_back({base::wall_ms() * 1000, base::boot_us() - begin_us});
        note(client, number, outcome);
        const std::uint64_t think_ms = kThinkMinMs + random_.below(kThinkMaxMs - kThinkMinMs);
        return loop_.timer().afterDelay(think_ms * time_scale_ * kj::MILLISECONDS);
      })
      // This adds a new task, because a chain of promises would grow with each write.
      .then([this, client] {
        is_at_work_[client] = client < clients_;
        if (is_at_work_[client]) tasks_.add(write(client));
      });
}

void PageLoad::note(std::size_t client, std::uint64_t number, const Outcome& outcome) {
  OwnKey& key = keys_[client];
  if (!outcome.status.is_ok()) {
    if (outcome.status.applied() == base::Applied::kUnknown) key.unknown(number);
    return;
  }
  const std::string found = previous_of(outcome);
  if (key.is_lost(found)) {
    wrong_ = "the key " + key_of(client) + " went back from " +
             std::to_string(key.last_answered()) + " to " + found;
  }
  key.answered(number);
}

/// The interface asks for this function. A write that fails has an Outcome.
void PageLoad::taskFailed(kj::Exception&&) {}

}  // namespace client::ctl::playground
