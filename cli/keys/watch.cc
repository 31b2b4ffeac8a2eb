// `holdfast watch`: prints the changes of keys as they happen, or runs a program for each.
#include <kj/io.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <functional>
#include <memory>
#include <span>
#include <utility>

#include "base/cause.h"
#include "base/clock.h"
#include "base/excerpt.h"
#include "base/text.h"
#include "cli/command/bad_argument.h"
#include "cli/command/blocking_client.h"
#include "cli/command/child.h"
#include "cli/command/flags.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/signals.h"
#include "cli/command/verb.h"
#include "client/watch.h"
#include "net/loop.h"

namespace client::ctl {
namespace {

constexpr std::uint64_t kTroubleEveryMs = 2000;      // between two lines about members that fail
constexpr std::size_t kLongestVariable = 128 << 10;  // Linux takes no longer one, with its name

class WatchVerb final : public Verb {
 public:
  explicit WatchVerb(CLI::App& app) : keys_(app) {
    app.add_option("--rev", revision_, "from this revision on (default: from now on)");
    app.add_flag("--initial", initial_, "begin with a PUT for each key that exists now");
    app.add_flag("--prev-kv", previous_, "also print what was there before");
    app.add_flag("--progress-notify", progress_,
                 "also print up to which revision nothing has changed");
    app.add_option("--filter", filter_, "the kind of change to leave out: put or delete")
        ->check(CLI::IsMember({"put", "delete"}));
    app.add_flag("--no-value-variable", without_variable_,
                 "CMD gets no HOLDFAST_WATCH_VALUE; otherwise the watch fails at a value that has "
                 "128 KiB or a zero byte");
    app.footer(
        "Goes on across changes of leader and restarts, and misses nothing; ends by ctrl-C.\n"
        "It fails if the next changes are compacted. Only --initial of one key goes on then.\n"
        "holdfast watch KEY -- CMD ARG… runs CMD for each change, which it finds in\n"
        "HOLDFAST_WATCH_REVISION, HOLDFAST_WATCH_EVENT, HOLDFAST_WATCH_KEY and "
        "HOLDFAST_WATCH_VALUE.\n"
        "HOLDFAST_WATCH_REMAINING says how many more changes the same revision has, or how many\n"
        "more keys --initial has. The file that HOLDFAST_WATCH_VALUE_FILE names has the value, "
        "too.\n"
        "For a delete, HOLDFAST_WATCH_CAUSE is call, revoked or expired, and HOLDFAST_WATCH_LEASE "
        "is\n"
        "the lease that has ended. This keeps a config file current:\n"
        "holdfast watch app/config --initial --filter delete --no-value-variable -- \\\n"
        "  sh -c 'cat \"$HOLDFAST_WATCH_VALUE_FILE\" > new.toml && mv new.toml config.toml'");
  }

  base::Status prepare(const Global& global) override {
    if (initial_ && (revision_ != 0 || filter_ == "put"))
      return bad("--initial excludes --rev and --filter put");
    if (without_variable_ && program_.empty())
      return bad("--no-value-variable is for a program; put one after --");
    return keys_.prepare(global);
  }
  bool waits_for_members() const override { return true; }
  std::vector<std::string>* program() override { return &program_; }

  /// Goes on until ctrl-C, or until the watch cannot go on.
  int run(const Global& global) override {
    if (const kv::KeyRange range = keys_.range();
        range.end > std::string(1, '\0') && range.end <= range.begin)
      note("watch: the range is empty, since its END \"" + range.end +
           "\" is not after its KEY; if that is a program to run, put -- before it");
    if (without_variable_) ::unsetenv("HOLDFAST_WATCH_VALUE");  // that of an outer watch
    net::Loop loop;
    const Signals signals(loop);
    const auto end = [&](int code) {
      exit_code_ = code;
      loop.stop();
    };
    if (program_.empty()) when_reader_is_gone(loop, [&] { end(kExitFailure); });
    for (Global reading = global; goes_on(signals);) {
      auto initial = initial_ ? read_initial(loop, signals, reading) : WatchBatch();
      if (!goes_on(signals)) break;
      if (!initial.is_ok()) return fail("watch", initial.status(), global.format);
      const Header& header = initial->header;  // the next read must not be of another history
      reading.client.seen = {header.generation, header.applied, header.hash, {}};
      follow(loop, global, std::move(initial).value(), end);
    }
    return exit_code_ != kExitOk ? exit_code_ : 128 + signals.caught();
  }

 private:
  bool goes_on(const Signals& signals) const {
    return exit_code_ == kExitOk && signals.caught() == 0;
  }

  /// Returns after `end` or a signal, or if the key must be read again.
  void follow(net::Loop& loop, const Global& global, WatchBatch initial,
              const std::function<void(int)>& end) {
    Watcher watcher(loop, global.client, [this](const base::Status& why) { note_trouble(why); });
    const auto on_batch = [&](WatchBatch&& batch) -> kj::Promise<void> {
      shows_initial_ = watcher.size() == 0;
      for (const WatchEvent& each : batch.events)
        shown_ = each.event.deleted ? base::Revision() : each.event.item.modify_revision;
      if (!program_.empty() && !batch.events.empty()) {
        return run_programs(loop, std::make_shared<const WatchBatch>(std::move(batch)), 0,
                            global.format)
            .then([&end](bool ran) -> kj::Promise<void> {
              if (ran) return kj::READY_NOW;
              end(kExitFailure);
              return kj::NEVER_DONE;
            });
      }
      if (!show(batch, global)) end(kExitFailure);
      if (previous_ && !shows_initial_ && global.format == Format::kSimple)
        note_missing_previous(batch);
      return kj::READY_NOW;
    };
    const auto on_end = [&](const base::Status& why, base::Revision resume) {
      // Of a range, it would take a copy of all keys to tell which were deleted.
      if (why.code() == base::Code::kCompacted && initial_ && keys_.range().end.empty()) {
        note(
            "watch: the history was compacted, so values may have been skipped; going on with the "
            "present one");
        return loop.stop();
      }
      end(fail("watch", why, global.format));
      if (resume && global.format == Format::kSimple)
        std::fprintf(stderr, "It can go on with --rev %llu%s.\n",
                     static_cast<unsigned long long>(resume.value),
                     why.code() == base::Code::kCompacted ? "; what came before is gone" : "");
    };
    WatchOptions options;
    options.range = keys_.range();
    options.from = initial_ ? initial.revision.next() : base::Revision(revision_);
    options.previous = previous_;
    options.no_puts = filter_ == "put";
    options.no_deletes = filter_ == "delete";
    const auto begun = kj::evalLater([&]() -> kj::Promise<void> {
                         return initial_ ? on_batch(std::move(initial)) : kj::READY_NOW;
                       }).then([&] {
                           watcher.watch(std::move(options), on_batch, on_end);
                         }).eagerlyEvaluate(nullptr);
    loop.run();
  }

  /// While no member answers, this is called many times a second.
  void note_trouble(const base::Status& why) {
    if (base::boot_ms() < quiet_until_ms_) return;
    quiet_until_ms_ = base::boot_ms() + kTroubleEveryMs;
    note("watch: trying again: " + base::cause_of(why));
  }

  /// The keys at one revision, as puts. After a compaction: what has become of the one key. Like
  /// the watch, this outlasts an outage.
  base::Result<WatchBatch> read_initial(net::Loop& loop, const Signals& signals,
                                        const Global& global) {
    const auto client = BlockingClient::open(global, loop);
    if (!client.is_ok()) return client.status();
    Outcome outcome;
    do {
      outcome = read_range(client.value()->reader(Consistency::kLinearizable),
                           {.range = keys_.range(), .uncounted = true});
      // A compaction may come between two pages.
      if (!outcome.status.retryable() && outcome.status.code() != base::Code::kCompacted) break;
      note_trouble(outcome.status);
      client.value()->sleep_ms(250);
    } while (goes_on(signals));
    if (!outcome.status.is_ok()) return outcome.status;
    WatchBatch batch{{}, outcome.result.revision, {}, outcome.header};
    for (kv::KeyValue& item : std::get<kv::RangeResult>(outcome.result.results.front()).items)
      batch.events.push_back({{.item = std::move(item)}, std::nullopt});
    if (!shown_) return batch;
    if (batch.events.empty() && filter_ != "delete") {
      kv::KeyValue gone;
      gone.key = keys_.range().begin;
      gone.modify_revision = batch.revision;
      batch.events.push_back({{.item = std::move(gone)}, std::nullopt});
      batch.events.back().event.deleted = true;
    }
    std::erase_if(batch.events, [this](const WatchEvent& each) {
      return each.event.item.modify_revision == shown_;
    });
    return batch;
  }

  /// Prints a batch. Returns whether the watch should go on.
  bool show(const WatchBatch& batch, const Global& global) const {
    if (batch.events.empty() && !progress_) return true;
    if (global.format == Format::kJson && program_.empty())
      return print(stdout, json_of_watch(batch), kExitOk) == kExitOk;
    if (batch.events.empty())
      std::fprintf(stderr, "progress notify: %llu\n",
                   static_cast<unsigned long long>(batch.revision.value));
    base::Revision explained;
    for (const WatchEvent& each : batch.events) {
      // Standard output has the form of etcdctl, which scripts read line by line.
      const base::Revision revision = each.event.item.modify_revision;
      if (each.event.cause != kv::Cause::kUnknown && std::exchange(explained, revision) != revision)
        note("watch: revision " + std::to_string(revision.value) +
             " deletes: " + describe_cause(each.event));
      if (print(stdout, simple_watch(each, global.hex), kExitOk) != kExitOk) return false;
    }
    return true;
  }

  static void note_missing_previous(const WatchBatch& batch) {
    const auto missing = std::ranges::count_if(batch.events, [](const WatchEvent& each) {
      return !each.previous && (each.event.deleted || each.event.item.version > 1);
    });
    if (missing == 0) return;
    note("watch: " + std::to_string(missing) + " changes up to revision " +
         std::to_string(batch.revision.value) +
         " lack their previous values, which were compacted");
  }

  /// Runs the program for each change of the batch from number `next` on. Returns whether it could
  /// be started each time. After each run the loop gets its turn, so that a signal ends the watch
  /// and not only the run that was under way.
  kj::Promise<bool> run_programs(net::Loop& loop, std::shared_ptr<const WatchBatch> batch,
                                 std::size_t next, Format format) const {
    if (next == batch->events.size()) return true;
    const auto rest = std::span(batch->events).subspan(next + 1);
    const auto is_of_same_revision = [&](const WatchEvent& each) {
      return shows_initial_ ||
             each.event.item.modify_revision == batch->events[next].event.item.modify_revision;
    };
    const auto remaining = std::ranges::partition_point(rest, is_of_same_revision) - rest.begin();
    if (!run_program(batch->events[next], remaining, format)) return false;
    return loop.timer().afterDelay(0 * kj::MILLISECONDS).then([this, &loop, batch, next, format] {
      return run_programs(loop, batch, next + 1, format);
    });
  }

  /// Why the variables cannot hold this change. Empty: they can.
  std::string why_unfit(const kv::KeyValue& item) const {
    const std::string change = "'" + base::printable(base::excerpt(item.key)) + "' at revision " +
                               std::to_string(item.modify_revision.value);
    if (item.key.find('\0') != std::string::npos) {
      return "the key " + change +
             " has a zero byte, which no variable can hold. Read such changes with -w json";
    }
    const bool is_long = item.value.size() + sizeof "HOLDFAST_WATCH_VALUE=" > kLongestVariable;
    if (without_variable_ || (!is_long && item.value.find('\0') == std::string::npos)) return "";
    return "the value of " + change +
           (is_long ? " is too long for" : " has a zero byte, and does not fit into") +
           " HOLDFAST_WATCH_VALUE, so the program was not run. Add --no-value-variable, and let it "
           "read the file that HOLDFAST_WATCH_VALUE_FILE names";
  }

  /// Runs the program for one change, and waits for it. Returns whether it could be started.
  bool run_program(const WatchEvent& event, std::ptrdiff_t remaining, Format format) const {
    const kv::KeyValue& item = event.event.item;
    if (const std::string why = why_unfit(item); !why.empty()) {
      fail_with(kExitFailure, "watch", {base::Code::kTooLarge, why}, format);
      return false;
    }
    const kj::AutoCloseFd value(::memfd_create("value", 0));  // the program inherits it
    if (::write(value.get(), item.value.data(), item.value.size()) != std::ssize(item.value)) {
      fail_with(kExitFailure, "watch",
                {base::Code::kIo, "the value cannot be put into a file in memory"}, format);
      return false;
    }
    Variables variables = {
        {"HOLDFAST_WATCH_REVISION", std::to_string(item.modify_revision.value)},
        {"HOLDFAST_WATCH_REMAINING", std::to_string(remaining)},
        {"HOLDFAST_WATCH_EVENT", event.event.deleted ? "DELETE" : "PUT"},
        {"HOLDFAST_WATCH_KEY", item.key},
        {"HOLDFAST_WATCH_CAUSE", cause_name(event.event.cause)},
        {"HOLDFAST_WATCH_LEASE",
         event.event.ended_lease ? base::to_hex(event.event.ended_lease.value) : ""},
        {"HOLDFAST_WATCH_VALUE_FILE", "/proc/self/fd/" + std::to_string(value.get())}};
    if (!without_variable_) variables.emplace_back("HOLDFAST_WATCH_VALUE", item.value);
    Child child;
    const base::Status started = child.start(program_, variables);
    if (!started.is_ok()) {
      fail_with(kExitFailure, "watch", started, format);
      return false;
    }
    if (const int code = child.wait(); code != 0) {
      note("watch: " + program_.front() + " exited with " + std::to_string(code) + " for '" +
           base::excerpt(item.key) + "' at revision " + std::to_string(item.modify_revision.value) +
           "; it is not run again for that change");
    }
    return true;
  }

  KeyFlags keys_;
  std::uint64_t revision_ = 0;  // the first revision to show; 0: only what happens from now on
  std::uint64_t quiet_until_ms_ = 0;
  base::Revision shown_;  // of the last change, if that was a put
  int exit_code_ = kExitOk;
  bool initial_ = false, previous_ = false, progress_ = false, without_variable_ = false;
  bool shows_initial_ = false;  // the present batch is that of --initial
  std::string filter_;          // "put" or "delete": changes that are not shown
  std::vector<std::string> program_;
};

}  // namespace

void add_watch(Verbs& to) {
  to.add<WatchVerb>("watch", "print changes of a key or a range as they happen");
}

}  // namespace client::ctl
