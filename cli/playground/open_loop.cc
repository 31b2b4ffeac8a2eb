#include "cli/playground/open_loop.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "cli/playground/state.h"
#include "client/identity.h"

namespace client::ctl::playground {

OpenLoop::OpenLoop(net::Loop& loop, const lab::Offer& offer,
                   const std::vector<std::string>& endpoints)
    : loop_(loop), offer_(offer), began_ms_(base::boot_ms()) {
  const Options options{.endpoints = endpoints,
                        .timeout_ms = offer.patience_ms,
                        .identity = identity_of_environment()};
  for (std::size_t i = 0; i < lab::Offer::kConnections; ++i)
    clients_.push_back(Client::make(loop, options).value());
}

std::optional<lab::OfferSecond> OpenLoop::turn() {
  const std::uint64_t ms = std::min<std::uint64_t>(base::boot_ms() - began_ms_, 1000);
  for (; second_.offered * 1000 < offer_.rate_in(second_.number - 1) * ms; ++second_.offered)
    put(puts_++ % clients_.size(), 1);
  if (ms < 1000) return std::nullopt;
  began_ms_ = base::boot_ms();
  return std::exchange(second_, {.number = second_.number + 1});
}

std::optional<lab::OfferSecond> OpenLoop::wait_and_turn() {
  loop_.sleep(1);
  return turn();
}

void OpenLoop::put(std::size_t client, std::uint32_t attempt) {
  const kv::PutOperation put_value{kOwnPrefix + "load/" + std::to_string(client),
                                   std::string(offer_.value_bytes, 'v')};
  tasks_.add(clients_[client]->write({.then = {put_value}}).then([=, this](Outcome&& outcome) {
    if (outcome.status.is_ok()) {
      ++second_.goodput;
      return;
    }
    last_failure_ = outcome.status;
    if (outcome.status.code() == base::Code::kOverloaded) ++second_.refused;
    ++(attempt < offer_.attempts ? second_.retries : second_.failed);
    if (attempt < offer_.attempts) put(client, attempt + 1);
  }));
}

}  // namespace client::ctl::playground
