// A long-lived user of the C++ library, for tests. It prints what happens to it.
//
//   library-client ENDPOINT,… watch|lease|lock|put KEY TTL-SECONDS [CERTS]
#include <chrono>
#include <iostream>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include "holdfast/client.h"

namespace {

int fail(const holdfast::Error& error) {
  std::cout << error.message << '\n';
  return 1;
}

int watch(holdfast::Client& store, const std::string& key) {
  auto made = store.watch(holdfast::KeyRange::prefix(key), {.from = 2});
  if (!made.ok()) return fail(made.error());
  for (holdfast::Watch watch = made.value();;) {
    const auto changes = watch.next();
    if (!changes.ok()) return fail(changes.error());
    for (const auto& each : changes.value().list) std::cout << each.item.value << '\n';
  }
}

int keep(holdfast::Client& store, std::chrono::seconds ttl) {
  const auto lease = store.grant(ttl);
  if (!lease.ok()) return fail(lease.error());
  for (; lease.value().held(); std::this_thread::sleep_for(ttl / 4)) std::cout << "TTL\n";
  std::cout << "not held\n";
  return 1;
}

int hold(holdfast::Client& store, const std::string& key, std::chrono::seconds ttl) {
  const auto lock = store.lock(key, {.ttl = ttl});
  if (!lock.ok()) return fail(lock.error());
  std::cout << "acquired\n";
  const auto lost = lock.value().wait_until_lost();
  return lost ? fail(*lost) : 0;
}

/// Puts each line of the standard input as a key, and answers it with a line.
int put(holdfast::Client& store, const std::string& value) {
  for (std::string key; std::getline(std::cin, key);) {
    const auto done = store.put(key, value);
    std::cout << (done.outcome() == holdfast::Outcome::kApplied ? "ok" : done.error().message)
              << '\n';
  }
  return 0;
}

}  // namespace

int main(int argc, char** argv) try {
  const std::vector<std::string> words(argv + 1, argv + argc);
  std::cout << std::unitbuf;
  std::vector<std::string> endpoints;
  std::istringstream list(words.at(0));
  for (std::string each; std::getline(list, each, ',');) endpoints.push_back(each);
  holdfast::Client store({.endpoints = endpoints,
                          .timeout = std::chrono::seconds(30),
                          .certs = words.size() > 4 ? words[4] : ""});
  const std::chrono::seconds ttl(std::stoi(words.at(3)));
  if (words[1] == "put") return put(store, words[2]);
  if (words[1] == "watch") return watch(store, words[2]);
  return words[1] == "lease" ? keep(store, ttl) : hold(store, words[2], ttl);
} catch (const std::exception& exception) {
  std::cerr << exception.what() << '\n';
  return 2;
}
