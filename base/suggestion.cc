#include "base/suggestion.h"

#include <algorithm>
#include <numeric>

namespace base {
namespace {

/// How many letters must be added, removed or changed to turn `a` into `b`.
std::size_t distance(const std::string& a, const std::string& b) {
  std::vector<std::size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), std::size_t{0});
  for (std::size_t i = 1; i <= a.size(); ++i) {
    std::size_t diagonal = row[0];
    row[0] = i;
    for (std::size_t j = 1; j <= b.size(); ++j) {
      const std::size_t changed = diagonal + (a[i - 1] == b[j - 1] ? 0 : 1);
      diagonal = row[j];
      row[j] = std::min({changed, row[j] + 1, row[j - 1] + 1});
    }
  }
  return row.back();
}

}  // namespace

std::string closest(const std::string& typed, const std::vector<std::string>& words) {
  if (typed.empty()) return "";
  constexpr std::size_t kMost = 2;  // two letters that changed places count as two
  std::string found;
  std::size_t best = std::min(kMost, typed.size() - 1) + 1;  // at least one letter must be right
  for (const std::string& word : words) {
    const std::size_t away = distance(typed, word);
    if (away >= best) continue;
    best = away;
    found = word;
  }
  return found;
}

}  // namespace base
