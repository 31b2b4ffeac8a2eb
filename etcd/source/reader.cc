#include "etcd/source/reader.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "base/excerpt.h"
#include "etcd/grpc_status.h"
#include "etcd/rpc.pb.h"

namespace etcd::source {
namespace {

using base::Code;

constexpr std::int64_t kPageBytes = 4 << 20;
/// As in `etcdctl make-mirror`. Etcd builds a whole page in its memory, and large values may follow
/// small ones.
constexpr std::int64_t kMostPageKeys = 1000;
constexpr int kAttempts = 6;
constexpr auto kBetweenAttempts = std::chrono::seconds(1);

/// A text of the server, without anything that a terminal would obey.
std::string harmless(const std::string& text) {
  std::string shown = base::excerpt(text);
  std::replace_if(
      shown.begin(), shown.end(), [](char c) { return c < ' ' || c > '~'; }, '?');
  return shown;
}

/// What a refusal of etcd means, and what the user can do about it.
std::pair<Code, const char*> meaning_of(const GrpcReply& reply) {
  const auto says = [&](const char* words) { return reply.text.find(words) != std::string::npos; };
  if (says("has been compacted"))
    return {Code::kCompacted, "switch its compaction off for the time of the import"};
  if (says("authentication failed"))
    return {Code::kPermissionDenied, "check --etcd-user and its password"};
  if (says("authentication is not enabled"))
    return {Code::kInvalidArgument, "leave out --etcd-user"};
  if (reply.code == kUnauthenticated || says("user name is empty") ||
      says("revision of auth store is old"))
    return {Code::kUnauthenticated, "name a user of etcd with --etcd-user"};
  if (reply.code == kPermissionDenied)
    return {Code::kPermissionDenied, "take a user who may read all keys of the prefix"};
  if (says("larger than max")) return {Code::kTooLarge, "raise its --max-request-bytes"};
  return {Code::kUnavailable, "check this member with `etcdctl endpoint health`"};
}

/// Whether an encoded response holds no more than a page can. Decoding turns each item, even one of
/// two bytes, into an object of some hundred.
bool has_few_fields(const std::string& message) {
  google::protobuf::io::CodedInputStream input(
      reinterpret_cast<const std::uint8_t*>(message.data()), static_cast<int>(message.size()));
  for (std::int64_t fields = 0; fields <= 2 * kMostPageKeys; ++fields) {
    const std::uint32_t tag = input.ReadTag();
    if (tag == 0) return true;
    if (!google::protobuf::internal::WireFormatLite::SkipField(&input, tag)) return false;
  }
  return false;
}

/// Whether the keys are in order and in the range. Otherwise the pages might never end.
bool is_page_of(const Page& page, const kv::KeyRange& range) {
  if (page.items.empty()) return !page.more;
  const auto out_of_order = [](const kv::KeyValue& a, const kv::KeyValue& b) {
    return a.key >= b.key;
  };
  return kv::contains(range, page.items.front().key) &&
         kv::contains(range, page.items.back().key) &&
         std::ranges::adjacent_find(page.items, out_of_order) == page.items.end();
}

}  // namespace

Reader::Reader(const Endpoint& endpoint, Login login, std::uint32_t timeout_ms)
    : endpoint_(endpoint), login_(std::move(login)), grpc_(endpoint, timeout_ms) {}

base::Result<Page> Reader::read(const kv::KeyRange& range) {
  rpc::RangeRequest request;
  request.set_key(range.begin);
  request.set_range_end(range.end);
  request.set_revision(revision_);
  rpc::RangeResponse response;
  request.set_limit(page_keys_);
  // A page may have failed because it was too large to arrive in time, or at all.
  const base::Status status =
      call("/etcdserverpb.KV/Range", request, response, [&] { request.set_limit(page_keys_ = 1); });
  if (!status.is_ok()) return status;
  newest_revision_ = response.header().revision();
  if (revision_ == 0) revision_ = newest_revision_;

  Page page{{}, static_cast<std::uint64_t>(response.count()), response.more()};
  std::int64_t bytes = 1;
  for (rpc::KeyValue& item : *response.mutable_kvs()) {
    bytes += static_cast<std::int64_t>(item.key().size() + item.value().size());
    page.items.push_back(
        {.key = std::move(*item.mutable_key()),
         .value = std::move(*item.mutable_value()),
         .create_revision = base::Revision(static_cast<std::uint64_t>(item.create_revision())),
         .modify_revision = base::Revision(static_cast<std::uint64_t>(item.mod_revision())),
         .version = static_cast<std::uint64_t>(item.version()),
         .lease = base::LeaseId{static_cast<std::uint64_t>(item.lease())}});
  }
  if (revision_ <= 0 || !is_page_of(page, range))
    return failure(Code::kCorrupt,
                   "its answer does not fit the request; check that this is an etcd");
  // Etcd bounds a page only by the number of its keys. So we expect the next keys to be as large as
  // these, and let pages grow slowly in case they are larger.
  if (page.more) {
    page_keys_ = std::clamp<std::int64_t>(response.kvs_size() * kPageBytes / bytes, 1,
                                          std::min(4 * page_keys_, kMostPageKeys));
  }
  return page;
}

base::Result<std::uint64_t> Reader::granted_ttl_ms(base::LeaseId lease) {
  rpc::LeaseTimeToLiveRequest request;
  request.set_id(static_cast<std::int64_t>(lease.value));
  rpc::LeaseTimeToLiveResponse response;
  const base::Status status = call("/etcdserverpb.Lease/LeaseTimeToLive", request, response);
  if (!status.is_ok()) return status;
  if (response.ttl() < 0 || response.grantedttl() <= 0) return std::uint64_t{0};
  const auto seconds = static_cast<std::uint64_t>(response.grantedttl());
  return std::min(seconds, kv::Limits().lease_ttl_max_ms / 1000) * 1000;
}

bool Reader::checks_rights() {
  if (!login_.user.empty()) return true;  // otherwise the login fails
  if (endpoint_.cert_file.empty()) return false;
  // The certificate may name a user. Unlike AuthStatus, a login needs no role, and every etcd has
  // it.
  return log_in().code() != Code::kInvalidArgument;
}

base::Status Reader::call(const char* path, const Message& request, Message& response,
                          const std::function<void()>& ask_for_less) {
  for (int attempt = 1;; ++attempt) {
    base::Status status = token_.empty() && !login_.user.empty() ? log_in() : base::Status();
    if (status.is_ok()) status = call_once(path, request, response);
    if (status.is_ok() || !has_answered_ || attempt == kAttempts) return status;
    if (status.code() == Code::kUnauthenticated && !token_.empty()) {
      token_.clear();  // it has expired, or etcd has restarted
    } else if (status.code() == Code::kUnavailable) {
      std::this_thread::sleep_for(kBetweenAttempts);
    } else if (status.code() != Code::kTooLarge) {
      return status;
    }
    ask_for_less();
  }
}

base::Status Reader::call_once(const char* path, const Message& request, Message& response) {
  const base::Result<GrpcReply> reply = grpc_.call(path, request.SerializeAsString(), token_);
  if (!reply) {
    const base::Status status = reply.status();
    const char* advice =
        has_answered_ ? "; check this member with `etcdctl endpoint health`, or raise --timeout"
                      : "; check the address, and --etcd-cacert, --etcd-cert "
                        "and --etcd-key if etcd uses TLS";
    return failure(status.code(), status.detail() + advice);
  }
  if (reply->code != kOk) {
    const auto [code, advice] = meaning_of(reply.value());
    return failure(code, "it says \"" + harmless(reply->text) + "\"; " + advice);
  }
  if (!has_few_fields(reply->message) || !response.ParseFromString(reply->message))
    return failure(Code::kCorrupt, "its answer cannot be decoded; check that this is an etcd");
  has_answered_ = true;
  return {};
}

base::Status Reader::log_in() {
  rpc::AuthenticateRequest request;
  request.set_name(login_.user);
  request.set_password(login_.password);
  rpc::AuthenticateResponse response;
  base::Status status = call_once("/etcdserverpb.Auth/Authenticate", request, response);
  token_ = response.token();
  return status;
}

base::Status Reader::failure(Code code, const std::string& why) const {
  return {code, "etcd at " + endpoint_.address() + ": " + why};
}

}  // namespace etcd::source
