#include "jepsen/history/event.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/text.h"

namespace jepsen {
namespace {

constexpr std::array<const char*, 4> kNames = {"invoke", "ok", "fail", "info"};

std::uint64_t number(const Value& value) {
  return value.is_int() && value.number > 0 ? static_cast<std::uint64_t>(value.number) : 0;
}

bool has_stem(const std::string& field, std::initializer_list<const char*> stems) {
  const std::string name = base::lower_case(field);
  return std::ranges::any_of(
      stems, [&](const char* each) { return name.find(each) != std::string::npos; });
}

}  // namespace

const char* name_of(Type type) {
  return kNames[static_cast<std::size_t>(type)];
}

void read_store_verb(Event& event) {
  if (event.actor == "nemesis") return;
  if (event.f == "put") event.f = "write";
  if (event.f == "get") event.f = "read";
  if (event.f != "del" && event.f != "delete") return;
  const bool names_key = event.value.is_pair() && event.value.items[1].is_nil();
  // Any other value of an invocation may be meant as the key, so it is refused later.
  if (event.type == Type::kInvoke && !names_key && !event.value.is_nil()) return;
  event.f = "write";
  event.has_value = true;
  if (!names_key) event.value = Value::nil();
}

std::string field_that_says_no(const Event& event) {
  const auto is_false = [](const Value& value) {
    return value.kind == Value::Kind::kBool && value.number == 0;
  };
  const bool is_lock = event.f == "acquire" || event.f == "release";
  if (is_lock && is_false(event.value)) return "value";
  if (event.f == "read" || event.f == "members") return "";
  for (std::size_t i = 0; i + 1 < event.more.items.size(); i += 2) {
    const std::string& field = event.more.items[i].text;
    if (!is_false(event.more.items[i + 1])) continue;
    // A call that can be refused may say so in any words, except those that speak of its way.
    const bool says_no =
        is_lock || event.f == "cas"
            ? !has_stem(field, {"retr", "repeat", "cache", "stale", "time", "err", "fail", "leader",
                                "local", "forward"})
            : field == "ok" || has_stem(field, {"succe", "applied", "commit", "acknowledged"});
    if (says_no) return field;
  }
  return "";
}

Value to_value(const Event& event, std::uint64_t index) {
  Value line = Value::map();
  line.set("index", Value::of(static_cast<std::int64_t>(index)));
  line.set("time", Value::of(static_cast<std::int64_t>(event.time_ns)));
  line.set("process", event.of_client() ? Value::of(event.process) : Value::word(event.actor));
  line.set("type", Value::word(name_of(event.type)));
  line.set("f", Value::word(event.f));
  line.set("value", event.value);
  if (!event.error.empty()) line.set("error", Value::text_of(event.error));
  if (!event.node.empty()) line.set("node", Value::text_of(event.node));
  if (event.revision != 0)
    line.set("revision", Value::of(static_cast<std::int64_t>(event.revision)));
  if (event.term != 0) line.set("term", Value::of(static_cast<std::int64_t>(event.term)));
  for (std::size_t i = 0; i + 1 < event.more.items.size(); i += 2)
    line.set(event.more.items[i].text, event.more.items[i + 1]);
  return line;
}

base::Result<Event> to_event(Value value) {
  if (!value.is_map()) return base::Status(base::Code::kCorrupt, "an event is no map");
  Event event;
  bool typed = false, known = false;
  event.has_value = event.has_time = false;
  for (std::size_t i = 0; i + 1 < value.items.size(); i += 2) {
    const std::string& key = value.items[i].text;
    Value& of = value.items[i + 1];
    if (value.items[i].is_name() && value.find(key) != &of)
      return base::Status(base::Code::kCorrupt, "an event has the field " + key + " twice");
    if (key == "process") {
      known = !of.is_nil();
      if (of.is_int() && of.number >= 0)
        event.process = of.number;
      else
        event.actor = of.is_name() ? std::move(of.text) : spelling(of);
    } else if (key == "type") {
      for (std::size_t type = 0; type < kNames.size(); ++type) {
        if (of.text != kNames[type]) continue;
        event.type = static_cast<Type>(type);
        typed = true;
      }
    } else if (key == "f") {
      event.f = std::move(of.text);
    } else if (key == "value") {
      event.value = std::move(of);
      event.has_value = true;
    } else if (key == "time" && (of.is_int() || of.is_nil())) {
      event.time_ns = number(of);
      event.has_time = of.is_int();
    } else if (key == "error") {
      event.error = of.is_name() ? std::move(of.text) : "error";
    } else if (key == "node") {
      event.node = std::move(of.text);
    } else if (key == "revision" && (of.is_int() || of.is_nil())) {
      event.revision = number(of);
    } else if (key == "term") {
      event.term = number(of);
    } else if (key == "index") {
      if (of.is_int()) event.index = of.number;
    } else {
      if (!event.more.is_map()) event.more = Value::map();
      event.more.set(key, std::move(of));
    }
  }
  read_store_verb(event);
  // Elle's examples leave it out.
  const auto& parts = event.value.items;
  if (event.f.empty() && event.of_client() && !parts.empty() && parts[0].is_sequence() &&
      parts[0].items.size() == 3)
    event.f = "txn";
  if (!typed || !known)
    return base::Status(base::Code::kCorrupt,
                        "an event without a process or a type (invoke, ok, fail or info)");
  return event;
}

}  // namespace jepsen
