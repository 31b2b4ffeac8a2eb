// Each public call of the C++ library, for library_test.py. All its keys are below app/.
//
//   library-calls ENDPOINT,… TIMEOUT-MS [CERTS]
//
// A line of standard input names calls. They run at once, and each prints its name and its result.
// The calls that are named after `at-exit` run when main() has returned.
#include <openssl/ssl.h>
#include <sys/resource.h>

#include <array>
#include <iostream>
#include <map>
#include <sstream>
#include <thread>

#include "holdfast/client.h"

namespace holdfast {
namespace {

using namespace std::chrono_literals;
using Text = std::string;

constexpr auto kShortTtl = 4s, kLong = 50s;

Text text(const Error& error) {
  constexpr std::array kNames = {"invalid",   "unavailable",     "unknown",   "conflict",
                                 "fenced",    "lease-not-found", "compacted", "other-history",
                                 "timed-out", "closed",          "failed"};
  return kNames.at(static_cast<std::size_t>(error.reason)) + (" " + error.message);
}
Text text(const std::optional<Error>& loss) {
  return loss ? text(*loss) : "ok";
}
template <class T>
Text text(const Result<T>& result) {
  return result.ok() ? "ok" : text(result.error());
}
template <class T>
Text text(const Written<T>& written) {
  return written.outcome() == Outcome::kApplied ? "ok" : text(written.error());
}

/// As in many services, main() fills these, and they go at exit.
std::optional<Client> global_store;
std::optional<Lock> global_lock;
std::optional<Lease> global_lease;
std::optional<Watch> global_watch;

template <class T>
T& filled(std::optional<T>& global) {
  if (!global) std::abort();
  return *global;
}

Text hold(Client& store) {
  global_lock = store.lock("app/held", {.ttl = 30s}).value();
  global_lease = store.grant(30s).value();
  global_watch = store.watch(KeyRange::key("app/old")).value();
  return text(store.put("app/registered", "v", {.lease = global_lease->id()}));
}

Text sees_a_put(Client& store, Watch& watch, const Text& key) {
  (void)store.put(key, "v");
  const auto changes = watch.next(kLong);
  return changes.ok() && changes.value().list.empty() ? "silent" : text(changes);
}

/// It must outlive its TTL.
Text lasts(const auto& made) {
  return made.ok() ? text(made.value().wait_until_lost(kShortTtl)) : text(made);
}

Text increment(const std::optional<KeyValue>& old) {
  return std::to_string(old ? std::stoi(old->value) + 1 : 1);
}

/// Counts until app/stop exists, and says how often.
Text count(Client& store) {
  for (int applied = 0;;) {
    if (const auto stop = store.get("app/stop"); stop.ok() && stop.value())
      return std::to_string(applied);
    const auto written = store.update("app/count", increment);
    if (written.outcome() == Outcome::kUnknown) return text(written);
    applied += written.outcome() == Outcome::kApplied;
  }
}

Text without_descriptors(const Text& endpoint) {
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  Text result;
  for (rlim_t most = 0; most < 64 && result != "ok"; ++most) {
    const rlimit low{most, limit.rlim_max};
    setrlimit(RLIMIT_NOFILE, &low);
    result = text(Client({.endpoints = {endpoint}, .timeout = 1s}).get("app/k"));
  }
  setrlimit(RLIMIT_NOFILE, &limit);
  return result;
}

Text call(const Text& name, Client& store) {
  const Text key = "app/" + name;
  const KeyRange range = KeyRange::prefix(key);
  const Transaction put{.then = {Operation::put(key, "v")}}, get{.then = {Operation::get(key)}};
  if (name == "put") return text(store.put(key, "v"));
  if (name == "del") return text(store.del(key));
  if (name == "del_range") return text(store.del_range(range));
  if (name == "compare_and_swap") return text(store.compare_and_swap(key, 0, "v"));
  if (name == "update") return text(store.update(key, increment));
  if (name == "write") return text(store.write(put));
  if (name == "write_async") return text(store.write_async(put).get());
  if (name == "get") return text(store.get(key));
  if (name == "serializable") return text(store.get(key, {.serializable = true}));
  if (name == "get_range") return text(store.get_range(range));
  if (name == "get_timed") return text(store.get_timed(range));
  if (name == "get_at")
    return text(store.get_at(range, Timestamp::of(std::chrono::system_clock::now() - 1ms)));
  if (name == "read") return text(store.read(get));
  if (name == "read_async") return text(store.read_async(get).get());
  if (name == "grant") return lasts(store.grant(kShortTtl));
  if (name == "lock") return lasts(store.lock(key, {.ttl = kShortTtl}));
  if (name == "watch") {
    auto watch = store.watch(range);
    return watch.ok() ? sees_a_put(store, watch.value(), key) : text(watch);
  }
  if (name == "hold") return hold(store);
  if (name == "next") return sees_a_put(store, filled(global_watch), "app/old");
  if (name == "silence") return filled(global_watch).silence().value() > 2s ? "long" : "short";
  if (name == "proclaim") return text(filled(global_lock).proclaim("v"));
  if (name == "lock_lost") return text(filled(global_lock).wait_until_lost(kLong));
  if (name == "lease_lost") return text(filled(global_lease).wait_until_lost(kLong));
  if (name == "standby") return text(store.lock("app/held"));
  if (name == "no_descriptors") return without_descriptors(store.endpoints().value().at(0).address);
  return name.starts_with("count") ? count(store) : "no such call";
}

void call_all(const Text& line) {
  std::istringstream names(line);
  std::vector<std::jthread> threads;
  for (Text name; names >> name;)
    threads.emplace_back([name] {
      std::cout << name + " " + call(name, filled(global_store)) + "\n" << std::flush;
    });
}

Text at_exit;

}  // namespace
}  // namespace holdfast

int main(int argc, char** argv) try {
  std::atexit([] { holdfast::call_all(holdfast::at_exit); });
  OPENSSL_init_ssl(0, nullptr);  // as a program does that has other uses for it
  std::vector<std::string> endpoints;
  std::istringstream list(argv[1]);
  for (std::string each; std::getline(list, each, ',');) endpoints.push_back(each);
  holdfast::global_store.emplace(holdfast::Options{
      endpoints, std::chrono::milliseconds(std::stoi(argv[2])), argc > 3 ? argv[3] : ""});
  std::vector<std::jthread> lines;
  for (std::string line; std::getline(std::cin, line);) {
    if (line.starts_with("at-exit")) {
      holdfast::at_exit = line.substr(line.find(' '));
    } else {
      lines.emplace_back(holdfast::call_all, line);
    }
  }
} catch (const std::exception& exception) {
  std::cerr << exception.what() << '\n';
  return 2;
}
