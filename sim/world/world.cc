#include "sim/world/world.h"

#include <algorithm>
#include <array>
#include <bit>

namespace sim {
namespace {

struct Scale {
  std::uint64_t Speeds::*speed;
  std::uint64_t best;
  std::uint64_t worst;
};
constexpr std::array<Scale, 3> kScales = {{{&Speeds::round_trip, 100, 400 * kMillisecond},
                                           {&Speeds::fsync, 100, 1500 * kMillisecond},
                                           {&Speeds::bytes_per_second, 1'250'000'000, 125'000}}};

/// Each power of two is equally likely. But fixed timeouts fail near the worst end, so a third of
/// the values are within a factor of four of it.
std::uint64_t draw(base::Random& random, const Scale& scale) {
  const auto [low, high] = std::minmax(scale.best, scale.worst);
  const auto octaves = static_cast<std::uint64_t>(std::bit_width(high / low));
  const std::uint64_t octave = random.below(random.chance(4) ? 2 : octaves);
  const std::uint64_t percent = random.chance(4) ? 100 : random.between(100, 200);
  const std::uint64_t value =
      scale.worst == high ? (high * 100 / percent) >> octave : (low * percent / 100) << octave;
  return std::clamp(value, low, high);
}

void draw(base::Random& random, const Scale& scale, World& world) {
  const std::uint64_t common = draw(random, scale);
  for (Speeds& member : world) member.*scale.speed = common;
  if (random.chance(2)) return;
  const bool only_one = random.chance(2);
  const std::uint64_t odd = random.below(world.size());
  for (std::size_t i = 0; i < world.size(); ++i) {
    if (!only_one || i == odd) world[i].*scale.speed = draw(random, scale);
  }
}

}  // namespace

Speeds slower(const Speeds& a, const Speeds& b) {
  const auto [low, high] = std::minmax(a.bytes_per_second, b.bytes_per_second);
  return {std::max(a.round_trip, b.round_trip), std::max(a.fsync, b.fsync), low == 0 ? high : low};
}

std::vector<World> draw_worlds(base::Random& random, std::size_t nodes, std::size_t count) {
  std::vector<World> worlds;
  World world(nodes);
  while (worlds.size() < count) {
    const std::uint64_t changes = random.below(kScales.size());
    for (std::size_t i = 0; i < kScales.size(); ++i) {
      if (worlds.empty() || i == changes || random.chance(4)) draw(random, kScales[i], world);
    }
    worlds.push_back(world);
  }
  return worlds;
}

Speeds slowest(const World& world) {
  Speeds all;
  for (const Speeds& member : world) all = slower(all, member);
  return all;
}

std::string to_string(const World& world) {
  const auto each = [&](std::uint64_t Speeds::*speed, std::uint64_t unit) {
    std::string text;
    for (const Speeds& member : world) text += " " + std::to_string(member.*speed / unit);
    return text;
  };
  return "round trips" + each(&Speeds::round_trip, 1) + " us, fsyncs" + each(&Speeds::fsync, 1) +
         " us, links" + each(&Speeds::bytes_per_second, 125) + " kbit/s";
}

}  // namespace sim
