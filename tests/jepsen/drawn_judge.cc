// The judge of drawn histories, and the definitions of the anomalies.
#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "tests/jepsen/drawn.h"

namespace jepsen::drawn {
namespace {

using Does = Step::Does;
using Left = std::vector<const Call*>;
using Test = std::function<bool(const Call&, const Step&)>;

bool can_go_on(const Store& store, const Left& left, const Rules& rules) {
  const auto is_ok = [](const Call* each) { return each->ended == Ended::kOk; };
  if (std::ranges::none_of(left, is_ok)) return true;
  return std::ranges::any_of(left, [&](const Call* next) {
    const auto is_earlier = [&](const Call* each) {
      return is_ok(each) && each->returned < next->began;
    };
    if (rules.real_time && std::ranges::any_of(left, is_earlier)) return false;
    Store after = store;
    for (const Step& step : next->steps)
      if (!after.take(*next, step, rules)) return false;
    Left rest = left;
    std::erase(rest, next);
    return can_go_on(after, rest, rules);
  });
}

bool any_step(const Calls& calls, const Test& test) {
  for (const Call& call : calls.all)
    for (const Step& step : call.steps)
      if (test(call, step)) return true;
  return false;
}

bool holds(const Content& content, int element) {
  return std::ranges::count(content, element) > 0;
}

/// One step of a call that ended ok, beside all others on its key.
struct Suspect {
  const Calls& calls;
  const Call& call;
  const Step& step;

  bool any(const Test& test) const {
    return any_step(calls, [&](const Call& by, const Step& each) {
      return each.key == step.key && test(by, each);
    });
  }
  bool any_write(const Test& test) const {
    return any([&](const Call& by, const Step& each) {
      return each.changes() && by.ended != Ended::kFail && test(by, each);
    });
  }
  bool any_read(const std::function<bool(const Content&)>& test) const {
    return any([&](const Call& by, const Step& each) {
      return each.looks() && by.ended == Ended::kOk && test(each.found);
    });
  }
  bool is_in_time(const Call& by, const Step& each) const {
    return &by == &call ? &each < &step : by.began < call.returned;
  }

  bool has_element(const std::string& name, int element) const {
    const auto writes = [&](const Call&, const Step& each) { return holds(each.written, element); };
    const auto in_time = [&](const Call& by, const Step& each) {
      return writes(by, each) && is_in_time(by, each);
    };
    if (name.starts_with("garbage")) return !any_write(writes);
    if (name == "future read") return any_write(writes) && !any_write(in_time);
    if (name == "aborted read" || name == "G1a") return any(in_time) && !any_write(in_time);
    if (name.starts_with("duplicate")) return std::ranges::count(step.found, element) > 1;
    return name == "G1b" && any_write([&](const Call& by, const Step& first) {
             return &by != &call && writes(by, first) &&
                    any_write([&](const Call& same, const Step& next) {
                      return &same == &by && &next > &first;
                    });
           });
  }
  bool replaces() const {
    return any_write(
        [&](const Call& by, const Step& each) { return &by == &call && &each >= &step; });
  }
  bool misses_a_write(bool for_good) const {
    return any_write([&](const Call& by, const Step& each) {
      if (&by == &call || by.began > (replaces() ? call.returned : call.began)) return false;
      if (each.does != Does::kAdd) return each.written != step.found;
      const auto last = std::find_if(calls.all.rbegin(), calls.all.rend(), [](const Call& one) {
        return one.ended == Ended::kOk && one.steps[0].looks();
      });
      return !holds(step.found, each.written[0]) &&
             for_good != holds(last->steps[0].found, each.written[0]);
    });
  }
  bool is(const std::string& name) const {
    if (name == "stale token")
      return any_write([&](const Call& by, const Step& each) {
        return by.returned < call.began && each.written >= step.written;
      });
    if (!step.looks()) return false;
    if (name == "stale read") return step.does == Does::kRead && misses_a_write(false);
    if (name == "lost update") return replaces() && misses_a_write(false);
    if (name == "lost write") return misses_a_write(true);
    if (name == "internal")
      return any_write([&](const Call& by, const Step&) { return &by == &call; });
    if (name == "long fork")
      return any_read([&](const Content& other) {
        return !std::ranges::includes(other, step.found) &&
               !std::ranges::includes(step.found, other);
      });
    if (name == "incompatible order")
      return any_read([&](const Content& other) {
        const auto [a, b] = std::ranges::mismatch(other, step.found);
        return a != other.end() && b != step.found.end();
      });
    return std::ranges::any_of(step.found, [&](int element) { return has_element(name, element); });
  }
};

}  // namespace

bool Store::take(const Call& call, const Step& step, const Rules& rules) {
  Content& content = contents[step.key];
  switch (step.does) {
    case Does::kRead:
      return call.ended != Ended::kOk || content == step.found;
    case Does::kCas:
    case Does::kWrite:
      return std::exchange(content, step.written) == step.found || step.does == Does::kWrite;
    case Does::kAppend:
      content.push_back(step.written[0]);
      return true;
    case Does::kAdd:
      if (!holds(content, step.written[0])) content.push_back(step.written[0]);
      std::ranges::sort(content);
      return true;
    case Does::kAcquire:
      if (!std::exchange(content, {call.process}).empty()) return false;
      return call.ended != Ended::kOk || step.written.empty() ||
             std::exchange(tokens[step.key], step.written[0]) < step.written[0];
    case Does::kRelease:
      break;
  }
  const Content owner = std::exchange(content, {});
  return rules.owners ? holds(owner, call.process) : !owner.empty();
}

bool has_order(const Calls& calls, const Rules& rules) {
  Left left;
  for (const Call& call : calls.all)
    if (call.ended != Ended::kFail) left.push_back(&call);
  return can_go_on({}, left, rules);
}

bool has_observed(const Calls& calls) {
  const auto is_seen = [&](const Step& write) {
    return !write.written.empty() && any_step(calls, [&](const Call& by, const Step& each) {
      return by.ended == Ended::kOk && each.looks() && each.key == write.key &&
             holds(each.found, write.written[0]);
    });
  };
  return any_step(calls, [&](const Call& call, const Step& step) {
    if (call.ended != Ended::kOk) return false;
    return any_step(calls, [&](const Call& by, const Step& write) {
      if (by.ended == Ended::kFail || !write.changes() ||
          !Suspect{calls, call, step}.is_in_time(by, write))
        return false;
      if (by.ended == Ended::kInfo && std::ranges::none_of(by.steps, is_seen)) return false;
      if (&by != &call && by.revision != 0 && call.revision != 0) return true;
      return write.key == step.key && (step.looks() || calls.model == Model::kLock);
    });
  });
}

bool fits(const std::string& anomaly, const Calls& calls,
          const std::vector<std::uint32_t>& witness) {
  if (anomaly == "not linearizable" || anomaly == "real-time violation" ||
      anomaly.ends_with("-realtime") || (anomaly == "stale read" && calls.model == Model::kLists))
    return !has_order(calls, {});
  if (anomaly == "mutual exclusion violated") {
    // No release, by whomever, can part the two.
    Calls few = calls;
    for (std::uint32_t i = 0; i < few.all.size(); ++i) {
      Call& call = few.all[i];
      call.steps[0].written.clear();
      if (call.steps[0].does == Does::kAcquire && call.ended == Ended::kOk &&
          std::ranges::count(witness, i) == 0)
        call.ended = Ended::kInfo;
    }
    return witness.size() == 2 && !has_order(few, {.owners = false});
  }
  if (std::set<std::string>{"G0", "G1c", "G-single", "G-nonadjacent", "G2"}.contains(anomaly))
    return witness.size() > 1 && !has_order(calls, {.real_time = false});
  return std::ranges::any_of(witness, [&](std::uint32_t number) {
    const Call& call = calls.all[number];
    // A cas without an answer has happened if somebody has read its value.
    return call.ended != Ended::kFail && std::ranges::any_of(call.steps, [&](const Step& step) {
             return Suspect{calls, call, step}.is(anomaly);
           });
  });
}

}  // namespace jepsen::drawn
