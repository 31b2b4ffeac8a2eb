// Reads a list of kv/pages.h to its end. Runs on the thread of the port.
#pragma once

#include <utility>

#include "etcd/backend/backend.h"
#include "kv/pages.h"
#include "kv/size.h"

namespace etcd {

/// The outcome holds the whole list. Its pages count for the memory of the port meanwhile.
template <class Pages>
kj::Promise<client::Outcome> read_pages(Backend& backend, Pages pages, std::size_t bytes = 0) {
  auto held = kj::heap<HeldBytes>(backend.state.memory);
  held->set(bytes);
  auto read = backend.store->read(pages.next()).attach(kj::mv(held));
  return read.then([&backend, bytes, pages = std::move(pages)](
                       Read&& outcome) mutable -> kj::Promise<client::Outcome> {
    if (bytes > 0 && backend.state.memory.is_full()) outcome.status = {base::Code::kOverloaded, ""};
    bytes += kv::size_bytes(outcome.result);
    if (pages.take(outcome.status, outcome.result)) return client::Outcome(std::move(outcome));
    return read_pages(backend, std::move(pages), bytes);
  });
}

}  // namespace etcd
