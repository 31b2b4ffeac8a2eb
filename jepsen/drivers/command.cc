// Drives a run with the user's own program, which writes its history into a file.
#include <algorithm>
#include <fstream>
#include <iterator>
#include <utility>

#include "jepsen/driver.h"
#include "jepsen/history/event_reader.h"
#include "jepsen/history/files.h"
#include "jepsen/user_command.h"

namespace jepsen {
namespace {

class CommandDriver final : public Driver {
 public:
  CommandDriver(Harness& harness, System& system, std::uint64_t duration_ms)
      : harness_(harness), system_(system), path_(harness.how.out + "/command.jsonl") {
    std::ofstream(path_).close();
    file_.open(path_, std::ios::binary);
    std::vector<std::string> variables = system.variables();
    variables.push_back("JEPSEN_HISTORY=" + path_);
    variables.push_back("JEPSEN_SECONDS=" + std::to_string((duration_ms + 999) / 1000));
    command_ = std::make_unique<UserCommand>(harness.how.command, variables,
                                             harness.how.out + "/command.log", true);
    harness.progress = [this] { return std::to_string(arrived_ns_.size()) + " events"; };
    following_ = follow().eagerlyEvaluate(nullptr);
  }
  ~CommandDriver() noexcept override = default;

  /// A program may first be compiled, as by `go run`. One that buffers its lines shows in the
  /// store.
  void await_calls() override {
    const auto has_begun = [this] {
      bool has_succeeded = false;
      // Its last line may be cut off yet.
      (void)each_call(
          [&](const Event& event, std::uint64_t) { has_succeeded |= event.type == Type::kOk; });
      return has_succeeded || !harness_.goes_on() || system_.revision() > first_revision_;
    };
    if (harness_.wait_until(has_begun, kAfterFaultsMs)) return;
    harness_.say("waiting for the first call of the command to succeed");
    if (!harness_.wait_until(has_begun, kPatienceMs))
      harness_.abandon("no call of the command has succeeded within a minute; read command.log");
  }

  void end() override {
    if (harness_.goes_on())
      harness_.say("healed, " + harness_.progress() + "; waiting for the command to exit");
    const bool is_overdue = harness_.let_run(kPatienceMs);
    const std::string failure = is_overdue || command_->has_exited() ? command_->failure() : "";
    following_ = nullptr;
    command_ = nullptr;
    note_arrivals();
    if (!failure.empty()) harness_.abandon("the command " + failure);
    if (const base::Status taken = take_history(); !taken.is_ok())
      harness_.abandon("the command's history cannot be judged: " + taken.detail());
    (void)system_.settle();
  }

 private:
  kj::Promise<void> follow() {
    note_arrivals();
    if (!command_->has_exited())
      return harness_.loop.timer().afterDelay(kj::MILLISECONDS).then([this] { return follow(); });
    harness_.has_load_ended = true;
    harness_.recorder.note("harness", "load-ended", Value::nil());
    return kj::READY_NOW;
  }

  void note_arrivals() {
    const auto lines = std::count(std::istreambuf_iterator<char>(file_), {}, '\n');
    arrived_ns_.insert(arrived_ns_.end(), static_cast<std::size_t>(lines),
                       harness_.recorder.now_ns());
  }

  std::uint64_t arrival_ns(std::size_t line) const {
    return line <= arrived_ns_.size() ? arrived_ns_[line - 1] : harness_.recorder.now_ns();
  }

  /// Whether the command took hundreds of times longer to write its lines than their times say, or
  /// these are less than a microsecond apart.
  bool is_too_short(std::uint64_t span_ns) const {
    const std::uint64_t took_ns =
        arrived_ns_.empty() ? 0 : arrived_ns_.back() - arrived_ns_.front();
    return (took_ns > 1000 * kNsPerMs && span_ns < took_ns / 500) ||
           span_ns < 1000 * arrived_ns_.size();
  }

  /// Only calls count. The notes of a run are the harness's own.
  base::Status each_call(const std::function<void(Event, std::uint64_t arrived_ns)>& take) const {
    std::ifstream file(path_, std::ios::binary);
    return read_events(path_, file,
                       [&](Event event, std::size_t line) {
                         if (event.of_client() || is_operation(event.f))
                           take(std::move(event), arrival_ns(line));
                         return base::Status();
                       })
        .status();
  }

  /// Appends the command's events to the history, by the clock of the run.
  base::Status take_history() {
    const auto history = read_history(path_);
    if (!history) return history.status();
    if (!history->doubts.empty()) return {base::Code::kCorrupt, path_ + ": " + history->doubts[0]};
    const auto writes = [](const Micro& each) {
      return each.writes() || each.kind == Micro::Kind::kAcquire;
    };
    const bool has_written = std::ranges::any_of(history->operations, [&](const Operation& each) {
      return each.end == End::kOk && std::ranges::any_of(history->micros_of(each), writes);
    });
    const auto has_changed = [this] { return system_.revision() > first_revision_; };
    if (has_written && first_revision_ && !harness_.wait_until(has_changed, kAfterFaultsMs))
      harness_.abandon(
          "the store got none of the writes that the command recorded as ok; let it call "
          "$ETCDCTL_ENDPOINTS or $HOLDFAST_ENDPOINTS");
    // The line that arrived soonest shows best how far the command's clock is ahead.
    std::int64_t ahead_ns = INT64_MIN;
    std::uint64_t first_ns = UINT64_MAX, last_ns = 0;
    base::Status status = each_call([&](const Event& event, std::uint64_t arrived_ns) {
      first_ns = std::min(first_ns, event.time_ns);
      last_ns = std::max(last_ns, event.time_ns);
      ahead_ns = std::max(ahead_ns, static_cast<std::int64_t>(event.time_ns - arrived_ns));
    });
    if (!status.is_ok()) return status;
    if (first_ns != 0 && first_ns <= last_ns && is_too_short(last_ns - first_ns)) {
      const std::string why = "`time` runs far too slowly for nanoseconds; is it in milliseconds?";
      const auto expires = [](const Micro& each) {
        return each.kind == Micro::Kind::kAcquire && each.expected != 0;
      };
      if (std::ranges::any_of(history->micros, expires)) return {base::Code::kCorrupt, why};
      harness_.say(why + " Each line gets the time of its arrival instead");
      first_ns = 0;
    }
    ahead_ns = std::min(ahead_ns, static_cast<std::int64_t>(first_ns) - 1);
    return each_call([&](Event event, std::uint64_t arrived_ns) {
      event.time_ns =
          first_ns == 0 ? arrived_ns : event.time_ns - static_cast<std::uint64_t>(ahead_ns);
      // A time that is no integer stays a further field, which needs another name now.
      for (std::size_t i = 0; i < event.more.items.size(); i += 2)
        if (event.more.items[i].text == "time") event.more.items[i].text = "own_time";
      harness_.recorder.record(std::move(event));
    });
  }

  Harness& harness_;
  System& system_;
  const std::string path_;
  const std::optional<std::uint64_t> first_revision_ = system_.revision();
  std::ifstream file_;
  std::vector<std::uint64_t> arrived_ns_;  // for each line
  std::unique_ptr<UserCommand> command_;
  kj::Promise<void> following_ = nullptr;
};

}  // namespace

std::unique_ptr<Driver> drive_command(Harness& harness, System& system, std::uint64_t duration_ms) {
  return std::make_unique<CommandDriver>(harness, system, duration_ms);
}

}  // namespace jepsen
