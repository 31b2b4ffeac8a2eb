#include "jepsen/check/watches.h"

#include <algorithm>
#include <map>
#include <unordered_map>

namespace jepsen {
namespace {

struct Told {
  std::uint64_t revision = 0;
  std::int64_t sub = 0;
  std::string key;
  std::int64_t value = kAbsent;
  const Value* old = nullptr;
};

std::string text(std::int64_t value) {
  return value == kAbsent ? "nothing" : std::to_string(value);
}

std::uint64_t number(const Value* value) {
  return value == nullptr ? 0 : static_cast<std::uint64_t>(value->number);
}

class Watches {
 public:
  Watches(const History& history, const Feed& feed)
      : history_(history), feed_(feed), anomalies_(history, "watch") {}
  Findings run();

 private:
  struct Watch {
    std::uint64_t told = 0;  // it was told of all revisions up to this one
    std::size_t fed = 0;     // the next of the feed's changes that it must be told of
    std::unordered_map<std::string, std::int64_t> values;
    std::uint64_t batches = 0, events = 0;
    std::uint64_t from = 0;
    bool begun = false, has_left = false, has_failed = false;
  };
  bool begin(Watch& watch, std::size_t place);
  bool take(Watch& watch, std::size_t place);
  bool take_event(Watch& watch, const Told& told, std::size_t place);
  bool nothing_left_out(Watch& watch, std::uint64_t to, const std::string& how, const char* anomaly,
                        std::size_t place);
  void reach_the_end();
  /// If the run died, it did not wait until the feed and the watches had caught up.
  bool is_feed_whole() const { return history_.ended && !feed_.is_lost; }
  bool fail(const std::string& what, std::size_t place, const char* anomaly = "wrong event");

  const History& history_;
  const Feed& feed_;
  std::map<std::string, Watch> watches_;
  Anomalies anomalies_;
};

bool Watches::fail(const std::string& what, std::size_t place, const char* anomaly) {
  const Event& note = history_.notes[place];
  const std::string who = note.actor + (note.node.empty() ? "" : ", at " + note.node);
  std::vector<std::string> words;
  if (const std::uint64_t from = watches_[note.actor].from; from != 0)
    words.push_back(who + " watches from revision " + std::to_string(from) + " on");
  words.push_back(who + ", at " + moment(history_, note.time_ns) + ": " + what);
  // What this watch is told from here on cannot be compared with the feed.
  anomalies_
      .add_told(anomaly + (": " + note.actor) + ": " + what, std::move(words), note.time_ns,
                note.time_ns)
      .is_whole = false;
  return false;
}

bool Watches::begin(Watch& watch, std::size_t place) {
  const std::uint64_t from = number(history_.notes[place].value.find("from"));
  if (watch.begun && from <= watch.told && from != 0)
    return fail("it begins anew at revision " + std::to_string(from) + ", which it had received",
                place);
  watch.begun = true;
  watch.from = from;
  watch.told = from == 0 ? 0 : from - 1;
  watch.values.clear();
  for (watch.fed = 0;
       watch.fed < feed_.changes.size() && feed_.changes[watch.fed].revision <= watch.told;
       ++watch.fed) {
    const Change& change = feed_.changes[watch.fed];
    watch.values[history_.key_name(change.key)] = change.value;
  }
  return true;
}

bool Watches::take_event(Watch& watch, const Told& told, std::size_t place) {
  const std::string what =
      "revision " + std::to_string(told.revision) + ", " + told.key + " = " + text(told.value);
  if (told.revision > feed_.end && !is_feed_whole()) return true;
  if (!nothing_left_out(watch, told.revision - 1, "it received " + what + ",", "lost event", place))
    return false;
  if (watch.fed >= feed_.changes.size()) return fail(what + " is not in the change feed", place);
  const Change& change = feed_.changes[watch.fed];
  const std::string& key = history_.key_name(change.key);
  if (change.revision != told.revision || key != told.key || change.value != told.value)
    return fail(what + ", where the next change is revision " + std::to_string(change.revision) +
                    ", " + key + " = " + text(change.value),
                place);
  const auto before = watch.values.find(key);
  const std::int64_t old = before == watch.values.end() ? kAbsent : before->second;
  // Elements of a set have no key name here, and each held nothing before it was added.
  if (!key.empty() && told.old != nullptr && told.old->is_int() && told.old->number != old)
    return fail(what + ": the previous value was " + text(old) + ", and the event has " +
                    text(told.old->number),
                place);
  watch.values[key] = told.value;
  ++watch.fed;
  ++watch.events;
  return true;
}

bool Watches::nothing_left_out(Watch& watch, std::uint64_t to, const std::string& how,
                               const char* anomaly, std::size_t place) {
  const auto first = feed_.changes.begin() + static_cast<std::ptrdiff_t>(watch.fed);
  const auto end = std::find_if(first, feed_.changes.end(),
                                [to](const Change& each) { return each.revision > to; });
  if (first == end) return true;
  const bool only_deletes =
      std::all_of(first, end, [](const Change& each) { return each.value == kAbsent; });
  const bool is_event = std::string_view(anomaly) == "lost event";
  const auto others = static_cast<std::uint64_t>(end - first - 1);
  return fail(how + " without the " + (first->value == kAbsent ? "delete" : "event") + " of " +
                  history_.key_name(first->key) + " at revision " +
                  std::to_string(first->revision) +
                  (others == 0 ? "" : ", and " + count_of(others, "later change")),
              place, is_event && only_deletes ? "lost delete" : anomaly);
}

bool Watches::take(Watch& watch, std::size_t place) {
  const Value& batch = history_.notes[place].value;
  const Value* events = batch.find("events");
  const std::uint64_t previous = number(batch.find("previous"));
  const std::uint64_t revision = number(batch.find("revision"));
  if (!watch.begun || events == nullptr) return fail("a batch before its watch", place);
  if (watch.told != 0 && previous != watch.told)
    return fail("a batch follows revision " + std::to_string(previous) +
                    ", and the last one ended at " + std::to_string(watch.told),
                place);
  const bool is_progress = events->items.empty();
  const std::string reached =
      (is_progress ? "it was told of progress to revision " : "it reached revision ") +
      std::to_string(revision);
  if (is_progress && revision < previous)
    return fail(reached + ", so it would resume before revision " + std::to_string(previous + 1),
                place, "backward progress");
  ++watch.batches;
  const Told* last = nullptr;
  std::vector<Told> all;
  for (const Value& each : events->items) {
    if (each.items.size() != 5) return fail("an event is [revision sub key value old]", place);
    const Value& key = each.items[2];
    all.push_back({number(&each.items[0]), each.items[1].number,
                   key.is_int() ? std::to_string(key.number) : key.text, each.items[3].number,
                   &each.items[4]});
  }
  for (const Told& told : all) {
    const bool in_order = last == nullptr || last->revision < told.revision ||
                          (last->revision == told.revision && last->sub < told.sub);
    if (told.revision < watch.from)
      return fail("it received revision " + std::to_string(told.revision), place,
                  "event before the start");
    if (!in_order || told.revision <= watch.told || told.revision > revision)
      return fail("out of order: revision " + std::to_string(told.revision) + " after " +
                      std::to_string(last != nullptr ? last->revision : watch.told),
                  place, "reordered event");
    if (!take_event(watch, told, place)) return false;
    last = &told;
  }
  watch.told = revision;
  return nothing_left_out(watch, revision, reached,
                          is_progress ? "premature progress" : "lost event", place);
}

void Watches::reach_the_end() {
  for (const auto& [name, watch] : watches_) {
    if (watch.has_left || watch.has_failed) continue;
    if (watch.told >= feed_.end || watch.fed >= feed_.changes.size()) continue;
    std::size_t last = 0;
    for (std::size_t i = 0; i < history_.notes.size(); ++i)
      if (history_.notes[i].actor == name) last = i;
    (void)fail("it never received " + std::to_string(feed_.changes.size() - watch.fed) +
                   " changes after revision " + std::to_string(watch.told),
               last, "lost event");
  }
}

Findings Watches::run() {
  for (std::size_t i = 0; i < history_.notes.size(); ++i) {
    const Event& note = history_.notes[i];
    if (note.f != "watch" && note.f != "batch" && note.f != "unwatch") continue;
    Watch& watch = watches_[note.actor];
    watch.has_left = note.f == "unwatch";
    if (watch.has_left) watch.values = {};
    if (watch.has_left || watch.has_failed) continue;
    watch.has_failed = !(note.f == "watch" ? begin(watch, i) : take(watch, i));
  }
  std::uint64_t batches = 0, events = 0;
  for (const auto& [name, watch] : watches_) batches += watch.batches, events += watch.events;
  const bool is_empty = events == 0 || !feed_.known;
  if (!is_empty && is_feed_whole()) reach_the_end();
  if (is_empty)
    return anomalies_.or_else(Verdict::kEmpty, events == 0 ? "no watch received an event"
                                                           : "there is no feed to compare with");
  return anomalies_.or_else(Verdict::kValid,
                            std::to_string(watches_.size()) + " watches received " +
                                std::to_string(events) + " events in " + std::to_string(batches) +
                                " batches; none lost, duplicated or reordered",
                            events);
}

}  // namespace

Findings check_watches(const History& history, const Feed& feed) {
  return Watches(history, feed).run();
}

}  // namespace jepsen
