#include "schema/dump/dump.h"

#include <kj/encoding.h>

#include <algorithm>
#include <initializer_list>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/excerpt.h"
#include "base/text.h"
#include "kv/types.h"
#include "schema/dump/json_objects.h"
#include "schema/dump/progress_lines.h"
#include "schema/dump/writer.h"

namespace schema {
namespace {

using base::Result;
using base::Status;
using nlohmann::json;

constexpr kv::Limits kLimits{};

Status malformed(const std::string& why) {
  return {base::Code::kInvalidArgument, why};
}

std::string in_quotes(std::string_view text) {
  return "\"" + base::excerpt(text) + "\"";
}

Status check_fields(const json& object, std::initializer_list<std::string_view> known) {
  for (const auto& field : object.items()) {
    if (std::ranges::count(known, field.key()) > 0) continue;
    return malformed("the field " + in_quotes(field.key()) +
                     R"( is unknown; a key is written as {"key": "a", "value": "b"})");
  }
  return {};
}

/// Numbers of etcd are strings if they come from its JSON gateway.
bool is_set(const json& object, const char* name) {
  const json value = object.value(name, json());
  if (value.is_string())
    return value.get<std::string>().find_first_not_of('0') != std::string::npos;
  return !value.is_null() && value != 0 && value != false;
}

std::uint64_t revision_in(const json& object) {
  const json value = object.is_object() ? object.value("revision", json()) : json();
  if (value.is_string()) return std::strtoull(value.get<std::string>().c_str(), nullptr, 10);
  return value.is_number_unsigned() ? value.get<std::uint64_t>() : 0;
}

/// Sets `to` to the string in this field.
Status read_text(json& object, const std::string& name, std::string& to) {
  const auto at = object.find(name);
  if (at == object.end()) return malformed("the field " + in_quotes(name) + " is missing");
  if (!at->is_string())
    return malformed("the field " + in_quotes(name) + " must be a string in double quotes");
  to = std::move(at->get_ref<std::string&>());
  return {};
}

/// Only the canonical form. Much plain text would pass a lenient decoder.
std::optional<std::string> from_base64(const std::string& text) {
  const auto bytes = kj::decodeBase64(kj::arrayPtr(text.data(), text.size()));
  if (text != kj::encodeBase64(bytes).cStr()) return std::nullopt;
  return std::string(bytes.begin(), bytes.end());
}

/// As a key and value of etcd are, if the fields that tell so were left out.
bool seems_encoded(const DumpedKey& item) {
  const std::optional<std::string> key = from_base64(item.key);
  return key && base::printable(*key) == *key && from_base64(item.value);
}

Status read_base64(json& object, const std::string& name, std::string& to) {
  if (Status status = read_text(object, name, to); !status.is_ok()) return status;
  std::optional<std::string> bytes = from_base64(to);
  if (!bytes) return malformed("the field " + in_quotes(name) + " is no base64");
  to = std::move(*bytes);
  return {};
}

Status read_text_or_base64(json& object, const std::string& name, std::string& to) {
  const std::string encoded = name + "_base64";
  if (!object.contains(encoded)) return read_text(object, name, to);
  if (!object.contains(name)) return read_base64(object, encoded, to);
  return malformed("it has both " + in_quotes(name) + " and " + in_quotes(encoded));
}

/// Both etcd and Consul may leave an empty value out.
Status read_foreign_value(json& object, std::string& to) {
  return object["value"].is_null() ? Status() : read_base64(object, "value", to);
}

/// Tells the formats apart by the fields of each object, so they may be mixed or filtered.
class DumpLoader {
 public:
  DumpLoader(const std::string& prefix, SortedKeys& keys, DumpSummary& summary)
      : prefix_(prefix), keys_(keys), summary_(summary) {}

  Status take(json& object, JsonPlace place, std::uint64_t line) {
    if (place != JsonPlace::kList) {
      if (object.contains(kDumpFormatField)) return begin_export(object, line);
      if (object.contains(kDumpCountField)) return end_export(object);
      if (object.contains("header") || object.contains("kvs")) return end_listing(object);
    }
    DumpedKey item{.line = line};
    Status status;
    if (place == JsonPlace::kList || object.contains("mod_revision")) {
      status = read_etcd(object, item);
    } else if (object.contains("flags")) {
      status = read_consul(object, item);
    } else if (place == JsonPlace::kArray && export_line_ == 0 && object.contains("key") &&
               object.contains("value")) {
      return malformed(
          "in an array, a value may be text or base64: add \"flags\": 0 to each key if it is "
          "base64, as for Consul, or make lines of text with `jq -c '.[]'`");
    } else {
      status = read_own(object, item);
    }
    return status.is_ok() ? keep(std::move(item)) : status;
  }

  /// After the last object.
  Status finish() const {
    if (export_line_ == 0) return {};
    return malformed("the export that begins in line " + std::to_string(export_line_) +
                     " lacks its last line, so it is cut; export again, or remove that first line "
                     "to import a part");
  }
  std::uint64_t kept() const { return kept_; }

 private:
  Status begin_export(const json& object, std::uint64_t line) {
    if (Status status = finish(); !status.is_ok()) return status;
    if (object[kDumpFormatField] != kDumpFormat)
      return malformed("this export has a newer format: import it with the version that wrote it");
    summary_.revision = std::max(summary_.revision, revision_in(object));
    export_line_ = line;
    summary_.is_export = true;
    exported_ = 0;
    return {};
  }

  Status end_export(const json& object) {
    export_line_ = 0;
    const std::uint64_t found = std::exchange(exported_, 0);
    if (object[kDumpCountField] == found) return {};
    return malformed("the export had " + base::excerpt(object[kDumpCountField].dump()) +
                     " keys, and the file has " + std::to_string(found) +
                     "; if you have edited it, remove its first and last line");
  }

  Status end_listing(const json& object) {
    if (Status status = check_fields(object, {"header", "kvs", "count", "more"}); !status.is_ok())
      return status;
    const json list = object.value("kvs", json());
    if (!list.is_null() && !list.is_array()) return malformed("the field \"kvs\" is no array");
    if (is_set(object, "more") || (listed_ == 0 && is_set(object, "count")))
      return malformed("this listing lacks keys: make it without --limit and --count-only");
    summary_.revision = std::max(summary_.revision, revision_in(object.value("header", json())));
    summary_.may_be_keys_only |= listed_ > 0 && listed_values_ == 0;
    listed_ = listed_values_ = 0;
    return {};
  }

  Status read_etcd(json& object, DumpedKey& item) {
    Status status = check_fields(object, {"key", "value", "create_revision", "mod_revision",
                                          "version", "lease", "time_ms", "hlc"});
    if (status.is_ok()) status = read_base64(object, "key", item.key);
    if (status.is_ok()) status = read_foreign_value(object, item.value);
    ++listed_;
    listed_values_ += item.value.empty() ? 0 : 1;
    if (is_set(object, "lease")) {
      item.lease = base::LeaseId(1);  // without a TTL it is never granted, so any id will do
      note_missing_ttl(item);
    }
    return status;
  }

  Status read_consul(json& object, DumpedKey& item) {
    Status status = check_fields(object, {"key", "value", "flags", "namespace", "partition"});
    if (status.is_ok()) status = read_text(object, "key", item.key);
    if (status.is_ok()) status = read_foreign_value(object, item.value);
    summary_.keys_with_flags += is_wanted(item) && is_set(object, "flags") ? 1 : 0;
    return status;
  }

  Status read_own(json& object, DumpedKey& item) {
    ++exported_;
    Status status =
        check_fields(object, {"key", "key_base64", "value", "value_base64", "lease", "ttl_ms"});
    if (status.is_ok()) status = read_text_or_base64(object, "key", item.key);
    if (status.is_ok()) status = read_text_or_base64(object, "value", item.value);
    if (kept_ == 0 || summary_.may_be_encoded)
      summary_.may_be_encoded = export_line_ == 0 && object.contains("key") && seems_encoded(item);
    if (!status.is_ok() || !(object.contains("lease") || object.contains("ttl_ms"))) return status;
    if (!object.contains("lease"))
      return malformed("\"ttl_ms\" needs \"lease\", an id in hex digits");
    const json lease = object["lease"], ttl = object["ttl_ms"];
    if (!lease.is_string() || !base::from_hex(lease.get<std::string>(), &item.lease.value) ||
        !item.lease)
      return malformed("the field \"lease\" must be the id of a lease, in hex digits");
    if (ttl.is_null()) {
      note_missing_ttl(item);
      return {};
    }
    if (!ttl.is_number_unsigned() || ttl > kLimits.lease_ttl_max_ms ||
        (ttl != 0 && ttl < kLimits.lease_ttl_min_ms)) {
      return malformed("the field \"ttl_ms\" must be a number from " +
                       std::to_string(kLimits.lease_ttl_min_ms) + " to " +
                       std::to_string(kLimits.lease_ttl_max_ms));
    }
    if (is_wanted(item)) summary_.ttl_ms[item.lease] = ttl.get<std::uint64_t>();
    return {};
  }

  void note_missing_ttl(const DumpedKey& item) {
    if (summary_.line_without_ttl == 0 && is_wanted(item)) summary_.line_without_ttl = item.line;
  }
  bool is_wanted(const DumpedKey& item) const { return item.key.starts_with(prefix_); }

  Status keep(DumpedKey item) {
    if (item.key.empty()) return malformed("the key is empty");
    if (!is_wanted(item)) return {};
    if (item.key.size() > kLimits.key_bytes || item.value.size() > kLimits.value_bytes) {
      return {
          base::Code::kTooLarge,
          "Holdfast takes keys of up to 4 KiB and values of up to 1.5 MiB, and so cannot take " +
              in_quotes(item.key) + "; choose a --prefix without it"};
    }
    ++kept_;
    return keys_.add(std::move(item));
  }

  const std::string& prefix_;
  SortedKeys& keys_;
  DumpSummary& summary_;
  std::uint64_t kept_ = 0;
  std::uint64_t export_line_ = 0;  // where the export began that is being read; 0: none is
  std::uint64_t exported_ = 0;     // its keys so far
  std::uint64_t listed_ = 0, listed_values_ = 0;  // in the listing of etcd that is being read
};

}  // namespace

Status Dump::load(std::FILE* file, const std::string& prefix, std::FILE* notes) {
  ProgressLines progress(notes);
  DumpLoader loader(prefix, keys_, summary_);
  const Result<std::uint64_t> last_line =
      read_json_objects(file, "kvs", [&](json& object, JsonPlace place, std::uint64_t line) {
        progress.show("reading", loader.kept(), "keys");
        return loader.take(object, place, line);
      });
  if (!last_line) return last_line.status();
  if (last_line.value() == 0) return malformed("it is empty: did the command that wrote it fail?");
  if (const Status status = loader.finish(); !status.is_ok())
    return malformed("line " + std::to_string(last_line.value()) + ": " + status.detail());
  return count_keys();
}

/// A key may come twice, as from exports that overlap, but only with the same value.
Status Dump::count_keys() {
  if (Status status = keys_.rewind(); !status.is_ok()) return status;
  for (DumpedKey last;;) {
    Result<std::optional<DumpedKey>> read = keys_.next();
    if (!read) return read.status();
    std::optional<DumpedKey>& item = read.value();
    if (!item) return {};
    if (item->key != last.key) {
      ++summary_.keys;
    } else if (item->value != last.value || item->lease != last.lease) {
      return malformed("line " + std::to_string(item->line) + ": the key " + in_quotes(last.key) +
                       " has another value or lease in line " + std::to_string(last.line) +
                       "; remove one of them");
    }
    last = std::move(*item);
  }
}

Status Dump::rewind() {
  last_key_.clear();
  return keys_.rewind();
}

Result<std::optional<DumpedKey>> Dump::next() {
  for (;;) {
    Result<std::optional<DumpedKey>> read = keys_.next();
    if (!read) return read;
    const std::optional<DumpedKey>& item = read.value();
    if (!item || std::exchange(last_key_, item->key) != item->key) return read;
  }
}

}  // namespace schema
