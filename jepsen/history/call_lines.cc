#include "jepsen/history/call_lines.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

namespace jepsen {

bool CallLines::is_call(const Value& value) {
  return value.find("input") != nullptr && value.find("type") == nullptr;
}

base::Status CallLines::add(const Value& call, std::size_t line) {
  const auto bad = [](const std::string& why) { return base::Status(base::Code::kCorrupt, why); };
  for (const char* field : {"client", "input", "call", "output", "return"}) {
    if (call.find(field) == nullptr) return bad(std::string("a call has no field `") + field + "`");
  }
  const Value &client = *call.find("client"), &input = *call.find("input");
  const Value &began = *call.find("call"), &ended = *call.find("return");
  const Value *f = input.find("f"), *value = input.find("value");
  const auto needs_value = [&] {
    return f->text != "read" && f->text != "get" && !f->text.starts_with("del");
  };
  if (f == nullptr || (value == nullptr && needs_value()))
    return bad("the `input` of a call needs the fields `f` and `value`");
  if (!began.is_int() || began.number < 0 ||
      !(ended.is_nil() || (ended.is_int() && ended.number >= began.number)))
    return bad("`call` and `return` must be integer times, in this order; `return` may be null");

  Event invocation{.actor = spelling(client),
                   .type = Type::kInvoke,
                   .f = f->text,
                   .value = value == nullptr ? Value::nil() : *value,
                   .time_ns = static_cast<std::uint64_t>(began.number),
                   .more = Value::map()};
  if (const Value* key = input.find("key")) invocation.more.set("key", *key);
  if (const Value* level = call.find("consistency");
      level != nullptr && level->text == "serializable")
    invocation.more.set("stale", Value::of(1));
  Event completion = invocation;
  completion.type = ended.is_nil() ? Type::kInfo : Type::kOk;
  if (!ended.is_nil()) completion.time_ns = static_cast<std::uint64_t>(ended.number);
  completion.value = *call.find("output");
  if (const Value* revision = call.find("revision"); revision != nullptr && revision->number > 0)
    completion.revision = static_cast<std::uint64_t>(revision->number);
  if (const Value* first = call.find("first")) completion.more.set("first", *first);
  read_store_verb(invocation);
  read_store_verb(completion);
  lines_.push_back({std::move(invocation), std::move(completion), line});
  return {};
}

base::Status CallLines::replay(const TakeEvent& take) {
  std::vector<std::tuple<std::uint64_t, bool, std::size_t>> moments;  // time, is an end, line
  for (std::size_t i = 0; i < lines_.size(); ++i) {
    moments.emplace_back(lines_[i].invocation.time_ns, false, i);
    moments.emplace_back(lines_[i].completion.time_ns, true, i);
  }
  std::ranges::sort(moments);
  std::set<std::string> busy;
  for (const auto& [time_ns, ends, i] : moments) {
    Line& line = lines_[i];
    std::string& process = line.completion.actor;
    if (ends) {
      busy.erase(process);
    } else {
      // A process has one call at a time.
      while (!busy.insert(process).second) process += "/" + std::to_string(line.number);
      line.invocation.actor = process;
    }
    base::Status status = take(std::move(ends ? line.completion : line.invocation), line.number);
    if (!status.is_ok()) return status;
  }
  return {};
}

}  // namespace jepsen
