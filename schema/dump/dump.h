// Reads the keys of a file, for `holdfast import file`: the output of `holdfast export`, of
// `etcdctl get -w json` or of `consul kv export`. docs/client.md has the formats. Blocks. One
// thread.
#pragma once

#include <cstdint>
#include <cstdio>
#include <map>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/status.h"
#include "schema/dump/sorted_keys.h"

namespace schema {

/// What a file has said, beside its keys and values.
struct DumpSummary {
  std::uint64_t keys = 0;      // different ones, with the prefix
  std::uint64_t revision = 0;  // the highest of the stores that they are from; 0: unknown
  std::map<base::LeaseId, std::uint64_t> ttl_ms{};  // 0: that lease had ended
  std::uint64_t line_without_ttl = 0;               // the first with a lease but no TTL; 0: none
  std::uint64_t keys_with_flags = 0;                // of Consul, which Holdfast cannot keep
  bool is_export = false;                           // it has the first line of `holdfast export`
  bool may_be_keys_only = false;                    // a listing of etcd has no value at all
  bool may_be_encoded = false;  // all keys and values were given as text, and look like base64
};

class Dump {
 public:
  /// Reads and checks the whole file, and keeps the keys with the prefix. `notes` gets the
  /// progress, unless it is null. Errors: kInvalidArgument or kTooLarge, with the line.
  base::Status load(std::FILE* file, const std::string& prefix, std::FILE* notes);

  // The others require that load() has succeeded. Errors: those of SortedKeys.
  const DumpSummary& summary() const { return summary_; }
  base::Status rewind();
  /// Each key once, in order. Nothing after the last.
  base::Result<std::optional<DumpedKey>> next();

 private:
  base::Status count_keys();

  SortedKeys keys_;
  DumpSummary summary_;
  std::string last_key_;  // that next() has returned
};

}  // namespace schema
