#include "etcd/backend/whole_range.h"

#include <utility>

#include "etcd/backend/pager.h"
#include "kv/size.h"

namespace etcd {
namespace {

kj::Promise<GrpcStatus> add_page(Backend& backend, std::shared_ptr<WholeRange> range,
                                 std::shared_ptr<Pager> pager, Pager::Page page) {
  if (!page) return backend.say(page.status());
  for (kv::KeyValue& item : page.value()) {
    range->bytes += kv::size_bytes(item);
    range->result.items.push_back(std::move(item));
  }
  range->held.set(range->bytes);
  if (pager->is_done()) return GrpcStatus();
  if (range->bytes > WholeRange::kBytes || backend.state.memory.is_full())
    return grpc_status_of({base::Code::kOverloaded, ""});
  return pager->next(0).then([&backend, range, pager](Pager::Page&& next) {
    return add_page(backend, range, pager, std::move(next));
  });
}

}  // namespace

kj::Promise<GrpcStatus> read_all(Backend& backend, std::shared_ptr<WholeRange> range) {
  range->wanted.uncounted = true;
  return backend.store->read({.then = {range->wanted}})
      .then([&backend, range](Read&& read) -> kj::Promise<GrpcStatus> {
        if (GrpcStatus status = backend.judge(read); !status.is_ok()) return status;
        range->newest = read.result.revision;
        kv::RangeOperation rest = range->wanted;
        if (!rest.revision) rest.revision = range->newest;
        const auto pager = std::make_shared<Pager>(backend, std::vector{rest}, read.snapshot);
        auto& first = std::get<kv::RangeResult>(read.result.results.at(0));
        pager->skip(first);
        return add_page(backend, range, pager, std::move(first.items));
      });
}

}  // namespace etcd
