#include "jepsen/nodes/client_lines.h"

#include <algorithm>
#include <optional>

#include "base/excerpt.h"
#include "jepsen/history/history.h"
#include "jepsen/history/json_lines.h"

namespace jepsen {
namespace {

Value call_of(const Event& invocation) {
  Value call = Value::map(), value = invocation.value;
  call.set("process", Value::of(invocation.process))
      .set("type", Value::text_of("invoke"))
      .set("f", Value::text_of(invocation.f == "members" ? "read" : invocation.f));
  if (invocation.f == "read" || invocation.f == "write" || invocation.f == "cas") {
    call.set("key", invocation.value.items[0]);
    value = invocation.value.items[1];
  }
  if (invocation.f == "cas" && value.items[0].number == kAbsent) value.items[0] = Value::nil();
  return call.set("value", std::move(value));
}

/// Many stores give back as a string what they got as a number.
std::optional<Value> number_read(const Value& told) {
  const bool is_digits = told.kind == Value::Kind::kText && !told.text.empty() &&
                         told.text.find_first_not_of("0123456789") == std::string::npos;
  Value number = is_digits ? Value::of_digits(told.text) : told;
  if (!number.is_int() || number.number < 0) return std::nullopt;
  return number;
}

std::optional<Value> value_read(const Value& told, bool is_list) {
  if (!is_list) return told.is_nil() ? Value::of(kAbsent) : number_read(told);
  if (!told.is_list() && !told.is_nil()) return std::nullopt;
  Value list = Value::list();
  for (const Value& each : told.items) {
    const auto element = number_read(each);
    if (!element) return std::nullopt;
    list.items.push_back(*element);
  }
  return list;
}

bool is_read(const Value& part) {
  return part.items[0].text == "r";
}

/// Returns whether `told` has the same parts, and something for each read.
bool fill_in_reads(Value& parts, const Value& told, bool reads_lists) {
  if (!told.is_list() || told.items.size() != parts.items.size()) return false;
  for (std::size_t i = 0; i < parts.items.size(); ++i) {
    std::vector<Value>& asked = parts.items[i].items;
    const std::vector<Value>& answered = told.items[i].items;
    if (answered.size() != 3 || answered[0].text != asked[0].text || answered[1] != asked[1])
      return false;
    const bool reads = is_read(parts.items[i]);
    const auto value = value_read(answered[2], reads && reads_lists);
    if (!value || (!reads && *value != asked[2])) return false;
    asked[2] = *value;
  }
  return true;
}

/// Fills in what an `ok` has read. Returns what its `value` should have been, if it is wrong.
std::string take_value(Event& end, const Value& asked, const Value* told, bool reads_lists) {
  const bool reads_in_parts = end.f == "txn" && std::ranges::any_of(end.value.items, is_read);
  if (reads_in_parts) {
    if (told != nullptr && fill_in_reads(end.value, *told, reads_lists)) return "";
    return std::string("its `value` must repeat the parts, with ") +
           (reads_lists ? "a list of numbers" : "a number") + " or null in each read";
  }
  if (end.f != "read" && end.f != "members") {
    if (told == nullptr || told->is_nil() || to_json(*told) == to_json(asked)) return "";
    return "a write has the `value` of its call, or none; if it did nothing, its type is `fail`";
  }
  const bool is_set = end.f == "members";
  const auto value = told == nullptr ? std::nullopt : value_read(*told, is_set);
  if (!value)
    return is_set ? "its `value` must be a list of the numbers in the set"
                  : "its `value` must be the number that the key holds, or null";
  (is_set ? end.value : end.value.items[1]) = *value;
  return "";
}

}  // namespace

std::string line_of_call(const Event& invocation) {
  return to_json(call_of(invocation));
}

base::Result<Event> read_answer(const Event& invocation, std::string_view line, bool reads_lists) {
  const Value call = call_of(invocation);
  const auto wrong = [&](const std::string& why) {
    return base::Status(base::Code::kCorrupt,
                        "answers " + to_json(call) + " with `" + base::excerpt(line) + "`: " + why);
  };
  const auto answer = from_json(line);
  if (!answer || !answer->is_map())
    return wrong("that is no JSON object; print all other output to standard error");
  Event end = invocation;
  const Value* const type = answer->find("type");
  for (const Type each : {Type::kOk, Type::kFail, Type::kInfo})
    if (type != nullptr && type->text == name_of(each)) end.type = each;
  if (end.type == Type::kInvoke) return wrong("its `type` must be ok, fail or info");
  for (const std::string field : {"process", "f", "key"}) {
    const Value *asked = call.find(field), *told = answer->find(field);
    if (asked != nullptr && told != nullptr && *asked != *told)
      return wrong("its `" + field + "` is that of another call");
  }
  if (const Value* error = answer->find("error"); error != nullptr && !error->is_nil())
    end.error = base::excerpt(error->is_name() ? error->text : to_json(*error));
  if (const Value* node = answer->find("node"); node != nullptr && node->is_name())
    end.node = base::excerpt(node->text);
  if (end.type != Type::kOk) return end;
  if (const std::string field = field_that_says_no({.f = end.f, .more = answer.value()});
      !field.empty() && field != "value")
    return wrong("its `" + base::excerpt(field) +
                 "` is false; if it did nothing, its type is `fail`");
  const std::string flaw = take_value(end, *call.find("value"), answer->find("value"), reads_lists);
  if (!flaw.empty()) return wrong(flaw);
  return end;
}

}  // namespace jepsen
