// A tour of the C++ client: a counter, a watch, and a lock.
//
//   example [HOST:PORT]
//
// CMakeLists.txt says how to build it. Ends with exit code 0 only if the cluster did what this
// program expects.
#include <holdfast/client.h>

#include <chrono>
#include <iostream>
#include <string>

using holdfast::Outcome;

namespace {

int fail(const std::string& what, const holdfast::Error& error) {
  std::cerr << what << ": " << error.message << "\n";
  return 1;
}

/// Adds one to a number that other programs may change at the same time.
int count(holdfast::Client& store, const std::string& key) {
  std::string next;
  const auto written = store.update(key, [&](const std::optional<holdfast::KeyValue>& present) {
    return next = std::to_string(present ? std::stoi(present->value) + 1 : 1);
  });
  if (written.outcome() != Outcome::kApplied) return fail("update", written.error());
  std::cout << key << " is " << next << " now\n";
  return 0;
}

/// Changes a key and is told of the change, as any other program that watches the key.
int watch_a_change(holdfast::Client& store) {
  auto watch = store.watch(holdfast::KeyRange::prefix("config/"));
  if (!watch.ok()) return fail("watch", watch.error());
  const auto written = store.put("config/color", "green");
  if (written.outcome() != Outcome::kApplied) return fail("put", written.error());

  holdfast::Watch changes_of_config = watch.value();
  const auto changes = changes_of_config.next(std::chrono::seconds(5));
  if (!changes.ok()) return fail("watch", changes.error());
  for (const holdfast::Change& change : changes.value().list)
    std::cout << change.item.key << (change.deleted ? " was deleted" : " = " + change.item.value)
              << "\n";
  return changes.value().list.empty() ? 1 : 0;
}

/// Only one program at a time gets past lock(). If this one is paused and loses the lock without
/// noticing, the store refuses its write because of the fence.
int work_alone(holdfast::Client& store) {
  const auto lock = store.lock("backup", {.value = "the example"});
  if (!lock.ok()) return fail("lock", lock.error());
  const auto written = store.put("backup/last", "done", {.fences = {lock.value().fence()}});
  if (written.outcome() != Outcome::kApplied) return fail("put", written.error());
  std::cout << "worked under the lock, with token " << lock.value().fence().token << "\n";
  return 0;  // the lock is released here
}

}  // namespace

int main(int argc, char** argv) {
  holdfast::Client store({.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:7400"}});
  const int failed = count(store, "visits") + watch_a_change(store) + work_alone(store);
  return failed == 0 ? 0 : 1;
}
