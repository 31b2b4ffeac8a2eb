#include "cli/playground/story/burst.h"

#include <algorithm>

namespace client::ctl::playground {

std::vector<Entry> Burst::add(const lab::OfferSecond& second, bool is_last) {
  std::vector<Entry> entries;
  seconds_.push_back(second);
  if (refused_ == 0 && second.refused > 0) {
    entries.push_back(
        {0, Entry::Kind::kFound, "The members refuse some writes",
         "Clients ask for more than gets done. Those that are refused try again later."});
  }
  refused_ += second.refused;
  if (!is_last) return entries;
  goes_on_ = false;
  for (const lab::Goodput& each : expected_) entries.push_back(judge(each));
  if (!expected_.empty()) return entries;
  const lab::OfferSecond all = sum(0);
  entries.push_back({0, Entry::Kind::kStep, "The load has ended",
                     std::to_string(all.goodput) + " of " + std::to_string(all.offered) +
                         " writes have succeeded in time."});
  return entries;
}

lab::OfferSecond Burst::sum(std::uint32_t skipped) const {
  lab::OfferSecond all;
  for (const lab::OfferSecond& each : seconds_) {
    if (each.number <= skipped) continue;
    all.offered += each.offered;
    all.goodput += each.goodput;
  }
  return all;
}

Entry Burst::judge(const lab::Goodput& expected) {
  const std::uint32_t after = (expected.after_ms + 999) / 1000;
  const lab::OfferSecond all = sum(after);
  const bool is_met = all.offered > 0 && all.goodput * 100 >= all.offered * expected.percent;
  is_met_ = is_met && is_met_.value_or(true);
  return {0, is_met ? Entry::Kind::kGood : Entry::Kind::kFault,
          is_met ? "Writes are in time, as expected" : "Too few writes are in time",
          "The scenario expects " + std::to_string(expected.percent) +
              "% of the writes to succeed after " + std::to_string(after) + " s. " +
              std::to_string(all.offered) + " were offered then, and " +
              std::to_string(all.goodput) + " succeeded" +
              (all.goodput > all.offered ? ", among them some that were offered earlier." : ".")};
}

nlohmann::ordered_json Burst::json() const {
  constexpr std::size_t kShown = 24;
  auto seconds = nlohmann::ordered_json::array();
  for (std::size_t i = seconds_.size() - std::min(seconds_.size(), kShown); i < seconds_.size();
       ++i) {
    const lab::OfferSecond& each = seconds_[i];
    seconds.push_back(
        {{"second", each.number}, {"offered", each.offered}, {"goodput", each.goodput}});
  }
  nlohmann::ordered_json json = {
      {"seconds", seconds}, {"refused", refused_}, {"goes_on", goes_on_}, {"is_met", nullptr}};
  if (is_met_) json["is_met"] = *is_met_;
  return json;
}

}  // namespace client::ctl::playground
