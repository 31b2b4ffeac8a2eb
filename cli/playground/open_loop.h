// Offers an open load (lab/offer.h) to real members. Loop thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/client.h"
#include "lab/offer.h"

namespace client::ctl::playground {

class OpenLoop final : private kj::TaskSet::ErrorHandler {
 public:
  OpenLoop(net::Loop& loop, const lab::Offer& offer, const std::vector<std::string>& endpoints);

  /// Begins the puts that are due. Returns a second if it has just ended. To be called every few
  /// milliseconds. Requires: !has_ended().
  std::optional<lab::OfferSecond> turn();
  /// Runs the loop for a moment, and then turn().
  std::optional<lab::OfferSecond> wait_and_turn();
  bool has_ended() const { return second_.number > offer_.seconds(); }
  const base::Status& last_failure() const { return last_failure_; }

 private:
  void put(std::size_t client, std::uint32_t attempt);
  /// A write that fails has an Outcome.
  void taskFailed(kj::Exception&&) override {}

  net::Loop& loop_;
  const lab::Offer offer_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::uint64_t puts_ = 0;
  lab::OfferSecond second_{.number = 1};
  std::uint64_t began_ms_ = 0;  // of that second
  base::Status last_failure_{base::Code::kTimeout, "no put was answered"};
  kj::TaskSet tasks_{*this};
};

}  // namespace client::ctl::playground
