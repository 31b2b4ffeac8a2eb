#include "cli/holders.h"

#include <cstdio>
#include <nlohmann/json.hpp>
#include <utility>

#include "cli/print.h"
#include "cli/report.h"
#include "cli/signals.h"
#include "client/client.h"
#include "client/watch.h"
#include "net/loop.h"

namespace client::ctl {
namespace {

class Holders {
 public:
  Holders(const Global& global, const Holding& holding)
      : global_(global), holding_(holding), signals_(loop_), watcher_(loop_, global.client) {}

  int run() {
    auto client = Client::make(loop_, global_.client);
    if (!client.is_ok()) return fail(holding_.verb, client.status(), global_.format);
    auto asked = client.value()->get(holding_.name).then([this](Outcome&& outcome) {
      if (!outcome.status.is_ok()) return end(fail(holding_.verb, outcome, global_.format));
      const auto* range = only<kv::RangeResult>(outcome);
      if (range == nullptr || range->items.empty()) {
        say_nobody();
      } else {
        show(range->items.front());
      }
      watch(outcome.result.revision.next());
    });
    auto running = asked.eagerlyEvaluate(nullptr);
    when_reader_is_gone(loop_, [this] { end(kExitFailure); });
    if (!over_) loop_.run();
    return exit_code_;
  }

 private:
  void watch(base::Revision from) {
    WatchOptions options;
    options.range = {holding_.name, ""};
    options.from = from;
    watcher_.watch(
        options,
        [this](WatchBatch&& batch) -> kj::Promise<void> {
          for (const WatchEvent& each : batch.events) {
            if (each.event.deleted) {
              say_nobody();
            } else {
              show(each.event.item);
            }
          }
          return kj::READY_NOW;
        },
        [this](const base::Status& why, base::Revision) {
          end(fail(holding_.verb, why, global_.format));
        });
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
      text = json_line({{"name", item.key},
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
  Watcher watcher_;
  bool over_ = false;
  int exit_code_ = kExitOk;
};

}  // namespace

int print_holders(const Global& global, const Holding& holding) {
  return Holders(global, holding).run();
}

}  // namespace client::ctl
