#include "server/replica/log_terms.h"

namespace server {

std::vector<schema::TermStart> newest_terms(const raft::Core& core) {
  constexpr std::size_t kMaxTerms = 8;
  const raft::CoreSummary log = core.summary();
  std::vector<schema::TermStart> terms;
  for (base::Index last = log.last; last >= log.first && terms.size() < kMaxTerms;) {
    const base::Term term = core.meta_at(last).value().term;
    base::Index low = log.first, high = last;
    while (low < high) {
      const base::Index middle = low + (high.value - low.value) / 2;
      if (core.meta_at(middle).value().term == term) {
        high = middle;
      } else {
        low = middle.next();
      }
    }
    terms.insert(terms.begin(), {term, low});
    last = low.previous();
  }
  return terms;
}

}  // namespace server
