// Turns results into texts, for people and for programs. Pure.
//
// The names in JSON are those of etcdctl. Keys and values are in base64. Ids are 16 hex digits,
// since they use all 64 bits. Counters are numbers, since they stay below 2^53.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "cli/command/global.h"
#include "client/outcome.h"
#include "client/watch.h"

namespace client::ctl {

/// The result of a transaction with one operation. Null if the answer has another form than the
/// request.
template <class T>
const T* only(const Outcome& outcome) {
  if (outcome.result.results.size() != 1) return nullptr;
  return std::get_if<T>(&outcome.result.results.front());
}

/// One line of JSON. Bytes that are not valid UTF-8 are replaced, since JSON cannot hold them.
std::string json_line(const nlohmann::ordered_json& json);

std::string json_of_get(const Outcome& outcome);
std::string json_of_put(const Outcome& outcome, base::LeaseId granted = {});
std::string json_of_del(const Outcome& outcome);
std::string json_of_txn(const Outcome& outcome);

/// A line for each key and a line for each value.
std::string simple_pairs(const std::vector<kv::KeyValue>& items, bool hex);
/// What is printed of each key. kPairs is the output of etcdctl.
enum class Shown : std::uint8_t { kValues, kPairs, kKeys, kCount };
std::string simple_get(const kv::RangeResult& range, Shown shown, bool hex);
/// SUCCESS or FAILURE, and then each result after an empty line.
/// `operations`: those that were carried out, so that gets with --keys-only print no empty values.
std::string simple_txn(const Outcome& outcome, const std::vector<kv::Operation>& operations,
                       bool hex);

std::string json_of_resolve(const char* became, const Outcome& outcome);
std::string json_of_history(const Outcome& outcome);
/// One batch of changes as one line of JSON. simple_watch() prints one change, line by line as
/// etcdctl's `watch` does.
std::string json_of_watch(const WatchBatch& batch);
std::string simple_watch(const WatchEvent& event, bool hex);
/// "call", "revoked" or "expired". Empty: the cause is not known.
std::string cause_name(kv::Cause cause);
/// Why a key was deleted, for people: "lease 694d7a1c03e5b28f expired". Empty: it is not known.
std::string describe_cause(const kv::Event& event);
/// One line for each version, newest first: revision, time, put or delete, and the value with
/// escapes, or the cause of a delete.
std::string simple_history(const kv::HistoryResult& history, bool with_keys = false,
                           bool hex = false);
/// For people: "the last 1000 revisions, of these what is younger than 3600 s".
std::string describe(const kv::Retention& retention);

/// A table whose columns are as wide as their widest cell. Cells are made base::printable().
/// Requires: all rows have the same number of cells.
std::string table(std::vector<std::vector<std::string>> rows);

}  // namespace client::ctl
