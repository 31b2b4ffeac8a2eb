// Reads the keys of a running etcd, page by page and all at one revision. It never writes a key or
// a lease there. Its calls block. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/status.h"
#include "etcd/source/grpc_client.h"
#include "kv/types.h"

namespace google::protobuf {
class MessageLite;
}

namespace etcd::source {

/// A user of etcd. If the name is empty, nobody logs in.
struct Login {
  std::string user, password;
};

struct Page {
  std::vector<kv::KeyValue> items;  // in order; without their times
  std::uint64_t count = 0;          // of all keys in the range
  bool more = false;                // the range has keys behind these; then `items` is not empty
};

/// A call is tried again a few times if etcd has answered before, since etcd may be electing a
/// leader. The detail of an error names the etcd.
class Reader {
 public:
  Reader(const Endpoint& endpoint, Login login, std::uint32_t timeout_ms);

  /// The first keys of the range, some megabytes of them. The first call decides the revision of
  /// all later ones. Errors: also kCompacted, if etcd no longer has that revision.
  base::Result<Page> read(const kv::KeyRange& range);
  /// The time to live with which the lease was granted; 0 if the lease has ended.
  base::Result<std::uint64_t> granted_ttl_ms(base::LeaseId lease);

  /// Whether etcd has authentication on, if it lets this reader read. Also true if it does not say.
  bool checks_rights();

  /// Decides the revision before the first read does. 0: the newest.
  void read_at(std::int64_t revision) { revision_ = revision; }
  /// The revision that is read.
  std::int64_t revision() const { return revision_; }
  /// The revision at which etcd was when it gave the last page.
  std::int64_t newest_revision() const { return newest_revision_; }

 private:
  using Message = google::protobuf::MessageLite;
  /// Logs in where necessary, and tries again after a failure that may pass. `ask_for_less` is
  /// called before each further attempt, and may change the request.
  base::Status call(
      const char* path, const Message& request, Message& response,
      const std::function<void()>& ask_for_less = [] {});
  base::Status call_once(const char* path, const Message& request, Message& response);
  base::Status log_in();
  base::Status failure(base::Code code, const std::string& why) const;

  const Endpoint endpoint_;
  const Login login_;
  GrpcClient grpc_;
  std::string token_;
  bool has_answered_ = false;
  std::int64_t revision_ = 0, newest_revision_ = 0;
  std::int64_t page_keys_ = 16;  // as many as the next call asks for
};

}  // namespace etcd::source
