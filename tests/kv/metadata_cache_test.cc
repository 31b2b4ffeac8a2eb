// MetadataCache: it may forget, but it never tells anything old or wrong.
#include "kv/metadata_cache.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "base/random.h"

namespace kv {
namespace {

using base::Random;

/// Its numbers have any length, so that records do, too.
KeyMetadata some_metadata(Random& random) {
  const auto number = [&] { return random.next() >> random.below(64); };
  return {Revision(number()), Revision(number()), static_cast<std::uint32_t>(number()), number(),
          LeaseId(number())};
}

std::string key_of(std::uint64_t number) {
  return "bench/" + std::to_string(1'000'000'000'000 + number).substr(1);
}

/// Puts so many keys, and returns the share of them that the cache knows afterwards.
double share_kept(MetadataCache& cache, std::uint64_t keys) {
  for (std::uint64_t i = 0; i < keys; ++i)
    cache.put(key_of(i), {Revision(i + 1), Revision(i + 1), 0, 1, {}});
  double kept = 0;
  for (std::uint64_t i = 0; i < keys; ++i) kept += cache.find(key_of(i)).has_value();
  return kept / static_cast<double>(keys);
}

TEST(MetadataCache, TellsWhatWasPutLastOrNothing) {
  for (const std::size_t most_bytes : {512u, 1536u, 20'000u, 1u << 20}) {
    Random random(most_bytes);
    MetadataCache cache(most_bytes);
    std::map<std::string, KeyMetadata> truth;
    const auto some_key = [&] {
      return std::string(random.below(23) * 10, '\0') + std::to_string(random.below(100));
    };
    for (int i = 0; i < 100'000; ++i) {
      const std::string key = some_key();
      if (random.chance(20)) {
        cache.remove(key);
        truth.erase(key);
      } else {
        cache.put(key, truth[key] = some_metadata(random));
        ASSERT_EQ(cache.find(key).has_value(), key.size() <= MetadataCache::kLongestKeyBytes);
      }
      for (const std::string& asked : {key, some_key()}) {
        const std::optional<KeyMetadata> found = cache.find(asked);
        ASSERT_TRUE(!found || (truth.contains(asked) && *found == truth.at(asked)));
      }
      ASSERT_LE(cache.size_bytes(), most_bytes);
    }
  }
}

TEST(MetadataCache, KeepsTheLargestRecord) {
  const std::string key(MetadataCache::kLongestKeyBytes, '\xff');
  const KeyMetadata largest{Revision(UINT64_MAX), Revision(UINT64_MAX - 1), UINT32_MAX, UINT64_MAX,
                            LeaseId(UINT64_MAX)};
  MetadataCache cache;
  cache.put(key, largest);
  EXPECT_EQ(cache.find(key), largest);
}

TEST(MetadataCache, GrowsWithItsKeysAndKeepsThem) {
  MetadataCache cache;
  EXPECT_EQ(cache.size_bytes(), 0u);
  EXPECT_GT(share_kept(cache, 10'000), 0.99);
  const std::size_t size_bytes = cache.size_bytes();
  EXPECT_LT(size_bytes, 100 * 10'000u);
  share_kept(cache, 10'000);
  EXPECT_LT(cache.size_bytes(), size_bytes * 11 / 10) << "the same keys need no more room";
}

TEST(MetadataCache, HoldsMostOfAMillionKeys) {
  MetadataCache cache;
  EXPECT_GT(share_kept(cache, 1'000'000), 0.9);
  EXPECT_EQ(cache.size_bytes(), MetadataCache::kMostBytes);
}

TEST(MetadataCache, ForgetsWhatWasPutLongestAgo) {
  MetadataCache cache(512);
  for (std::uint64_t i = 1; i < 100; ++i) {
    cache.put(key_of(i), {});
    ASSERT_EQ(cache.find(key_of(0)).has_value(), i > 1);
    cache.put(key_of(0), {});
  }
  EXPECT_FALSE(cache.find(key_of(1)));
}

TEST(MetadataCache, WorksWithoutAnyMemory) {
  MetadataCache cache(0);
  cache.put("k", {});
  EXPECT_FALSE(cache.find("k"));
  cache.remove("k");
}

}  // namespace
}  // namespace kv
