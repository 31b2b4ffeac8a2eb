#include "jepsen/history/notes.h"

#include <algorithm>
#include <map>
#include <vector>

namespace jepsen {
namespace {

/// For each kind of note, the fields of its value that must be numbers.
const std::map<std::string, std::vector<std::string>>& note_forms() {
  static const std::map<std::string, std::vector<std::string>> kForms = {
      {"run", {}},
      {"load-ended", {}},
      {"last-reads", {}},
      {"silent", {}},
      {"in-vain", {}},
      {"no-async-io", {}},
      {"process-ended", {}},
      {"end", {}},
      {"wrong", {}},
      {"abandoned", {}},
      {"cpu", {"span_ms", "ran_ms", "waited_ms", "stalled_ms"}},
      {"digests", {}},
      {"contents", {}},
      {"resolve", {"invoke", "applied"}},
      {"feed", {"end"}},
      {"watch", {"from"}},
      {"unwatch", {}},
      {"feed-lost", {"after"}},
      {"cases", {}},
      {"keys-left", {}},
      {"revoking", {}},
      {"revoked", {}},
      {"answered", {}},
      {"robbed", {}},
      {"batch", {"previous", "revision"}},
      {"acquired", {"token"}},
      {"released", {}},
      {"lost", {}},
      {"last-turn", {}},
      {"resource", {"token", "admitted"}},
      {"fenced", {"token", "applied"}},
      {"granted", {"ttl_ms", "asked_ns"}},
      {"renewed", {"ttl_ms", "asked_ns"}},
      {"dropped", {"gone_within_ms"}},
      {"looked", {"there", "begun_ns"}},
  };
  return kForms;
}

/// Whether `rows` is a list of lists, with a key at the place `key` and integers up to the value
/// that follows it.
bool has_rows(const Value* rows, std::size_t key) {
  const auto is_row = [&](const Value& row) {
    if (row.items.size() < key + 2) return false;
    for (std::size_t i = 0; i < key + 2; ++i)
      if (!row.items[i].is_int() && !(i == key && row.items[i].is_name())) return false;
    return true;
  };
  return rows != nullptr && rows->is_list() && std::ranges::all_of(rows->items, is_row);
}

}  // namespace

bool is_known_note(const Event& note) {
  return note.actor == "nemesis" || note_forms().contains(note.f);
}

std::string flaw_of_note(const Event& note) {
  const auto form = note_forms().find(note.f);
  if (form == note_forms().end() || note.actor == "nemesis") return "";
  for (const std::string& field : form->second) {
    const Value* value = note.value.find(field);
    if (value == nullptr || (!value->is_int() && value->kind != Value::Kind::kBool))
      return field + " is no integer";
  }
  if (note.f == "feed" && !has_rows(note.value.find("changes"), 1))
    return "changes is no list of [revision key integer]";
  if (note.f == "batch" && !has_rows(note.value.find("events"), 2))
    return "events is no list of [revision sub key integer old]";
  if (note.f == "fenced" && note.value.find("applied")->number != 0 && note.revision == 0)
    return "it has no revision";
  if (note.f == "looked" && note.time_ns == 0) return "it has no time";
  if ((note.f == "digests" || note.f == "contents") &&
      (!note.value.is_map() || !std::ranges::all_of(note.value.items, &Value::is_name)))
    return "its value is no map of texts";
  return "";
}

}  // namespace jepsen
