#include "jepsen/apis/etcd_messages.h"

#include <array>
#include <utility>

#include "base/excerpt.h"
#include "base/text.h"
#include "etcd/grpc_status.h"
#include "etcd/rpc.pb.h"

namespace jepsen {
namespace {

namespace pb = etcd::rpc;

constexpr char kRangePath[] = "/etcdserverpb.KV/Range";
constexpr char kCompactPath[] = "/etcdserverpb.KV/Compact";
constexpr char kPutPath[] = "/etcdserverpb.KV/Put";

template <class Request>
void encode_range(const kv::KeyRange& range, const std::string& prefix, Request& to) {
  to.set_key(range == all_keys() && !prefix.empty() ? prefix : prefix + range.begin);
  if (range.end == kv::kToTheEnd && !prefix.empty()) {
    to.set_range_end(prefix.substr(0, prefix.size() - 1) + static_cast<char>('/' + 1));
  } else if (!range.end.empty()) {
    to.set_range_end(prefix + range.end);
  }
}

void encode_compare(const kv::Compare& from, const std::string& prefix, pb::Compare& to) {
  // In the order of kv::CompareResult.
  constexpr std::array kResults = {pb::Compare::EQUAL, pb::Compare::NOT_EQUAL, pb::Compare::LESS,
                                   pb::Compare::GREATER};
  to.set_result(kResults.at(static_cast<std::size_t>(from.result)));
  encode_range({from.key, from.end}, prefix, to);
  if (from.target == kv::CompareTarget::kValue) {
    to.set_target(pb::Compare::VALUE);
    to.set_value(from.value);
    return;
  }
  CHECK(from.target == kv::CompareTarget::kModifyRevision || from.number == 0,
        "any other compare asks for an absent key");
  to.set_target(pb::Compare::MOD);
  to.set_mod_revision(static_cast<std::int64_t>(from.number));
}

void encode_operation(const kv::Operation& from, client::Consistency consistency,
                      const std::string& prefix, pb::RequestOp& to) {
  if (const auto* range = std::get_if<kv::RangeOperation>(&from)) {
    encode_range(range->range, prefix, *to.mutable_request_range());
    to.mutable_request_range()->set_revision(static_cast<std::int64_t>(range->revision.value));
    to.mutable_request_range()->set_keys_only(range->keys_only);
    to.mutable_request_range()->set_serializable(consistency == client::Consistency::kSerializable);
  } else if (const auto* put = std::get_if<kv::PutOperation>(&from)) {
    to.mutable_request_put()->set_key(prefix + put->key);
    to.mutable_request_put()->set_value(put->value);
    to.mutable_request_put()->set_lease(static_cast<std::int64_t>(put->lease.value));
  } else {
    encode_range(std::get<kv::DeleteOperation>(from).range, prefix,
                 *to.mutable_request_delete_range());
  }
}

base::Revision decode_revision(std::int64_t number) {
  return base::Revision(static_cast<std::uint64_t>(number));
}

kv::KeyValue decode_item(const pb::KeyValue& from, const std::string& prefix) {
  return {from.key().substr(from.key().starts_with(prefix) ? prefix.size() : 0), from.value(),
          decode_revision(from.create_revision()), decode_revision(from.mod_revision()),
          static_cast<std::uint64_t>(from.version())};
}

/// Reads the answer to a Range or a Put as that to a transaction.
bool decode_response(const std::string& path, const std::string& message, pb::TxnResponse& to) {
  const auto decode_single = [&](auto* response) {
    if (!response->ParseFromString(message)) return false;
    *to.mutable_header() = response->header();
    to.set_succeeded(true);
    return true;
  };
  if (path == kRangePath) return decode_single(to.add_responses()->mutable_response_range());
  if (path == kPutPath) return decode_single(to.add_responses()->mutable_response_put());
  if (pb::CompactionResponse compacted; path == kCompactPath) return decode_single(&compacted);
  return to.ParseFromString(message);
}

/// Unavailable promises nothing, whatever its text. Nor does ResourceExhausted in general: etcd may
/// apply the write for which it says "database space exceeded".
base::Code code_of_refusal(const etcd::source::GrpcReply& reply) {
  switch (reply.code) {
    case etcd::kInvalidArgument:
      return base::Code::kInvalidArgument;
    case etcd::kPermissionDenied:
      return base::Code::kPermissionDenied;
    case etcd::kUnauthenticated:
      return base::Code::kUnauthenticated;
    case etcd::kUnimplemented:
      return base::Code::kUnsupported;
    case etcd::kOutOfRange:
      if (reply.text.ends_with("has been compacted")) return base::Code::kCompacted;
      if (reply.text.ends_with("is a future revision")) return base::Code::kFutureRevision;
      return base::Code::kTimeout;
    default:
      return reply.text == "etcdserver: too many requests" ? base::Code::kOverloaded
                                                           : base::Code::kTimeout;
  }
}

}  // namespace

EtcdCall etcd_call_of(const kv::Transaction& transaction, client::Consistency consistency,
                      const std::string& prefix) {
  if (transaction.then.size() == 1) {
    if (const auto* compact = std::get_if<kv::CompactOperation>(&transaction.then.front())) {
      pb::CompactionRequest request;
      request.set_revision(static_cast<std::int64_t>(compact->revision.value));
      return {kCompactPath, request.SerializeAsString()};
    }
  }
  pb::TxnRequest request;
  for (const kv::Compare& each : transaction.compares)
    encode_compare(each, prefix, *request.add_compare());
  for (const kv::Operation& each : transaction.then)
    encode_operation(each, consistency, prefix, *request.add_success());
  for (const kv::Operation& each : transaction.otherwise)
    encode_operation(each, consistency, prefix, *request.add_failure());
  if (request.compare_size() == 0 && request.success_size() == 1) {
    const pb::RequestOp& only = request.success(0);
    if (only.has_request_range()) return {kRangePath, only.request_range().SerializeAsString()};
    if (only.has_request_put()) return {kPutPath, only.request_put().SerializeAsString()};
  }
  return {"/etcdserverpb.KV/Txn", request.SerializeAsString()};
}

client::Outcome etcd_outcome_of(const std::string& path, const etcd::source::GrpcReply& reply,
                                const std::string& prefix) {
  if (reply.code != etcd::kOk)
    return client::failed_outcome(
        {code_of_refusal(reply), base::printable(base::excerpt(reply.text))});
  pb::TxnResponse response;
  if (!decode_response(path, reply.message, response) || response.header().revision() <= 0)
    return client::failed_outcome(
        {base::Code::kDisconnected, "its answer is not one of etcd's API"});
  client::Outcome outcome;
  outcome.header.cluster = base::ClusterId(response.header().cluster_id());
  outcome.header.term = base::Term(response.header().raft_term());
  outcome.result.revision = decode_revision(response.header().revision());
  outcome.result.succeeded = response.succeeded();
  // The workloads look only at what ranges return.
  for (const pb::ResponseOp& each : response.responses()) {
    kv::RangeResult range{.more = each.response_range().more()};
    for (const pb::KeyValue& item : each.response_range().kvs())
      range.items.push_back(decode_item(item, prefix));
    outcome.result.results.emplace_back(std::move(range));
  }
  return outcome;
}

EtcdCall etcd_status_call() {
  return {"/etcdserverpb.Maintenance/Status", ""};
}

bool etcd_member_leads(const etcd::source::GrpcReply& status) {
  pb::StatusResponse response;
  return response.ParseFromString(status.message) && response.leader() != 0 &&
         response.leader() == response.header().member_id();
}

EtcdCall etcd_grant_call(std::uint64_t ttl_s) {
  pb::LeaseGrantRequest request;
  request.set_ttl(static_cast<std::int64_t>(ttl_s));
  return {"/etcdserverpb.Lease/LeaseGrant", request.SerializeAsString()};
}

std::optional<std::int64_t> etcd_lease_of(const std::string& granted) {
  pb::LeaseGrantResponse response;
  if (!response.ParseFromString(granted) || response.id() == 0) return std::nullopt;
  return response.id();
}

EtcdCall etcd_revoke_call(std::int64_t lease) {
  pb::LeaseRevokeRequest request;
  request.set_id(lease);
  return {"/etcdserverpb.Lease/LeaseRevoke", request.SerializeAsString()};
}

EtcdCall etcd_renew_call(std::int64_t lease) {
  pb::LeaseKeepAliveRequest request;
  request.set_id(lease);
  return {"/etcdserverpb.Lease/LeaseKeepAlive", request.SerializeAsString()};
}

std::optional<std::int64_t> etcd_ttl_of(const std::string& renewed) {
  pb::LeaseKeepAliveResponse response;
  if (!response.ParseFromString(renewed)) return std::nullopt;
  return response.ttl();
}

EtcdCall etcd_lock_call(const std::string& name, std::int64_t lease, const std::string& prefix) {
  pb::LockRequest request;
  request.set_name(prefix + name);
  request.set_lease(lease);
  return {"/v3lockpb.Lock/Lock", request.SerializeAsString()};
}

std::optional<EtcdLock> etcd_lock_of(const std::string& message, const std::string& prefix) {
  pb::LockResponse response;
  if (!response.ParseFromString(message) || !response.key().starts_with(prefix))
    return std::nullopt;
  return EtcdLock{response.key().substr(prefix.size()),
                  decode_revision(response.header().revision()).value};
}

std::string etcd_progress_request() {
  pb::WatchRequest request;
  request.mutable_progress_request();
  return request.SerializeAsString();
}

std::string etcd_watch_request(std::uint64_t from, bool previous, const std::string& prefix) {
  pb::WatchRequest request;
  pb::WatchCreateRequest& create = *request.mutable_create_request();
  encode_range(all_keys(), prefix, create);
  create.set_start_revision(static_cast<std::int64_t>(from));
  create.set_prev_kv(previous);
  return request.SerializeAsString();
}

EtcdWatchReply etcd_watch_reply_of(const std::string& message, const std::string& prefix) {
  pb::WatchResponse response;
  if (!response.ParseFromString(message)) return {{}, true};
  EtcdWatchReply reply{{},
                       response.canceled(),
                       decode_revision(response.compact_revision()).value,
                       response.created(),
                       response.watch_id(),
                       decode_revision(response.header().revision())};
  for (const pb::Event& each : response.events()) {
    client::WatchEvent told{{0, each.type() == pb::Event::DELETE, decode_item(each.kv(), prefix)},
                            {}};
    if (each.has_prev_kv()) told.previous = decode_item(each.prev_kv(), prefix);
    const kv::Event* last = reply.events.empty() ? nullptr : &reply.events.back().event;
    if (last != nullptr && last->item.modify_revision == told.event.item.modify_revision)
      told.event.sub_index = last->sub_index + 1;
    reply.events.push_back(std::move(told));
  }
  return reply;
}

}  // namespace jepsen
