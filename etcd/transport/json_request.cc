#include "etcd/transport/json_request.h"

#include <google/protobuf/struct.pb.h>
#include <google/protobuf/util/json_util.h>

#include <cctype>
#include <string_view>

#include "base/excerpt.h"

namespace etcd {
namespace {

namespace pb = google::protobuf;

/// In capitals, and without what parts words.
std::string folded(std::string_view name) {
  std::string plain;
  for (const char c : name) {
    if (c != '_' && c != '-' && c != ' ')
      plain += static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  }
  return plain;
}

/// Whether a field with this value says the same as none.
bool says_nothing(const pb::Value& value) {
  return !value.has_struct_value() && !value.bool_value() && value.number_value() == 0 &&
         value.string_value().empty() && value.list_value().values().empty();
}

/// The parser takes a number, or a name in any case.
bool is_value_of(const pb::EnumDescriptor& type, std::string name) {
  for (char& c : name)
    c = c == '-' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  for (int i = 0; i < type.value_count(); ++i) {
    if (name == type.value(i)->name() || name == std::to_string(type.value(i)->number()))
      return true;
  }
  return name.empty();
}

std::string lost_in(const pb::Struct& object, const pb::Descriptor& type);

std::string lost_in(const pb::Value& value, const pb::FieldDescriptor& field) {
  for (const pb::Value& item : value.list_value().values()) {
    if (std::string lost = lost_in(item, field); !lost.empty()) return lost;
  }
  if (field.message_type() != nullptr) return lost_in(value.struct_value(), *field.message_type());
  const pb::EnumDescriptor* type = field.enum_type();
  if (type == nullptr || is_value_of(*type, value.string_value())) return "";
  std::string lost = "'" + base::excerpt(value.string_value()) + "' is no value of the field '" +
                     std::string(field.name()) + "': use one of";
  for (int i = 0; i < type->value_count(); ++i) lost += " " + std::string(type->value(i)->name());
  return lost;
}

/// What the parser has skipped although it was meant for a field. Empty: nothing.
std::string lost_in(const pb::Struct& object, const pb::Descriptor& type) {
  const auto& given = object.fields();
  for (const auto& [name, value] : given) {
    const std::string plain = folded(name);
    for (int i = 0; i < type.field_count(); ++i) {
      const pb::FieldDescriptor& field = *type.field(i);
      if (name == field.name() || name == field.json_name()) {
        if (std::string lost = lost_in(value, field); !lost.empty()) return lost;
      } else if (plain == folded(field.name()) && !says_nothing(value) &&
                 !given.contains(field.name()) && !given.contains(field.json_name())) {
        return "there is no field '" + base::excerpt(name) + "': write '" +
               std::string(field.name()) + "'";
      }
    }
  }
  return "";
}

}  // namespace

GrpcStatus split_json_requests(const std::string& body, std::vector<std::string>& to) {
  constexpr std::size_t kMaxValues = 65'536;  // 16 for each operation of the largest transaction
  std::size_t values = 0, depth = 0, begin = 0;
  char quote = 0;  // the parser takes both kinds
  for (std::size_t at = 0; at < body.size() && values <= kMaxValues; ++at) {
    const char c = body[at];
    if (quote != 0) {
      if (c == '\\') ++at;
      if (c == quote) quote = 0;
    } else if (c == '"' || c == '\'') {
      quote = c;
    } else if (c == ',') {
      ++values;
    } else if (c == '{' || c == '[') {
      values += depth++ == 0 ? 8 : 1;  // each request sets up a parser
    } else if ((c == '}' || c == ']') && depth > 0 && --depth == 0) {
      to.push_back(body.substr(begin, at + 1 - begin));
      begin = at + 1;
    }
  }
  if (values > kMaxValues)
    return {kInvalidArgument, "holdfast: the JSON has too many values (" +
                                  std::to_string(kMaxValues) + " at most): send smaller requests"};
  if (to.empty() || body.find_first_not_of(" \t\r\n", begin) != std::string::npos)
    to.push_back(body.substr(begin));
  return {};
}

GrpcStatus parse_json_request(const std::string& text, Message& to) {
  pb::util::JsonParseOptions options;
  options.case_insensitive_enum_parsing = true;
  if (text.empty() || pb::util::JsonStringToMessage(text, &to, options).ok()) return {};
  options.ignore_unknown_fields = true;
  auto parsed = pb::util::JsonStringToMessage(text, &to, options);
  pb::Struct object;
  if (parsed.ok()) parsed = pb::util::JsonStringToMessage(text, &object);
  if (!parsed.ok()) return {kInvalidArgument, std::string(parsed.message())};
  const std::string lost = lost_in(object, *to.GetDescriptor());
  return lost.empty() ? GrpcStatus() : GrpcStatus{kInvalidArgument, "holdfast: " + lost};
}

}  // namespace etcd
