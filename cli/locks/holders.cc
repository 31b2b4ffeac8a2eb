#include "cli/locks/holders.h"

#include <algorithm>
#include <cstdio>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>
#include <vector>

#include "cli/command/blocking_client.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/signals.h"
#include "client/lock_queue.h"
#include "client/watch.h"
#include "net/loop.h"

namespace client::ctl {
namespace {

class Holders {
 public:
  Holders(const Global& global, const Holding& holding)
      : global_(global), holding_(holding), signals_(loop_), watcher_(loop_, global.client) {}

  int run() {
    auto client = BlockingClient::open(global_, loop_);
    if (!client.is_ok()) return fail(holding_.verb, client.status(), global_.format);
    std::vector<kv::KeyRange> ranges = {{holding_.name, ""}, queue_range(holding_.name)};
    Outcome outcome = read(*client.value(), ranges);
    if (outcome.status.code() == base::Code::kPermissionDenied) {
      ranges.pop_back();
      outcome = read(*client.value(), ranges);
      if (outcome.status.is_ok())
        note(holding_.verb +
             ": clients of etcd are not shown, since you may not read the keys below '" +
             holding_.name + "/'");
    }
    if (signals_.caught() != 0) return kExitOk;
    if (!outcome.status.is_ok()) return fail(holding_.verb, outcome, global_.format);
    for (kv::OperationResult& each : outcome.result.results) {
      for (kv::KeyValue& item : std::get<kv::RangeResult>(each).items)
        apply({.item = std::move(item)});
    }
    show_change(/*is_first=*/true);
    reached_.assign(ranges.size(), outcome.result.revision);
    for (std::size_t i = 0; i < ranges.size(); ++i) watch(i, ranges[i]);
    when_reader_is_gone(loop_, [this] { end(kExitFailure); });
    if (!over_) loop_.run();
    return exit_code_;
  }

 private:
  static Outcome read(BlockingClient& client, const std::vector<kv::KeyRange>& ranges) {
    kv::Transaction gets;
    for (const kv::KeyRange& each : ranges) gets.then.emplace_back(kv::RangeOperation{each});
    return client.run_whole(std::move(gets));
  }

  void watch(std::size_t number, const kv::KeyRange& range) {
    watcher_.watch(
        {.range = range, .from = reached_[number].next()},
        [this, number](WatchBatch&& batch) -> kj::Promise<void> {
          reached_[number] = batch.revision;
          for (WatchEvent& each : batch.events)
            waiting_[each.event.item.modify_revision].push_back(std::move(each.event));
          apply_whole_revisions();
          return kj::READY_NOW;
        },
        [this](const base::Status& why, base::Revision) {
          end(fail(holding_.verb, why, global_.format));
        });
  }

  /// One watch may be ahead of the other, and would show a holder that never was.
  void apply_whole_revisions() {
    const base::Revision reached = std::ranges::min(reached_);
    while (!waiting_.empty() && waiting_.begin()->first <= reached) {
      auto revision = waiting_.extract(waiting_.begin());
      for (kv::Event& each : revision.mapped()) apply(std::move(each));
      show_change(/*is_first=*/false);
    }
    if (!waiting_.empty()) watcher_.request_progress();
  }

  void apply(kv::Event event) {
    kv::KeyValue& item = event.item;
    if (item.key == holding_.name) {
      holder_ = event.deleted ? std::nullopt : std::optional(std::move(item));
    } else if (is_in_queue(item, holding_.name)) {
      queue_[item.key] = item;
    } else {
      queue_.erase(item.key);
    }
  }

  /// Null: nobody holds the lock.
  const kv::KeyValue* holder() const {
    if (holder_) return &*holder_;
    const auto first = std::ranges::min_element(
        queue_, {}, [](const auto& each) { return each.second.create_revision; });
    const bool holds = first != queue_.end() && is_of_etcd(first->second, holding_.name);
    return holds ? &first->second : nullptr;
  }

  void show_change(bool is_first) {
    const kv::KeyValue* now = holder();
    const auto version = now == nullptr ? Version() : Version(now->key, now->modify_revision);
    if (std::exchange(shown_, version) == version && !is_first) return;
    now == nullptr ? say_nobody() : show(*now);
  }

  void end(int exit_code) {
    exit_code_ = exit_code;
    over_ = true;
    loop_.stop();
  }

  /// The token of a lock is the revision at which its key was created.
  void show(const kv::KeyValue& item) {
    std::string text = item.value;
    if (global_.format == Format::kJson) {
      text = json_line({{"name", holding_.name},
                        {"token", item.create_revision.value},
                        {"lease", base::to_hex(item.lease.value)},
                        {"value", item.value}});
      text.pop_back();  // the end of the line
    } else if (!holding_.is_election) {
      text = "token " + std::to_string(item.create_revision.value) +
             (item.value.empty() ? "" : ", " + item.value);
    }
    if (print(stdout, text + "\n", kExitOk) != kExitOk) end(kExitFailure);
  }

  void say_nobody() const {
    note(holding_.verb + ": nobody " + (holding_.is_election ? "leads" : "holds") + " '" +
         holding_.name + "' now");
  }

  const Global& global_;
  const Holding& holding_;
  net::Loop loop_;
  const Signals signals_;
  std::optional<kv::KeyValue> holder_;  // the key NAME
  std::map<std::string, kv::KeyValue> queue_;
  using Version = std::pair<std::string, base::Revision>;
  Version shown_;
  std::vector<base::Revision> reached_;                       // by each watch
  std::map<base::Revision, std::vector<kv::Event>> waiting_;  // until all watches have reached them
  Watcher watcher_;
  bool over_ = false;
  int exit_code_ = kExitOk;
};

}  // namespace

int print_holders(const Global& global, const Holding& holding) {
  return Holders(global, holding).run();
}

}  // namespace client::ctl
