// `holdfast del`: deletes a key or a range of keys.
#include <cstdio>
#include <utility>

#include "cli/command/bad_argument.h"
#include "cli/command/blocking_client.h"
#include "cli/command/flags.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/verb.h"
#include "cli/history/undo_report.h"
#include "cli/keys/precondition.h"

namespace client::ctl {
namespace {

/// The longest prefix of all keys of a range. An undo of it reverts nothing else, since its
/// revisions hold only this command's deletes.
std::string prefix_around(const kv::KeyRange& range) {
  std::string prefix = range.end == kv::kToTheEnd ? "" : range.begin;
  while (!prefix.empty() && !range.end.starts_with(prefix) &&
         range_of_prefix(prefix).end != range.end)
    prefix.pop_back();
  return prefix;
}

class DelVerb final : public Verb {
 public:
  explicit DelVerb(CLI::App& app) : keys_(app, /*required=*/false) {
    app.add_flag("--prev-kv", previous_, "also print what was there before");
    app.add_flag("--in-parts", in_parts_,
                 "delete a long range in several steps; other clients may see a half of it");
    app.add_flag("--range", means_range_, "all keys from KEY up to END, without END");
    app.add_flag("--all", means_all_, "every key of the store, in place of a KEY");
    add_fences(app, fences_);
    app.add_option_function<std::uint64_t>(
        "--if-rev", [this](std::uint64_t revision) { if_revision_ = revision; },
        "only if the key was last changed at this revision, as `ls -l` shows it");
    app.footer("holdfast del --prefix cache/\nholdfast del app/config --if-rev 42");
  }

  base::Status prepare(const Global& global) override {
    if (in_parts_ && previous_) return bad("--in-parts and --prev-kv exclude each other");
    if (base::Status status = keys_.prepare(global, /*may_be_empty=*/true); !status.is_ok())
      return status;
    auto range = range_to_delete(keys_.words(), means_range_, means_all_);
    if (!range.is_ok()) return range.status();
    range_ = std::move(range).value();
    if (if_revision_ && (is_range() || in_parts_)) return bad("--if-rev takes a single key");
    return {};
  }

  int run(const Global& global) override {
    const int exit_code = delete_keys(global);
    if (!is_range() || spans_.empty()) return exit_code;
    const std::string prefix = keys_.words().prefix ? keys_.words().key : prefix_around(range_);
    std::string commands;
    for (const auto& [to, from] : spans_)
      commands += (commands.empty() ? "" : " && ") + undo_command(prefix, to, from) + global.words;
    hint("del: to get the keys back, except those with a lease: " + commands, global.format);
    return exit_code;
  }

 private:
  bool is_range() const { return !range_.end.empty(); }

  int delete_keys(const Global& global) {
    auto client = BlockingClient::open(global);
    if (!client.is_ok()) return fail("del", client.status(), global.format);
    const Outcome outcome =
        in_parts_ ? remove_in_parts(*client.value()) : remove(*client.value(), range_);
    if (!outcome.status.is_ok()) return failed(outcome, global.format);
    if (!outcome.result.succeeded) return report_unmet("del", outcome, global.format);
    const auto* deleted = only<kv::DeleteResult>(outcome);
    if (deleted == nullptr) {
      return fail("del", {base::Code::kProtocol, "the answer has another form than the request"},
                  global.format);
    }
    const bool missing = !is_range() && deleted->deleted == 0;
    if (missing && range_.begin.ends_with('/'))
      hint("del: no such key; for the keys that begin with it, add --prefix", global.format);
    const std::string text =
        global.format == Format::kJson
            ? json_of_del(outcome)
            : std::to_string(deleted->deleted) + "\n" + simple_pairs(deleted->previous, global.hex);
    return print(stdout, text, missing ? kExitNotFound : kExitOk);
  }

  Outcome remove(BlockingClient& client, kv::KeyRange range) {
    kv::Transaction transaction;
    require_revision(transaction, range.begin, if_revision_);
    transaction.then.push_back(kv::DeleteOperation{std::move(range), previous_});
    transaction.fences = fences_;
    Outcome outcome =
        previous_ ? client.run_whole(std::move(transaction)) : client.write(std::move(transaction));
    if (const auto* result = only<kv::DeleteResult>(outcome);
        result != nullptr && result->deleted > 0) {
      const base::Revision before(outcome.result.revision.value - 1);
      if (spans_.empty() || spans_.back().second != before) spans_.emplace_back(before, before);
      spans_.back().second = outcome.result.revision;
    }
    return outcome;
  }

  /// Deletes the keys in transactions that are short. Returns the last outcome, with the number
  /// of all keys that were deleted.
  Outcome remove_in_parts(BlockingClient& client) {
    // Half of what every cluster version allows, because others may add keys between the read and
    // the deletion.
    constexpr std::uint64_t kAtOnce = kv::Limits{}.v2_deleted_keys / 2;
    kv::KeyRange left = range_;
    for (;;) {
      kv::Transaction read;
      read.then.push_back(kv::RangeOperation{
          .range = left, .limit = kAtOnce, .keys_only = true, .uncounted = true});
      Outcome outcome = client.read(std::move(read), Consistency::kLinearizable);
      const auto* page = only<kv::RangeResult>(outcome);
      const bool more = page != nullptr && page->more && page->items.size() > 1;
      // The last key of the page is the first one of the next part.
      const std::string last = more ? page->items.back().key : left.end;
      if (outcome.status.is_ok()) outcome = remove(client, {left.begin, last});
      const auto* result = only<kv::DeleteResult>(outcome);
      if (!outcome.status.is_ok() || result == nullptr) {
        if (!outcome.status.is_ok()) {
          outcome.status = {outcome.status.code(), outcome.status.detail() + "; " +
                                                       std::to_string(deleted_) +
                                                       " keys were deleted before this"};
        }
        return outcome;
      }
      deleted_ += result->deleted;
      left.begin = last;
      if (more) continue;
      outcome.result.results.front() = kv::DeleteResult{deleted_, {}};
      return outcome;
    }
  }

  int failed(const Outcome& outcome, Format format) const {
    const base::Status& status = outcome.status;
    if (format == Format::kJson && deleted_ > 0 && status.applied() == base::Applied::kNo)
      return fail_with(base::traits(status.code()).exit_code, "del", status, format, "in part");
    const int exit_code = fail("del", outcome, format);
    const bool too_many = outcome.status.code() == base::Code::kTooLarge && is_range();
    if (!too_many || format == Format::kJson) return exit_code;
    return print(stderr, "With --in-parts they are deleted in several steps.\n", exit_code);
  }

  KeyFlags keys_;
  kv::KeyRange range_;
  std::optional<std::uint64_t> if_revision_;
  bool previous_ = false, in_parts_ = false, means_range_ = false, means_all_ = false;
  std::vector<kv::Fence> fences_;
  /// The revisions before and after each run of deletes between which nobody else wrote.
  std::vector<std::pair<base::Revision, base::Revision>> spans_;
  std::uint64_t deleted_ = 0;  // by the parts so far
};

}  // namespace

void add_del(Verbs& to) {
  to.add<DelVerb>("del", "delete a key or a range; prints how many there were");
}

}  // namespace client::ctl
