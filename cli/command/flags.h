// Options that several commands have. Each is converted while the command line is parsed. What
// cannot be understood is then a usage error that names the option.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "cli/command/global.h"
#include "cli/command/key_words.h"
#include "client/outcome.h"
#include "kv/types.h"

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace client::ctl {

/// A duration of at most 24 h.
CLI::Option* add_duration(CLI::App& app, const std::string& name, std::uint32_t& ms,
                          const std::string& text);
/// A duration of up to a hundred years, which may be 0.
CLI::Option* add_age(CLI::App& app, const std::string& name, std::uint64_t& ms,
                     const std::string& text);
/// The same, but only 0 may lack its unit.
CLI::Option* add_age_with_unit(CLI::App& app, const std::string& name, std::uint64_t& ms,
                               const std::string& text);
/// A number of bytes, such as 256 or 4KiB, of at most `most`.
CLI::Option* add_size(CLI::App& app, const std::string& name, std::size_t& bytes, std::size_t most,
                      const std::string& text);
/// The id of a lease: up to 16 hex digits.
CLI::Option* add_lease_id(CLI::App& app, const std::string& name, base::LeaseId& lease,
                          const std::string& text);
/// --consistency: l or s.
void add_consistency(CLI::App& app, Consistency& consistency, const std::string& text);
/// --fence NAME:TOKEN, which may be given several times.
void add_fences(CLI::App& app, std::vector<kv::Fence>& fences);

/// The options KEY, END, --prefix and --from-key, which stand for one key or for a range of keys.
class KeyFlags {
 public:
  /// `required`: whether the command line must have a KEY.
  explicit KeyFlags(CLI::App& app, bool required = true);
  /// Replaces the escapes of --hex. Errors: kInvalidArgument, also if the options stand for no
  /// range. With `may_be_empty`, the caller judges an empty key.
  base::Status prepare(const Global& global, bool may_be_empty = false);
  bool is_range() const { return words_.is_range(); }
  kv::KeyRange range() const { return words_.range(); }
  const KeyWords& words() const { return words_; }

 private:
  KeyWords words_;
};

/// Prepares the KEY of a command that takes only one key: replaces the escapes of --hex. Errors:
/// kInvalidArgument, also if the key is empty.
base::Status prepare_key(const Global& global, std::string& key);

}  // namespace client::ctl
