#include "cli/playground/story/player.h"

#include <algorithm>
#include <utility>

namespace client::ctl::playground {

void Player::play(lab::Scenario scenario, std::uint64_t now_ms) {
  scenario_ = std::move(scenario);
  next_ = 0;
  began_ms_ = now_ms;
}

std::optional<Wish> Player::take(std::uint64_t now_ms) {
  const std::vector<lab::Step>& steps = scenario_.steps;
  if (!plays() || now_ms - began_ms_ < steps[next_].at_ms - steps[0].at_ms) return std::nullopt;
  const lab::Step& step = steps[next_++];
  Wish wish{step.order, next_ == 1 ? Wish::From::kFirstStep : Wish::From::kLaterStep};
  const auto offers = [](const lab::Step& each) { return each.order.act == &lab::offer_act(); };
  // The page runs one load at a time, so it cannot judge the sum of several.
  if (!offers(step) || std::ranges::count_if(steps, offers) > 1) return wish;
  for (const auto& [percent, after_ms] : scenario_.goodput)
    wish.goodput.push_back({percent, after_ms - std::min(after_ms, step.at_ms)});
  return wish;
}

}  // namespace client::ctl::playground
