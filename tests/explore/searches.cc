#include "tests/explore/searches.h"

namespace explore {

// No search has `lie`. A disk that ignores fsync can lose a committed write, as docs/limits.md says
// under Safety.

std::vector<std::string> basic_searches() {
  return {"terms=3 propose=1",
          "terms=4 propose=2 repeats=1",
          "terms=3 crash=1",
          "terms=2 propose=1 slow=1 crash=1",
          "terms=2 propose=1 lose=1",
          "terms=2 propose=1 read=2",
          "terms=2 lose=1 read=1",
          "terms=2 read=1 spares=1 add=1",
          "terms=2 propose=1 resign=1",
          "terms=2 voters=1",
          "terms=3 remove=2",
          "terms=3 propose=1 compact=1",
          "terms=2 voters=1 compact=1"};
}

std::vector<std::string> paired_searches() {
  // A kind may have several forms. A snapshot and a slow disk need an entry to lag behind.
  const std::vector<std::vector<std::string>> kinds = {
      {"lose=1"},
      {"remove=1", "replace=1", "voters=1", "spares=1 add=1"},
      {"transfer=1", "propose=1 resign=1"},
      {"read=1"},
      {"propose=1 compact=1"},
      {"propose=1 slow=1"},
      {"crash=1"},
      {"twin=3", "twin=3 cold=1"},
      {"withdraw=1"}};
  std::vector<std::string> all;
  for (const std::string members : {"members=3", "members=4 repeats=1"}) {
    for (auto first = kinds.begin(); first != kinds.end(); ++first) {
      for (auto second = first + 1; second != kinds.end(); ++second) {
        for (const std::string& one : *first) {
          for (const std::string& other : *second) all.push_back(members + " " + one + " " + other);
        }
      }
    }
  }
  return all;
}

}  // namespace explore
