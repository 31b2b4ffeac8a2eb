// `holdfast get`: prints the value of a key, or a range of keys and values.
#include <optional>
#include <utility>

#include "base/clock.h"
#include "base/duration.h"
#include "cli/command/bad_argument.h"
#include "cli/command/blocking_client.h"
#include "cli/command/flags.h"
#include "cli/command/hlc_text.h"
#include "cli/command/listing.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/verb.h"

namespace client::ctl {
namespace {

class GetVerb final : public Verb {
 public:
  explicit GetVerb(CLI::App& app) : keys_(app) {
    app.add_option("--limit", limit_, "print no more keys than this");
    app.add_flag("--keys-only", keys_only_, "print only the keys");
    app.add_flag("--print-value-only", values_only_, "print only the values, also of a range");
    app.add_flag("--raw", is_raw_, "print the value of one key as it was put, without a line end");
    app.add_flag("--count-only", count_only_, "only how many keys there are");
    app.add_option("--rev", revision_, "show the state as it was after this revision");
    app.add_option_function<std::string>(
        "--at-time", [this](const std::string& typed) { at_time_ = typed; },
        "show the state as it was then: 2026-11-30T05:00:00Z, -5m, seconds since 1970, or the "
        "`hlc` of a key");
    add_consistency(app, consistency_,
                    "l: linearizable (default); s: what the asked member has, perhaps stale");
    add_duration(
        app, "--max-staleness", max_staleness_ms_,
        "with --consistency s: if the member's state is older, such as 1s, ask the leader");
    app.footer(
        "holdfast get app/config --raw > config.toml\nholdfast get --prefix app/ --at-time -5m");
  }

  base::Status prepare(const Global& global) override {
    if (is_raw_ && (keys_.is_range() || keys_only_ || count_only_ || global.json_is_typed))
      return bad(
          "--raw prints one value: it excludes ranges, --keys-only, --count-only and -w json");
    if (values_only_ && (keys_only_ || count_only_))
      return bad("--print-value-only excludes --keys-only and --count-only");
    if (max_staleness_ms_ != 0 && consistency_ != Consistency::kSerializable)
      return bad("--max-staleness goes with --consistency s");
    if (at_time_) {
      if (revision_ != 0) return bad("--rev and --at-time exclude each other");
      const auto at = base::parse_moment_ms(*at_time_, base::wall_ms());
      const auto exact = parse_hlc(*at_time_);
      if (!exact && !at.is_ok()) return bad("--at-time: " + at.status().detail());
      // The last timestamp of that millisecond, so that everything written in it is seen.
      time_ = exact ? *exact : base::HybridTime(at.value(), UINT16_MAX);
    }
    return keys_.prepare(global);
  }

  int run(const Global& global) override {
    auto client = BlockingClient::open(global);
    if (!client.is_ok()) return fail("get", client.status(), global.format);
    const Outcome outcome = read_range(
        client.value()->reader(consistency_, max_staleness_ms_),
        {keys_.range(), limit_, keys_only_, count_only_, base::Revision(revision_), time_});
    if (!outcome.status.is_ok()) return fail("get", outcome, global.format);
    warn_of_old_state("get", outcome.header);
    const auto& range = std::get<kv::RangeResult>(outcome.result.results.front());
    const bool missing = !keys_.is_range() && !count_only_ && range.items.empty();
    const int exit_code = missing ? kExitNotFound : kExitOk;
    if (missing && global.format != Format::kJson && keys_.range().begin.ends_with('/')) {
      note("get: no such key; for the keys that begin with it, add --prefix");
    } else if (missing) {
      hint("get: no such key: " + keys_.range().begin, global.format);
    }
    if (is_raw_) return print(stdout, missing ? "" : range.items.front().value, exit_code);
    if (global.format == Format::kJson) return print(stdout, json_of_get(outcome), exit_code);
    const bool pairs = keys_.is_range() && !values_only_;
    const Shown shown = count_only_  ? Shown::kCount
                        : keys_only_ ? Shown::kKeys
                        : pairs      ? Shown::kPairs
                                     : Shown::kValues;
    return print(stdout, simple_get(range, shown, global.hex), exit_code);
  }

 private:
  KeyFlags keys_;
  bool keys_only_ = false, values_only_ = false, count_only_ = false, is_raw_ = false;
  std::uint64_t limit_ = 0;
  std::uint64_t revision_ = 0;  // 0: now
  std::optional<std::string> at_time_;
  base::HybridTime time_;  // what at_time_ stands for
  Consistency consistency_ = Consistency::kLinearizable;
  std::uint32_t max_staleness_ms_ = 0;  // 0: no bound
};

}  // namespace

void add_get(Verbs& to) {
  to.add<GetVerb>("get", "print the value of a key, or a range of keys and values");
}

}  // namespace client::ctl
