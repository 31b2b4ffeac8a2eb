// The clients of the etcd cluster beside a playground. They do what those of page_load.h do, so the
// page can show the writes of both. Loop thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include <kj/async.h>

#include "base/random.h"
#include "cli/playground/etcd_connection.h"
#include "cli/playground/page_load.h"

namespace client::ctl::playground {

/// Each client writes to one member. If it has no answer after a second, it goes to the next one.
class EtcdLoad final : private kj::TaskSet::ErrorHandler {
 public:
  /// `ports`: of the members. The clients begin at once, and end with this object.
  EtcdLoad(net::Loop& loop, std::vector<std::uint16_t> ports, std::size_t clients);

  /// From now on so many clients write.
  void set_clients(std::size_t count);
  /// The writes that were answered since the last call, oldest first.
  std::vector<PageLoad::Written> take() { return std::exchange(written_, {}); }

 private:
  struct Writer {
    std::size_t member = 0;
    std::unique_ptr<EtcdConnection> connection = nullptr;  // null: to be made
    bool is_at_work = false;
  };
  kj::Promise<void> write(std::size_t client);
  void taskFailed(kj::Exception&& exception) override;

  net::Loop& loop_;
  const std::vector<std::uint16_t> ports_;
  base::Random random_;
  std::vector<Writer> writers_;
  std::size_t clients_ = 0;  // those with higher numbers end
  std::vector<PageLoad::Written> written_;
  kj::TaskSet tasks_;
};

}  // namespace client::ctl::playground
