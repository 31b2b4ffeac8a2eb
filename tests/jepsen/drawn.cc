// Draws histories, and writes them as files.
#include "tests/jepsen/drawn.h"

#include <algorithm>

#include "jepsen/history/edn.h"
#include "jepsen/history/event.h"
#include "jepsen/history/json_lines.h"

namespace jepsen::drawn {
namespace {

using enum Step::Does;

class Drawing {
 public:
  explicit Drawing(base::Random& random) : random_(random) {}

  Calls run() {
    calls_.model = static_cast<Model>(below(5));
    calls_.keys = calls_.model == Model::kSet ? 1 : 1 + below(2);
    const int count = 2 + below(7), processes = 1 + below(4);
    std::map<int, std::size_t> open;  // by process
    for (int now = 0; std::ssize(calls_.all) < count || !open.empty(); ++now) {
      if (!due_.empty() && random_.chance(2)) serve(due_[random_.below(due_.size())]);
      const int process = below(processes);
      if (const auto ends = open.extract(process)) {
        calls_.all[ends.mapped()].returned = now;
        // A call without an answer may take effect later, or never.
        if (calls_.all[ends.mapped()].ended != Ended::kInfo) serve(ends.mapped());
      } else if (std::ssize(calls_.all) < count) {
        due_.push_back(open[process] = calls_.all.size());
        calls_.all.push_back(ask(process, now));
      }
    }
    return calls_;
  }

 private:
  int below(int bound) { return static_cast<int>(random_.below(bound)); }
  int value() { return is_unique_ ? ++last_ : below(3); }
  bool lies() { return !is_honest_ && random_.chance(6); }

  Step step(int process) {
    Step one{kRead, below(calls_.keys)};
    const Content& now = states_.back().contents[one.key];
    if (calls_.model == Model::kLock) {
      one.does = (now == Content{process}) != random_.chance(5) ? kRelease : kAcquire;
    } else if (!random_.chance(2)) {
      one.does = calls_.model == Model::kLists ? kAppend
                 : calls_.model == Model::kSet ? kAdd
                                               : kWrite;
      if (one.does != kWrite || !random_.chance(10)) one.written = {value()};
      if (calls_.model == Model::kRegister && random_.chance(2)) one.does = kCas, one.found = now;
    }
    return one;
  }
  Call ask(int process, int now) {
    Call call{
        process, now, 0, random_.chance(4) ? static_cast<Ended>(1 + below(2)) : Ended::kOk, {}};
    const bool several = calls_.model == Model::kTransactions || calls_.model == Model::kLists;
    for (int left = several ? 1 + below(3) : 1; left > 0; --left)
      call.steps.push_back(step(process));
    return call;
  }
  void garble(Content& found) {
    if (calls_.model == Model::kRegister || calls_.model == Model::kTransactions) found.clear();
    if (!found.empty() && random_.chance(2)) {
      found.erase(found.begin() + below(static_cast<int>(found.size())));
    } else {
      found.push_back(below(last_ + 3));
    }
    if (calls_.model == Model::kSet) std::ranges::sort(found);
  }
  /// A store that lies serves from an old state, loses writes, applies refused ones, and garbles.
  void serve(std::size_t number) {
    Call& call = calls_.all[number];
    if (std::erase(due_, number) == 0 || (call.ended == Ended::kFail && !lies())) return;
    Store store = lies() ? states_[random_.below(states_.size())] : states_.back();
    for (Step& each : call.steps) {
      if (each.does == kRead) each.found = store.contents[each.key];
      if (each.does == kAcquire && is_unique_) each.written = {store.tokens[each.key] + 1};
      if (!store.take(call, each, {.owners = !lies()}) && !lies()) {
        if (call.ended == Ended::kOk) call.ended = Ended::kFail;
        return;
      }
      if (each.does == kRead && lies()) garble(each.found);
    }
    const bool writes =
        std::ranges::any_of(call.steps, [](const Step& each) { return each.does != kRead; });
    if (writes && !lies()) states_.push_back(store);
    if (has_revisions_ && call.ended == Ended::kOk)
      call.revision = static_cast<int>(states_.size());
  }

  base::Random& random_;
  const bool is_honest_ = random_.chance(3), is_unique_ = !random_.chance(3);
  const bool has_revisions_ = is_honest_ && random_.chance(3);
  Calls calls_;
  std::vector<Store> states_{1};
  std::vector<std::size_t> due_;
  int last_ = 0;
};

Value scalar(const Content& content) {
  return content.empty() ? Value::nil() : Value::of(content[0]);
}

Value value_of(const Step& step, Model model, bool is_answer, base::Random& random) {
  if (step.does == kCas) return Value::list({scalar(step.found), scalar(step.written)});
  if (model == Model::kLock || (step.does == kRead && !is_answer)) return Value::nil();
  if (step.does != kRead) return scalar(step.written);
  if (model != Model::kLists && model != Model::kSet) return scalar(step.found);
  Value list = Value::list();
  for (const int element : step.found) list.items.push_back(Value::of(element));
  if (model == Model::kSet && random.chance(2)) std::ranges::reverse(list.items);
  return list.items.empty() && random.chance(2) ? Value::nil() : list;
}

Event event_of(const Calls& calls, const Call& call, Type type, bool pairs, base::Random& random) {
  constexpr const char* kNames[] = {"read", "write", "cas", "append", "add", "acquire", "release"};
  const bool is_answer = type == Type::kOk;
  Event event{.process = call.process,
              .type = type,
              .f = "txn",
              .value = Value::list(),
              .more = Value::map()};
  if (is_answer) event.revision = call.revision;
  for (const Step& step : call.steps) {
    const std::string name = kNames[static_cast<int>(step.does)];
    const Value key = Value::of(step.key), value = value_of(step, calls.model, is_answer, random);
    if (calls.model == Model::kTransactions || calls.model == Model::kLists) {
      event.value.items.push_back(
          Value::list({Value::word(step.does == kAppend ? name : name.substr(0, 1)), key, value}));
      continue;
    }
    event.f = name;
    event.value = pairs ? Value::list({key, value}) : value;
    if (!pairs && calls.keys > 1) event.more.set("key", key);
    if (step.does == kAcquire && is_answer) event.more.set("token", scalar(step.written));
  }
  return event;
}

}  // namespace

Calls draw(base::Random& random) {
  return Drawing(random).run();
}

std::string file_of(const Calls& calls, base::Random& random) {
  const bool json = random.chance(2), pairs = calls.model == Model::kRegister && random.chance(2);
  std::map<int, Event> events;
  for (const Call& call : calls.all) {
    const Type end = call.ended == Ended::kOk     ? Type::kOk
                     : call.ended == Ended::kFail ? Type::kFail
                                                  : Type::kInfo;
    events[call.began] = event_of(calls, call, Type::kInvoke, pairs, random);
    events[call.returned] = event_of(calls, call, end, pairs, random);
  }
  if (calls.last_reads != INT_MAX)
    events[calls.last_reads].actor = "harness", events[calls.last_reads].f = "last-reads";
  std::string text;
  std::uint64_t index = 0;
  for (const auto& [time, event] : events) {
    const Value line = to_value(event, index++);
    text += (json ? to_json(line) : to_edn(line)) + "\n";
  }
  return text;
}

}  // namespace jepsen::drawn
