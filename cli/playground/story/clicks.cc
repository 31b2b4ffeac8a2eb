#include "cli/playground/story/clicks.h"

#include <algorithm>

namespace client::ctl::playground {

void Clicks::add(std::uint64_t at_ms, const lab::Order& order, bool hit_leader) {
  if (order.act == &lab::offer_act()) load_ = steps_.end();
  steps_.add({at_ms, order.text(), hit_leader});
}

void Clicks::end_load(std::uint64_t at_ms) {
  if (load_ < steps_.begin()) return;
  Click& load = steps_.at(load_);
  lab::Order order = lab::parse_order(load.line).value();
  std::erase_if(order.said, [](const auto& each) { return each.first == "--duration"; });
  const std::uint64_t lasted_ms = std::max(at_ms, load.at_ms + 1) - load.at_ms;
  order.said.emplace_back("--duration", std::to_string(lasted_ms) + "ms");
  load.line = order.text();
}

std::string Clicks::scenario(std::size_t members) const {
  constexpr std::uint64_t kFirstMs = 500, kAfterLastMs = 3000;
  std::string text = "# Made on the page of Holdfast.\n";
  if (steps_.begin() > 0)
    text += "# The first " + std::to_string(steps_.begin()) + " steps are no longer kept.\n";
  if (members == 3 || members == 5) text += "nodes " + std::to_string(members) + "\n";
  std::uint64_t at_ms = kFirstMs;
  for (std::uint64_t i = steps_.begin(); i < steps_.end(); ++i) {
    const Click& click = steps_.at(i);
    at_ms = kFirstMs + click.at_ms - steps_.at(steps_.begin()).at_ms;
    text +=
        std::to_string(at_ms) + "ms  " + click.line + (click.hit_leader ? "  # it led\n" : "\n");
  }
  return text + std::to_string(at_ms + kAfterLastMs) + "ms  end\n";
}

}  // namespace client::ctl::playground
