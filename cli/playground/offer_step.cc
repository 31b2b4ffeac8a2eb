#include "cli/playground/offer_step.h"

#include <utility>

#include "cli/playground/open_loop.h"

namespace client::ctl::playground {

OfferStep::OfferStep(const lab::Step& step, std::vector<std::string> endpoints)
    : at_ms_(step.at_ms),
      thread_([this, offer = lab::offer_of(step.order).value(),
               endpoints = std::move(endpoints)](const std::stop_token& stop) {
        net::Loop loop;
        OpenLoop load(loop, offer, endpoints);
        while (!load.has_ended() && !stop.stop_requested())
          if (const auto second = load.wait_and_turn()) seconds_.push_back(*second);
      }) {}

std::string OfferStep::end(lab::Observed& observed) {
  thread_.join();
  std::string offered = "offered in each second:", goodput = "goodput in each second:";
  for (const lab::OfferSecond& each : seconds_) {
    observed.note_offered(at_ms_, each);
    offered += " " + std::to_string(each.offered);
    goodput += " " + std::to_string(each.goodput);
  }
  return offered + "\n" + goodput;
}

}  // namespace client::ctl::playground
