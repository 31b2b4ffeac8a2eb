#include "cli/command/print.h"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "base/duration.h"
#include "base/text.h"
#include "cli/command/escape.h"
#include "cli/command/hlc_text.h"

namespace client::ctl {
namespace {

using nlohmann::ordered_json;

ordered_json header_json(const Header& header) {
  return {{"cluster_id", base::to_hex(header.cluster.value)},
          {"member_id", base::to_hex(header.member.value)},
          {"generation", header.generation},
          {"revision", header.revision.value},
          {"raft_term", header.term.value},
          {"raft_applied_index", header.applied.value}};
}

/// The member may have applied later writes before it answered.
ordered_json header_of_write(const Outcome& outcome) {
  Header header = outcome.header;
  if (outcome.status.is_ok()) header.revision = outcome.result.revision;
  return header_json(header);
}

ordered_json key_value_json(const kv::KeyValue& item) {
  return {{"key", base64(item.key)},
          {"create_revision", item.create_revision.value},
          {"mod_revision", item.modify_revision.value},
          {"version", item.version},
          {"value", base64(item.value)},
          {"lease", base::to_hex(item.lease.value)},
          {"time_ms", item.time.milliseconds()},
          {"hlc", format_hlc(item.time)}};
}

ordered_json range_json(const kv::RangeResult& range) {
  ordered_json kvs = ordered_json::array();
  for (const auto& item : range.items) kvs.push_back(key_value_json(item));
  return {{"kvs", kvs}, {"count", range.count}, {"more", range.more}};
}

ordered_json event_json(const kv::Event& event) {
  ordered_json json = {{"type", event.deleted ? "DELETE" : "PUT"},
                       {"kv", key_value_json(event.item)}};
  if (event.cause != kv::Cause::kUnknown) json["cause"] = cause_name(event.cause);
  if (event.ended_lease) json["lease"] = base::to_hex(event.ended_lease.value);
  return json;
}

ordered_json history_json(const kv::HistoryResult& history) {
  ordered_json events = ordered_json::array();
  for (const kv::Event& event : history.events) events.push_back(event_json(event));
  return {{"events", events}, {"more", history.more}};
}

ordered_json transaction_json(const kv::TransactionResult& result);

struct ResultJson {
  ordered_json operator()(const kv::RangeResult& range) const {
    return {{"response_range", range_json(range)}};
  }
  ordered_json operator()(const kv::PutResult& put) const {
    ordered_json body = ordered_json::object();
    if (put.previous.has_value()) body["prev_kv"] = key_value_json(*put.previous);
    return {{"response_put", body}};
  }
  ordered_json operator()(const kv::DeleteResult& del) const {
    ordered_json body = {{"deleted", del.deleted}};
    for (const kv::KeyValue& item : del.previous) body["prev_kvs"].push_back(key_value_json(item));
    return {{"response_delete_range", body}};
  }
  ordered_json operator()(const kv::HistoryResult& history) const {
    return {{"response_history", history_json(history)}};
  }
  ordered_json operator()(const kv::CompactResult&) const {
    return {{"response_compact", ordered_json::object()}};
  }
  ordered_json operator()(const kv::RetainResult& retain) const {
    return {{"response_retain",
             {{"previous_keep_revisions", retain.previous.revisions},
              {"previous_keep_age_ms", retain.previous.age_ms}}}};
  }
  ordered_json operator()(const kv::GrantResult& grant) const {
    return {{"response_grant", {{"id", base::to_hex(grant.lease.value)}}}};
  }
  ordered_json operator()(const kv::RevokeResult& revoke) const {
    return {{"response_revoke", {{"deleted", revoke.deleted}}}};
  }
  ordered_json operator()(const kv::LeasesResult& leases) const {
    ordered_json ids = ordered_json::array();
    for (const kv::Lease& lease : leases.leases) ids.push_back(base::to_hex(lease.id.value));
    return {{"response_leases", {{"ids", ids}, {"more", leases.more}}}};
  }
  ordered_json operator()(const kv::TransactionResult& result) const {
    return {{"response_txn", transaction_json(result)}};
  }
  // `holdfast txn` knows neither operation.
  ordered_json operator()(const kv::RightsResult&) const { return ordered_json::object(); }
  ordered_json operator()(const kv::UsersResult&) const { return ordered_json::object(); }
};

ordered_json transaction_json(const kv::TransactionResult& result) {
  ordered_json responses = ordered_json::array();
  for (const kv::OperationResult& each : result.results)
    responses.push_back(std::visit(ResultJson{}, each));
  return {{"succeeded", result.succeeded},
          {"revision", result.revision.value},
          {"responses", responses}};
}

template <class T>
T only_result(const Outcome& outcome) {
  const T* result = only<T>(outcome);
  return result == nullptr ? T{} : *result;
}

std::string line(const std::string& bytes, bool hex) {
  return (hex ? escape(bytes) : bytes) + "\n";
}

std::string key_line(const std::string& key, bool hex) {
  return key_for_output(key, hex) + "\n";
}

}  // namespace

std::string json_line(const ordered_json& json) {
  return base::printable_json(json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)) +
         "\n";
}

std::string json_of_get(const Outcome& outcome) {
  ordered_json json = {{"header", header_json(outcome.header)}};
  json.update(range_json(only_result<kv::RangeResult>(outcome)));
  return json_line(json);
}

std::string json_of_put(const Outcome& outcome, base::LeaseId granted) {
  ordered_json json = {{"header", header_of_write(outcome)},
                       {"revision", outcome.result.revision.value}};
  if (outcome.repeated) json["repeated"] = true;
  if (granted) json["lease"] = base::to_hex(granted.value);
  const auto put = only_result<kv::PutResult>(outcome);
  if (put.previous) json["prev_kv"] = key_value_json(*put.previous);
  return json_line(json);
}

std::string json_of_del(const Outcome& outcome) {
  const auto del = only_result<kv::DeleteResult>(outcome);
  ordered_json json = {{"header", header_of_write(outcome)},
                       {"deleted", del.deleted},
                       {"revision", outcome.result.revision.value}};
  for (const kv::KeyValue& item : del.previous) json["prev_kvs"].push_back(key_value_json(item));
  return json_line(json);
}

std::string json_of_txn(const Outcome& outcome) {
  ordered_json json = {{"header", header_of_write(outcome)}};
  json.update(transaction_json(outcome.result));
  return json_line(json);
}

std::string simple_get(const kv::RangeResult& range, Shown shown, bool hex) {
  if (shown == Shown::kCount) return std::to_string(range.count) + "\n";
  std::string text;
  for (const auto& item : range.items) {
    if (shown != Shown::kValues) text += key_line(item.key, hex);
    if (shown != Shown::kKeys) text += line(item.value, hex);
  }
  return text;
}

std::string simple_pairs(const std::vector<kv::KeyValue>& items, bool hex) {
  std::string text;
  for (const kv::KeyValue& item : items) text += key_line(item.key, hex) + line(item.value, hex);
  return text;
}

std::string simple_txn(const Outcome& outcome, const std::vector<kv::Operation>& operations,
                       bool hex) {
  std::string text = outcome.result.succeeded ? "SUCCESS\n" : "FAILURE\n";
  const auto& results = outcome.result.results;
  for (std::size_t i = 0; i < results.size(); ++i) {
    const auto& result = results[i];
    const auto* get =
        i < operations.size() ? std::get_if<kv::RangeOperation>(&operations[i]) : nullptr;
    const bool keys_only = get != nullptr && get->keys_only;
    text += "\n";
    if (const auto* range = std::get_if<kv::RangeResult>(&result)) {
      if (range->items.empty() && range->count > 0) text += std::to_string(range->count) + "\n";
      for (const auto& item : range->items)
        text += key_line(item.key, hex) + (keys_only ? "" : line(item.value, hex));
    } else if (const auto* del = std::get_if<kv::DeleteResult>(&result)) {
      text += std::to_string(del->deleted) + "\n" + simple_pairs(del->previous, hex);
    } else {
      text += "OK\n";
      const auto* put = std::get_if<kv::PutResult>(&result);
      if (put != nullptr && put->previous) text += simple_pairs({*put->previous}, hex);
    }
  }
  return text;
}

std::string json_of_resolve(const char* became, const Outcome& outcome) {
  ordered_json json = {{"header", header_of_write(outcome)}, {"outcome", became}};
  if (outcome.status.is_ok()) {
    json["revision"] = outcome.result.revision.value;
    json["succeeded"] = outcome.result.succeeded;
  }
  return json_line(json);
}

std::string json_of_history(const Outcome& outcome) {
  ordered_json json = {{"header", header_json(outcome.header)}};
  json.update(history_json(only_result<kv::HistoryResult>(outcome)));
  return json_line(json);
}

std::string json_of_watch(const WatchBatch& batch) {
  std::string text = json_line({{"header", header_json(batch.header)},
                                {"previous_revision", batch.previous.value},
                                {"revision", batch.revision.value},
                                {"events", ordered_json::array()}});
  // One event at a time: as a tree, those of a large delete would take gigabytes.
  constexpr std::string_view kEnd = "]}\n";
  text.resize(text.size() - kEnd.size());
  for (const WatchEvent& each : batch.events) {
    ordered_json event = event_json(each.event);
    if (each.previous) event["prev_kv"] = key_value_json(*each.previous);
    text += (text.back() == '[' ? "" : ",") + event.dump();
  }
  text += kEnd;
  return text;
}

std::string simple_watch(const WatchEvent& event, bool hex) {
  const kv::KeyValue& item = event.event.item;
  std::string text = event.event.deleted ? "DELETE\n" : "PUT\n";
  if (event.previous) text += key_line(event.previous->key, hex) + line(event.previous->value, hex);
  text += key_line(item.key, hex);
  if (!event.event.deleted) text += line(item.value, hex);
  return text;
}

std::string cause_name(kv::Cause cause) {
  constexpr const char* kNames[] = {"", "call", "revoked", "expired"};
  static_assert(std::size(kNames) == static_cast<std::size_t>(kv::kLastCause) + 1);
  return kNames[static_cast<std::size_t>(cause)];
}

std::string describe_cause(const kv::Event& event) {
  if (!event.ended_lease) return event.cause == kv::Cause::kCall ? "by a call" : "";
  return "lease " + base::to_hex(event.ended_lease.value) + " " + cause_name(event.cause);
}

std::string simple_history(const kv::HistoryResult& history, bool with_keys, bool hex) {
  std::vector<std::vector<std::string>> rows;
  for (const kv::Event& event : history.events) {
    rows.push_back({std::to_string(event.item.modify_revision.value),
                    base::format_moment(event.item.time.milliseconds()),
                    event.deleted ? "delete" : "put", escape_for_output(event.item.value, hex)});
    if (const std::string cause = describe_cause(event); !cause.empty())
      rows.back().back() = "(" + cause + ")";
    if (with_keys)
      rows.back().insert(rows.back().end() - 1, escape_for_output(event.item.key, hex));
  }
  return rows.empty() ? "" : table(rows);
}

std::string describe(const kv::Retention& retention) {
  if (retention.revisions == 0 && retention.age_ms == 0) return "every version";
  std::string text;
  if (retention.revisions != 0)
    text = "the last " + std::to_string(retention.revisions) + " revisions";
  if (retention.age_ms == 0) return text;
  if (!text.empty()) text += ", of these ";
  return text + "what is younger than " + std::to_string(retention.age_ms / 1000) + " s";
}

std::string table(std::vector<std::vector<std::string>> rows) {
  const auto width = [](const std::string& cell) {
    return static_cast<std::size_t>(std::ranges::count_if(
        cell, [](char byte) { return (static_cast<unsigned char>(byte) & 0xc0) != 0x80; }));
  };
  std::vector<std::size_t> widths(rows.front().size(), 0);
  for (auto& row : rows) {
    for (std::size_t i = 0; i < row.size(); ++i) {
      row[i] = base::printable(row[i]);
      widths[i] = std::max(widths[i], width(row[i]));
    }
  }
  std::string text;
  for (const auto& row : rows) {
    for (std::size_t i = 0; i < row.size(); ++i) {
      text += row[i];
      if (i + 1 < row.size()) text.append(widths[i] - width(row[i]) + 2, ' ');
    }
    text += '\n';
  }
  return text;
}

}  // namespace client::ctl
