#include "client/endpoints.h"

#include <algorithm>

#include "base/check.h"
#include "net/tls.h"

namespace client {

Endpoints::Endpoints(const std::vector<std::string>& seeds, std::uint64_t random)
    : random_(random) {
  for (const auto& seed : seeds) learn(seed);
  for (auto& endpoint : endpoints_) endpoint.configured = true;
  CHECK(!endpoints_.empty(), "a client needs an endpoint");
}

void Endpoints::learn(const std::string& address) {
  if (address.empty()) return;
  for (const auto& endpoint : endpoints_)
    if (endpoint.address == address) return;
  endpoints_.push_back({});
  endpoints_.back().address = address;
}

void Endpoints::forget_all_but(const std::vector<std::string>& members) {
  std::erase_if(endpoints_, [&](const Endpoint& each) {
    return !each.configured && each.failures > 0 && each.address != leader_ &&
           std::find(members.begin(), members.end(), each.address) == members.end();
  });
}

void Endpoints::forget_learned() {
  std::erase_if(endpoints_, [](const Endpoint& each) { return !each.configured; });
}

Endpoints::Endpoint& Endpoints::find(const std::string& address) {
  learn(address);
  auto found = std::find_if(endpoints_.begin(), endpoints_.end(),
                            [&](const Endpoint& e) { return e.address == address; });
  CHECK(found != endpoints_.end(), "an endpoint has an address");
  return *found;
}

bool Endpoints::aside(const Endpoint& endpoint, std::uint64_t now_ms) const {
  return endpoint.failures > 0 && now_ms < endpoint.aside_until_ms;
}

/// Takes off up to half of the pause.
std::uint64_t Endpoints::partly_random(std::uint64_t pause_ms) {
  return random_.between(pause_ms / 2, pause_ms);
}

std::uint32_t Endpoints::patience(const std::string& address) const {
  for (const Endpoint& each : endpoints_) {
    if (each.address == address) {
      return std::min(1u << std::min<std::uint32_t>(each.failures, 8), kMostPatience);
    }
  }
  return 1;
}

void Endpoints::forget_leader(const std::string& address) {
  find(address).follows.reset();
  if (leader_ != address) return;
  leader_.reset();
  confirmed_ = false;
}

void Endpoints::heard(const std::string& address, std::uint64_t now_ms) {
  Endpoint& endpoint = find(address);
  endpoint.failures = 0;
  endpoint.refuses = false;
  endpoint.aside_until_ms = 0;
  endpoint.heard_ms = now_ms;
  heard_ms_ = now_ms;
}

void Endpoints::failed(const std::string& address, const std::string& reason, std::uint64_t now_ms,
                       bool refuses) {
  ask_all();
  Endpoint& endpoint = find(address);
  const std::uint32_t doublings = std::min<std::uint32_t>(endpoint.failures, 8);
  ++endpoint.failures;
  endpoint.refuses = refuses;
  const bool another_answers =
      std::any_of(endpoints_.begin(), endpoints_.end(),
                  [](const Endpoint& each) { return each.failures == 0 && each.heard_ms > 0; });
  const std::uint64_t most_ms = another_answers ? kAsideElsewhereMs : kAsideMaxMs;
  endpoint.aside_until_ms = now_ms + partly_random(std::min(kAsideMinMs << doublings, most_ms));
  endpoint.ask_at_ms = endpoint.aside_until_ms;
  endpoint.note = reason;
  endpoint.lack = Lack::kNothing;
  forget_leader(address);
}

void Endpoints::claims(const std::string& address, base::Term term, std::uint64_t now_ms) {
  heard(address, now_ms);
  find(address).note = "leader";
  find(address).lack = Lack::kNothing;
  if (confirmed() && leader_ != address && term <= leader_term_) return;
  leader_ = address;
  leader_term_ = term;
  confirmed_ = true;
  leader_seen_ms_ = now_ms;
  for (Endpoint& each : endpoints_) {
    each.questions = 0;
    each.follows.reset();
  }
}

void Endpoints::denies(const std::string& address, const std::string& why, std::uint64_t now_ms,
                       Lack lack) {
  heard(address, now_ms);
  find(address).note = why;
  find(address).lack = lack;
  forget_leader(address);
}

bool Endpoints::hint(const std::string& address) {
  if (address.empty()) return false;
  if (leader_.has_value()) return leader_ == address;
  if (find(address).failures > 0 || find(address).follows == address) return false;
  leader_ = address;
  confirmed_ = false;
  return true;
}

std::optional<std::string> Endpoints::relay() const {
  for (const Endpoint& each : endpoints_) {
    if (!each.follows) continue;
    const auto leader = std::ranges::find(endpoints_, *each.follows, &Endpoint::address);
    if (leader == endpoints_.end() || leader->failures > 0 || leader->follows == each.follows)
      return each.address;
  }
  return std::nullopt;
}

bool Endpoints::leader_seen_since(std::uint64_t since_ms) const {
  return leader_seen_ms_.has_value() && *leader_seen_ms_ >= since_ms;
}

bool Endpoints::heard_since(std::uint64_t since_ms) const {
  return heard_ms_.has_value() && *heard_ms_ >= since_ms;
}

bool Endpoints::refused_by_all() const {
  const auto refuses = [](const Endpoint& each) { return each.refuses; };
  const auto failed = [](const Endpoint& each) { return each.failures > 0; };
  if (std::all_of(endpoints_.begin(), endpoints_.end(), refuses)) return true;
  return !heard_ms_ && std::all_of(endpoints_.begin(), endpoints_.end(), failed) &&
         std::any_of(endpoints_.begin(), endpoints_.end(), refuses);
}

bool Endpoints::refused_for_good() const {
  return !heard_ms_ && std::all_of(endpoints_.begin(), endpoints_.end(), [](const Endpoint& each) {
    return each.refuses && !net::may_be_about_clocks(each.note);
  });
}

std::optional<std::string> Endpoints::any(std::uint64_t now_ms) const {
  const Endpoint* best = nullptr;
  for (const auto& endpoint : endpoints_) {
    if (endpoint.heard_ms == 0 || aside(endpoint, now_ms)) continue;
    if (in_order_) return endpoint.address;
    if (endpoint.address == leader_) return leader_;
    if (best == nullptr || endpoint.heard_ms > best->heard_ms) best = &endpoint;
  }
  if (best == nullptr) return std::nullopt;
  return best->address;
}

std::vector<std::string> Endpoints::due(std::uint64_t now_ms) {
  std::vector<std::string> due;
  for (auto& endpoint : endpoints_) {
    if (now_ms < endpoint.ask_at_ms || (asks_only_one() && endpoint.address != only_)) continue;
    const std::uint32_t doublings = std::min<std::uint32_t>(endpoint.questions++, 8);
    endpoint.ask_at_ms =
        now_ms + partly_random(std::min(kAskAgainMs << doublings, kAskAgainMostMs));
    due.push_back(endpoint.address);
  }
  return due;
}

void Endpoints::answered(const std::string& address) {
  Endpoint& endpoint = find(address);
  ++endpoint.answered;
  endpoint.budget.answered();
}

bool Endpoints::refused(const std::string& address) {
  Endpoint& endpoint = find(address);
  ++endpoint.refused;
  return endpoint.budget.spend();
}

std::vector<EndpointReport> Endpoints::report(std::uint64_t now_ms) const {
  std::vector<EndpointReport> reports;
  for (const Endpoint& each : endpoints_) {
    const Breaker breaker = each.failures == 0    ? Breaker::kClosed
                            : aside(each, now_ms) ? Breaker::kOpen
                                                  : Breaker::kHalfOpen;
    reports.push_back({each.address, breaker, each.note, each.sent, each.answered, each.refused,
                       each.budget.left(), each.lack != Lack::kNothing});
  }
  return reports;
}

std::vector<std::string> Endpoints::addresses() const {
  std::vector<std::string> addresses;
  for (const auto& endpoint : endpoints_) addresses.push_back(endpoint.address);
  return addresses;
}

std::string Endpoints::describe() const {
  struct Group {
    std::string note, addresses;
    Lack lack;
  };
  std::vector<Group> groups;
  for (const auto& endpoint : endpoints_) {
    std::string note = endpoint.note;
    if (note.starts_with(endpoint.address + ": ")) note.erase(0, endpoint.address.size() + 2);
    const auto same = std::ranges::find(groups, note, &Group::note);
    if (same == groups.end()) {
      groups.push_back({note, endpoint.address, endpoint.lack});
    } else {
      same->addresses += ", " + endpoint.address;
    }
  }
  std::string causes, others;
  for (const auto& [note, addresses, lack] : groups) {
    if (lack == Lack::kQuorum) {
      causes += "; " + note + " (found by " + addresses + ")";
    } else {
      others += "; " + addresses + ": " + note;
    }
  }
  return (causes + others).erase(0, 2);
}

}  // namespace client
