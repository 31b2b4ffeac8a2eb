#include "etcd/admin/room.h"

#include "base/wire_names.h"

namespace etcd {
namespace {

/// `min_bytes`: the smallest size of the state so far, which it has reached at `since`.
kj::Promise<void> while_shrinking(const Backend& backend, std::uint64_t min_bytes,
                                  kj::TimePoint since) {
  constexpr kj::Duration kPatience = 4 * kj::SECONDS;  // below etcdctl's timeout
  kj::Timer& timer = backend.state.timer;
  if (const std::uint64_t bytes = backend.state.member().db_bytes; bytes < min_bytes) {
    min_bytes = bytes;
    since = timer.now();
  }
  const bool is_full =
      std::ranges::any_of(backend.port.host.status().conditions,
                          [](const auto& each) { return each.kind == base::kind::kFull; });
  if (!is_full || timer.now() - since >= kPatience * backend.port.options.time_scale)
    return kj::READY_NOW;
  return timer.afterDelay(50 * kj::MILLISECONDS).then([&backend, min_bytes, since] {
    return while_shrinking(backend, min_bytes, since);
  });
}

}  // namespace

kj::Promise<void> await_room(const Backend& backend) {
  return while_shrinking(backend, UINT64_MAX, backend.state.timer.now());
}

}  // namespace etcd
