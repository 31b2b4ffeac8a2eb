#include "lab/offer.h"

#include <algorithm>
#include <charconv>
#include <string>

#include "base/duration.h"
#include "base/size.h"
#include "lab/act.h"

namespace lab {
namespace {

base::Status unfit(const std::string& why) {
  return {base::Code::kInvalidArgument, why};
}

base::Status read_count(const std::string& text, std::uint32_t most, std::uint32_t& count) {
  const auto read = std::from_chars(text.data(), text.data() + text.size(), count);
  const bool is_number = read.ec == std::errc() && read.ptr == text.data() + text.size();
  if (is_number && count >= 1 && count <= most) return {};
  return unfit("write a number from 1 to " + std::to_string(most));
}

base::Status read_option(const std::string& name, const std::string& text, Offer& offer) {
  if (name == "--rate") return read_count(text, Offer::kMaxRate, offer.rate);
  if (name == "--burst-rate") return read_count(text, Offer::kMaxRate, offer.burst_rate);
  if (name == "--attempts") return read_count(text, Offer::kMaxAttempts, offer.attempts);
  if (name == "--value-size") {
    const auto bytes = base::parse_size(text);
    if (!bytes.is_ok()) return bytes.status();
    if (bytes.value() > Offer::kMaxValueBytes) return unfit("a value has at most 1.5MiB");
    offer.value_bytes = static_cast<std::size_t>(bytes.value());
    return {};
  }
  const auto ms = base::parse_duration_ms(text);
  if (!ms.is_ok()) return ms.status();
  (name == "--duration"   ? offer.duration_ms
   : name == "--patience" ? offer.patience_ms
                          : offer.burst_ms) = ms.value();
  return {};
}

}  // namespace

std::uint32_t Offer::rate_in(std::uint64_t second) const {
  constexpr std::uint64_t kCalmSeconds = 2;
  const bool bursts = second >= kCalmSeconds && (second - kCalmSeconds) * 1000 < burst_ms;
  return bursts && burst_rate != 0 ? burst_rate : rate;
}

base::Status Offer::check() const {
  const double open_puts = std::max(rate, burst_rate) * (patience_ms / 1000.0) * attempts;
  if (open_puts * static_cast<double>(value_bytes) <= 1e9) return {};
  return unfit(
      "the puts that wait could take over 1 GB; lower the rate, --value-size or --patience");
}

base::Result<Offer> offer_of(const Order& order) {
  Offer offer;
  for (const auto& [name, text] : order.said) {
    const base::Status read = read_option(name, text, offer);
    if (!read.is_ok()) return unfit(name + ": " + read.detail());
  }
  if (base::Status checked = offer.check(); !checked.is_ok()) return checked;
  return offer;
}

}  // namespace lab
