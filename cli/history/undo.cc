// `holdfast undo`: writes the old values of a prefix back. This file has the flags and the
// dialogue; undo_keys.h does the work.
#include <poll.h>
#include <unistd.h>

#include <charconv>
#include <csignal>
#include <cstdio>
#include <functional>
#include <nlohmann/json.hpp>
#include <optional>

#include "base/clock.h"
#include "base/command/failure.h"
#include "base/duration.h"
#include "base/text.h"
#include "cli/command/ask_members.h"
#include "cli/command/bad_argument.h"
#include "cli/command/blocking_client.h"
#include "cli/command/escape.h"
#include "cli/command/flags.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/signals.h"
#include "cli/command/verb.h"
#include "cli/diagnose/cluster_status.h"
#include "cli/history/undo_deletes.h"
#include "cli/history/undo_file.h"
#include "cli/history/undo_past.h"
#include "cli/history/undo_report.h"

namespace client::ctl {
namespace {

/// A line from stdin. Nothing: stdin is at its end, or is no terminal and stays silent, as the pipe
/// that a job inherits does.
/// The loop runs meanwhile, for the watch.
std::optional<std::string> read_answer(BlockingClient& client) {
  const std::uint64_t until_ms =
      ::isatty(STDIN_FILENO) != 0 ? UINT64_MAX : base::boot_ms() + 15'000;
  std::string line;
  pollfd input{STDIN_FILENO, POLLIN, 0};
  while (line.size() < 4096 && !line.ends_with('\n') && !DeferredSignals::came()) {
    char byte = 0;
    if (::poll(&input, 1, 0) == 1) {
      if (::read(STDIN_FILENO, &byte, 1) != 1) break;
      line += byte;
    } else {
      if (base::boot_ms() >= until_ms) break;
      client.sleep_ms(20);
    }
  }
  if (line.empty()) return std::nullopt;
  return base::lower_case(base::trimmed(line));
}

constexpr char kUndoNotes[] = R"(holdfast undo --prefix app/ --to -10m --dry-run
Shows a plan, asks, and writes the old values back as new revisions. It is not atomic.
All changes between --to and --from are undone, also the good ones. --timeout bounds each call.

A plain number after --to is a revision. From 1,000,000,000 on it is a time since 1970,
unless the store has such a revision.

What happens to a key, and its name in --list and JSON:
- recreate: it was deleted. It comes back with a new create revision, and version 1.
- revert: it has another value, and gets its old one.
- newer_key: it did not exist at --to, and stays. With --delete-newer its name is delete.
- leased: it has a lease at either revision, and is left to the holder of that lease.
- newer_write: it was put or deleted after --from, and is left as it is.
- already_undone: it was changed after --from, and is as at --to again.
- unchanged: it is equal at both revisions.

If a key is put and deleted again right before the undo writes it, it is back for a moment.
It stays if the undo dies in that moment.

The old values are first saved in $TMPDIR, in a file of `export` that only you can read.
The plan names it, and a finished undo removes it. If something goes wrong:
- The leader fails: the undo goes on. After six times --timeout it exits with 4 or 5, and
  prints the command that resumes it.
- The revision of --to is compacted: it is refused, and the error names the oldest revision
  that can be read.
- A compaction overtakes the undo: it goes on from its file, and watches what others delete.
  If that watch has missed a compacted revision, the undo stops rather than recreate a key.
- The store is full: it waits while space returns, and gives up after six times --timeout
  without any. You may compact meanwhile.
- It fails or gets ctrl-C after its first write, or after a compaction: the file stays, with
  the remaining values. After SIGKILL it has all values. If --to is compacted, run the `import
  file` that it prints. That overwrites newer writes, and deletes no key.
- The file would take over half of the free space: it is refused. With --force it goes on
  without one. A compaction then stops it for good, so save a snapshot first.
- You may not read and write the whole prefix: it is refused before the first write. A dry run
  needs only the permission to read.
- There is no terminal: give --yes, or pipe in y. Any other answer, or none within 15 s,
  changes nothing, and the exit code is 1.

The exit code is 0 when the plan is done, also if keys were skipped. -w json prints one line
with `plan` before the question, and one with `result` at the end. Both count the keys by the
names above. plan.resume is the command that resumes. plan.file is the file, or plan.warning
says why there is none. After a failure, error.file and error.import are for the remaining keys.)";

class UndoVerb final : public Verb {
 public:
  explicit UndoVerb(CLI::App& app) : app_(app) {
    app.add_option("--prefix", prefix_, "undo the changes of keys that begin with this");
    app.add_flag("--all", means_all_, "in place of --prefix: undo the changes of all keys");
    CLI::Option* to = app.add_option(
        "--to", to_,
        "the state to go back to: a revision, -10m, 2026-11-30T05:00:00Z, or seconds "
        "since 1970");
    app.add_option("--to-rev", plan_.to.value, "in place of --to: a revision, and never a time")
        ->excludes(to);
    app.add_option("--from", from_,
                   "undo only changes up to this revision, and keep later writes (default: now)");
    app.add_flag("--delete-newer", plan_.delete_newer, "also delete keys that --to did not have");
    app.add_flag("--dry-run", dry_run_, "only show the plan");
    app.add_flag("--list", list_, "print each key that differs before the plan");
    app.add_flag("--force", is_forced_, "go on even if the old values cannot be saved in $TMPDIR");
    app.add_flag("-y,--yes", yes_, "do not ask");
    app.footer(kUndoNotes);
  }

  base::Status prepare(const Global& global) override {
    json_ = global.format == Format::kJson;
    hex_ = global.hex;
    global_words_ = global.words;
    if (prefix_.empty() != means_all_) {
      return bad(means_all_ ? "--all and --prefix exclude each other"
                            : "give a --prefix that is not empty, or --all for all keys");
    }
    if (!prefix_.empty()) {
      if (base::Status status = prepare_key(global, prefix_); !status.is_ok()) return status;
    }
    plan_.range = range_of_prefix(prefix_);
    if (base::Status status = parse_to(); !status.is_ok()) return status;
    if (app_.count("--from") == 0) return {};
    if (!plan_.to) return bad("with --from, --to must be a revision, too");
    if (from_ < plan_.to.value) return bad("--from must not be older than --to");
    time_ms_.reset();
    return {};
  }

  int run(const Global& global) override {
    auto opened = BlockingClient::open(global);
    if (!opened) return failed(opened.status());
    BlockingClient& client = *opened.value();
    const UndoCalls once{client.reader(Consistency::kLinearizable),
                         std::bind_front(&BlockingClient::write, &client),
                         std::bind_front(&BlockingClient::resolve, &client),
                         [&] { return measure_full_store(client, global.client); }};
    const UndoCalls calls = with_patience(once, kUndoTimeouts * global.client.timeout_ms);
    // A wrong endpoint is reported at once. But members that answer may still be busy with the
    // mistake, such as a large delete.
    base::Status status = fix_revisions(once.read);
    if (status.retryable() && client.cluster_version()) status = fix_revisions(calls.read);
    if (!status.is_ok()) return failed(status);
    if (!dry_run_) return carry_out(client, calls, global.client);
    status = make_plan(calls, nullptr);
    if (status.is_ok()) status = show_plan();
    return status.is_ok() ? kExitOk : failed(status);
  }

 private:
  int carry_out(BlockingClient& client, const UndoCalls& calls, const Options& options) {
    const DeferredSignals signals;
    (void)std::signal(SIGXFSZ, SIG_IGN);  // `ulimit -f` is a lack of room like any other
    UndoDeletes deletes(client.loop(), options, plan_.range, newest_);
    UndoFile file(plan_.to);
    base::Status status = make_plan(calls, &file);
    if (status.is_ok() && planned_.writes() > 0) status = check_may_write(calls, plan_.range);
    if (!status.is_ok()) return failed(status);
    UndoMemory memory{.source = &file, .deletes = &deletes};
    if (const base::Status saved = file.finish(); !saved.is_ok()) {
      memory = {};
      warning_ = saved.detail() +
                 ". A compaction during the undo would destroy them: set TMPDIR to a folder with "
                 "room, or save a snapshot first";
      if (!is_forced_) return failed(bad(warning_ + " and add --force"));
    }
    saved_in_ = file.path();
    // Without the plan nobody could resume.
    if (status = show_plan(); !status.is_ok()) return failed(status);
    if (planned_.writes() == 0) return json_ ? print_result(planned_) : kExitOk;
    resumable_ = true;
    if (!yes_) status = ask(client);
    if (status.is_ok()) status = write(calls, memory);
    if (status.is_ok()) return print_result(done_);
    if (memory.source != nullptr) leave_rest(client.reader(Consistency::kLinearizable), memory);
    return failed(status);
  }

  /// Keeps a file of the values that were not written. It lacks the keys that others have written
  /// meanwhile, if the cluster can tell them. Without room for it, the whole file stays.
  void leave_rest(const Reader& read, UndoMemory memory) {
    const base::Code code =
        try_to_read(read, {.range = plan_.range, .revision = plan_.to}).status().code();
    resumable_ = code != base::Code::kCompacted;
    if (!began_ && code == base::Code::kOk) return;  // the store still has them all
    for (const UndoStep step : {UndoStep::kPreview, UndoStep::kCompare}) {
      if (step == UndoStep::kPreview && resumable_ && code != base::Code::kOk) continue;
      UndoFile rest(plan_.to);
      memory.sink = &rest;
      const base::Status status = undo_keys(
          {read, nullptr, nullptr}, plan_, step, [](UndoFate, const std::string&) {}, memory);
      if (!status.is_ok() || !rest.finish().is_ok()) continue;
      rest_in_ = rest.keep();
      // One name for the whole run.
      if (std::rename(rest_in_.c_str(), saved_in_.c_str()) == 0) rest_in_ = memory.source->keep();
      return;
    }
    rest_in_ = memory.source->keep();
  }

  std::uint64_t measure_full_store(BlockingClient& client, const Options& options) {
    if (!json_ && !std::exchange(was_full_, true))
      note("undo: the store is full; waiting for space");
    std::uint64_t bytes = 0;
    for (const auto& [endpoint, status] : ask_members(client.loop(), options))
      bytes += status.is_ok() ? status->state_bytes : 0;
    return bytes;
  }

  /// A number may be a revision and a time. Only the cluster can tell which.
  base::Status parse_to() {
    if (app_.count("--to-rev") != 0)
      return plan_.to ? base::Status() : bad("--to-rev: revisions begin at 1");
    if (app_.count("--to") == 0)
      return bad("name the state to go back to: --to -10m, or --to-rev REVISION");
    constexpr std::uint64_t kFirstSeconds = 1'000'000'000;  // in the year 2001
    const std::string text(base::trimmed(to_));
    const char* end = text.data() + text.size();
    const auto parsed = std::from_chars(text.data(), end, plan_.to.value);
    if (parsed.ptr != end || parsed.ec != std::errc()) {
      plan_.to = {};
    } else if (plan_.to.value < kFirstSeconds) {
      return plan_.to ? base::Status() : bad("--to: revisions begin at 1");
    }
    const auto time = base::parse_moment_ms(text, base::wall_ms());
    if (time) time_ms_ = time.value();
    if (time || plan_.to) return {};
    if (base::parse_age_ms(text))
      return bad("--to: for the state of " + text + " ago, write -" + text);
    return bad("--to takes a revision or a time: " + time.status().detail());
  }

  base::Status fix_revisions(const Reader& read) {
    base::Status as_revision;
    if (plan_.to) {
      const auto newest = try_to_read(read, {.range = plan_.range, .revision = plan_.to});
      const base::Code code = newest.status().code();
      const bool no_revision =
          code == base::Code::kFutureRevision || code == base::Code::kCompacted;
      if (!no_revision || !time_ms_) {
        if (!newest) return newest.status();
        time_ms_.reset();
        newest_ = newest.value();
        plan_.from = from_ != 0 ? base::Revision(from_) : newest_;
        return {};
      }
      as_revision = newest.status();
    }
    // The last timestamp of that millisecond, as in `get`.
    const base::HybridTime time(*time_ms_, UINT16_MAX);
    const auto newest = try_to_read(read, {.range = plan_.range, .time = time});
    // The revisions of a restored store are times, too, but far in the future.
    if (newest.status().code() == base::Code::kFutureRevision && !as_revision.is_ok())
      return as_revision;
    if (!newest) return newest.status();
    plan_.from = newest_ = newest.value();
    const auto found = revision_of_time(read, plan_.range, time, plan_.from);
    if (found) plan_.to = found.value();
    return found.status();
  }

  base::Status make_plan(const UndoCalls& calls, UndoFile* file) {
    bool listed = true;
    const base::Status status =
        undo_keys(calls, plan_, from_ != 0 ? UndoStep::kPreview : UndoStep::kCompare,
                  [&](UndoFate fate, const std::string& key) {
                    planned_.add(fate, key);
                    if (list_ && listed && fate != UndoFate::kUnchanged)
                      listed = say(undo_line(fate, key, json_, hex_));
                  },
                  {.sink = file});
    return listed ? status : unwritable();
  }

  base::Status show_plan() const {
    if (!say(json_ ? json_of_plan() : words_of_plan())) return unwritable();
    if (!json_ && !warning_.empty()) note("undo: warning: " + warning_);
    return {};
  }

  base::Status ask(BlockingClient& client) const {
    if (!json_ || ::isatty(STDIN_FILENO) != 0)
      print(stderr, "Change " + keys(planned_.writes()) + "? [y/N] ", kExitOk);
    const std::optional<std::string> answer = read_answer(client);
    if (!json_ && (!answer || ::isatty(STDIN_FILENO) == 0)) print(stderr, "\n", kExitOk);
    if (DeferredSignals::came()) return undo_interrupted();
    if (!answer) return bad("no answer came on standard input; --yes does not ask");
    return answer == "y" || answer == "yes" ? base::Status() : bad("the answer was not yes");
  }

  /// Counts the changes that are done in `memory`.
  base::Status write(const UndoCalls& calls, UndoMemory& memory) {
    if (memory.source != nullptr) done_ = planned_.without_writes();
    began_ = true;
    const bool redraws = !json_ && ::isatty(STDERR_FILENO) != 0;
    std::uint64_t shown_ms = base::boot_ms();
    const auto show = [&] {
      shown_ms = base::boot_ms();
      // print() would escape the carriage return.
      (void)std::fprintf(stderr, redraws ? "\r%s" : "%s\n", progress(redraws).c_str());
    };
    base::Status status = undo_keys(
        calls, plan_, UndoStep::kWrite,
        [&](UndoFate fate, const std::string& key) {
          done_.add(fate, key);
          ++memory.skipped;
          if (!json_ && base::boot_ms() >= shown_ms + (redraws ? 100 : 1000)) show();
        },
        UndoMemory(memory));
    if (redraws) {
      show();
      print(stderr, "\n", kExitOk);
    }
    return status;
  }

  /// Requires: the plan has writes.
  std::string progress(bool with_bar) const {
    constexpr std::uint64_t kWidth = 30;
    const std::uint64_t filled = std::min(kWidth, kWidth * done_.writes() / planned_.writes());
    const std::string bar =
        "[" + std::string(filled, '#') + std::string(kWidth - filled, ' ') + "] ";
    return (with_bar ? bar : "") + "changed " + std::to_string(done_.writes()) + " of " +
           keys(planned_.writes());
  }

  static std::string keys(std::uint64_t count) {
    return std::to_string(count) + (count == 1 ? " key" : " keys");
  }
  /// Returns whether it was written. print() is not told of a success, which it would report.
  static bool say(const std::string& text) {
    print(stdout, text, kExitFailure);
    return std::ferror(stdout) == 0;
  }
  static base::Status unwritable() { return bad("the plan cannot be printed"); }

  std::string resume_command() const {
    return undo_command(prefix_, plan_.to, plan_.from) +
           (plan_.delete_newer ? " --delete-newer" : "") + (is_forced_ ? " --force" : "") +
           " --yes" + global_words_;
  }

  std::string words_of_plan() const {
    if (time_ms_ && plan_.to == plan_.from) {
      return "Nothing to undo: these keys are now as they were at " +
             base::format_moment(*time_ms_) +
             ".\nKeys that were created and deleted since then need a later --to. `holdfast "
             "history --prefix` shows the revisions.\n";
    }
    std::string text =
        "Plan: take " +
        (prefix_.empty() ? "ALL keys" : "the prefix " + escape_for_output(prefix_, hex_)) +
        " from revision " + std::to_string(plan_.from.value) + " back to revision " +
        std::to_string(plan_.to.value) +
        (time_ms_ ? ", which has the same keys there as at " + base::format_moment(*time_ms_)
                  : "") +
        ".\n\n";
    const std::string table = planned_.table(hex_);
    if (table.empty()) return text + "Nothing to undo: neither revision has such a key.\n";
    if (planned_.writes() == 0) return text + table + "\nNothing to undo.\n";
    return text + table +
           (saved_in_.empty() ? ""
                              : "\nUntil the undo ends, the old values are also in " + saved_in_) +
           "\nThe undo is not atomic: clients see the keys change in batches, as new revisions.\n"
           "A key that is written or deleted after revision " +
           std::to_string(plan_.from.value) +
           " is skipped.\nThis command runs the plan, or resumes it:\n\n  " + resume_command() +
           "\n\n";
  }

  std::string json_of_plan() const {
    nlohmann::ordered_json plan = {
        {"prefix", base64(prefix_)},          {"to", plan_.to.value}, {"from", plan_.from.value},
        {"delete_newer", plan_.delete_newer}, {"atomic", false},      {"keys", planned_.json()},
        {"resume", resume_command()}};
    if (!saved_in_.empty()) plan["file"] = saved_in_;
    if (!warning_.empty()) plan["warning"] = warning_;
    return json_line({{"plan", plan}});
  }

  int print_result(const UndoReport& report) const {
    if (json_) return print(stdout, json_line({{"result", {{"keys", report.json()}}}}), kExitOk);
    return print(stdout, "Done: changed " + keys(report.writes()) + ".\n\n" + report.table(hex_),
                 kExitOk);
  }

  /// The usual words for an error are about one call. These say what the whole run has done.
  int failed(const base::Status& status) const {
    const bool unknown = began_ && status.applied() == base::Applied::kUnknown;
    const bool compacted =
        status.code() == base::Code::kCompacted || ((began_ || !rest_in_.empty()) && !resumable_);
    const std::string import =
        "holdfast import file " + base::shell_word(rest_in_) + " --overwrite" + global_words_;
    const int exit_code = base::traits(status.code()).exit_code;
    if (json_) {
      Outcome outcome;
      outcome.status = status;
      auto json = nlohmann::ordered_json::parse(failure("undo", outcome, Format::kJson));
      json["error"]["applied"] = done_.writes() > 0 ? "in part" : unknown ? "unknown" : "no";
      json["error"]["keys"] = done_.json();
      if (resumable_ && !compacted) json["error"]["resume"] = resume_command();
      if (!rest_in_.empty()) json["error"].update({{"file", rest_in_}, {"import", import}});
      return print(stderr, json_line(json), exit_code);
    }
    note("undo: " + base::cause_of(status));
    std::string text = "This run has changed no key.\n";
    if (done_.writes() > 0 || unknown) {
      text = "The undo is incomplete. This run has changed " +
             std::string(unknown ? "at least " : "") + std::to_string(done_.writes()) + " of " +
             keys(planned_.writes()) + ".\n";
    }
    if (compacted && rest_in_.empty()) {
      text += "The old values are gone from the store. Choose a later --to, or use a snapshot.\n";
    } else if (resumable_ && !compacted) {
      text += "To go on:\n\n  " + resume_command() + "\n";
    } else if (status.code() == base::Code::kPermissionDenied) {
      text += "An undo needs the permission to read and write the whole prefix.\n";
    }
    if (!rest_in_.empty()) {
      text += std::string(compacted ? "Revision " : "\nIf revision ") +
              std::to_string(plan_.to.value) +
              (compacted ? " is compacted, but" : " is compacted by then,") +
              " this writes the remaining values from a file:\n\n  " + import +
              "\n\nThat also overwrites newer writes, and deletes no key. Either way, remove the "
              "file when you are done.\n";
    }
    return print(stderr, text, exit_code);
  }

  const CLI::App& app_;  // it is gone when run() is called
  std::string prefix_, to_, global_words_;
  std::uint64_t from_ = 0;                // 0: the newest revision
  std::optional<std::uint64_t> time_ms_;  // if --to is a time, or may be one
  bool means_all_ = false, is_forced_ = false, dry_run_ = false, list_ = false, yes_ = false,
       json_ = false;
  bool resumable_ = false;  // the plan is printed
  bool began_ = false;      // to write
  bool was_full_ = false;
  base::Revision newest_;           // before the plan was made
  std::string saved_in_, rest_in_;  // paths of the old values, and of those that a failure has left
  std::string warning_;             // why they are not saved
  UndoPlan plan_;
  bool hex_ = false;
  UndoReport planned_, done_;
};

}  // namespace

void add_undo(Verbs& to) {
  to.add<UndoVerb>("undo", "write the old values of a prefix back, after a mistake");
}

}  // namespace client::ctl
