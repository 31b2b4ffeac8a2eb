#include "tests/fuzz/ports/etcd_calls.h"

#include <map>
#include <string_view>
#include <utility>

#include "etcd/rpc.pb.h"
#include "tests/cluster/command.h"
#include "tests/fuzz/ports/taps.h"
#include "tests/runner/paths.h"

namespace fuzz {
namespace {

constexpr std::string_view kGreeting = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
constexpr std::size_t kFrameHeader = 9;  // size, type, flags, stream
constexpr std::size_t kCallHeader = 5;   // in a DATA frame: whether it is compressed, and the size
constexpr char kData = 0;

std::size_t big_endian_at(std::string_view bytes, std::size_t at, std::size_t size) {
  std::size_t number = 0;
  for (std::size_t i = 0; i < size; ++i)
    number = number << 8 | static_cast<unsigned char>(bytes[at + i]);
  return number;
}

void put_number(std::string& bytes, std::size_t at, std::size_t size, std::size_t number) {
  for (std::size_t i = size; i > 0; --i, number >>= 8)
    bytes[at + i - 1] = static_cast<char>(number);
}

/// The greeting and the frames of one connection. What is no HTTP/2 stays in one piece.
std::vector<Message> split(const std::string& stream) {
  if (!stream.starts_with(kGreeting)) return {stream};
  std::vector<Message> frames = {std::string(kGreeting)};
  for (std::size_t at = kGreeting.size(); at + kFrameHeader <= stream.size();) {
    const std::size_t size = kFrameHeader + big_endian_at(stream, at, 3);
    frames.push_back(stream.substr(at, size));
    at += size;
  }
  return frames;
}

/// Uses all services. All keys begin with "zz", so no range of them reaches the innocent client's.
void use_etcdctl(const std::string& endpoint) {
  const auto ctl = [&](std::vector<std::string> words, const std::string& input = "",
                       std::uint64_t timeout_ms = cluster::kPatienceMs) {
    words.insert(words.begin(), {paths::etcdctl(), "--endpoints", endpoint});
    return cluster::run(words, {"ETCDCTL_API=3"}, timeout_ms, input).out;
  };
  ctl({"put", "zz/a", "1"});
  ctl({"put", "zz/b", "2", "--prev-kv"});
  ctl({"put", "zz/long", std::string(5000, 'v')});
  ctl({"get", "zz/a"});
  ctl({"get", "zz/", "--prefix", "--order", "DESCEND", "--sort-by", "MODIFY", "--limit", "5"});
  ctl({"get", "zz/", "--from-key", "--keys-only", "--consistency", "s"});
  ctl({"get", "zz/a", "--rev", "3"});
  ctl({"txn"},
      "mod(\"zz/a\") > \"0\"\nvalue(\"zz/b\") = \"2\"\n\nput zz/a 5\nget zz/b\ndel zz/c\n\nget "
      "zz/a\n\n");
  ctl({"watch", "zz/", "--prefix", "--prev-kv", "--rev", "2"}, "", 1000);
  ctl({"del", "zz/b", "--prev-kv"});
  ctl({"del", "zz/", "--prefix"});
  const std::string granted = ctl({"lease", "grant", "60"});  // lease 5a1c… granted with TTL(60s)
  const std::string lease = granted.size() > 22 ? granted.substr(6, 16) : "1234";
  ctl({"put", "zz/leased", "1", "--lease", lease});
  ctl({"lease", "keep-alive", lease, "--once"});
  ctl({"lease", "timetolive", lease, "--keys"});
  ctl({"lease", "list"});
  ctl({"lease", "revoke", lease});
  ctl({"lock", "zz/lock", "true"});
  ctl({"elect", "zz/election", "me"}, "", 1000);
  ctl({"compaction", "2"});
  ctl({"endpoint", "status"});
  ctl({"endpoint", "hashkv"});
  ctl({"member", "list"});
  ctl({"member", "remove", "1234"});
  ctl({"move-leader", "1234"});
  ctl({"alarm", "list"});
  ctl({"defrag"});
  ctl({"user", "list"});
}

Conversation json_call(const std::string& path, const std::string& body) {
  return {0,
          {"POST /v3/" + path + " HTTP/1.1\r\nHost: x\r\nContent-Length: " +
               std::to_string(body.size()) + "\r\n\r\n",
           body}};
}

bool reaches(const std::string& begin, const std::string& end, const std::string& prefix) {
  if (end.empty()) return begin.starts_with(prefix);
  const std::string behind = prefix + '\xff';
  return begin < behind && (end == std::string(1, '\0') || end > prefix);
}

bool harms(const etcd::rpc::TxnRequest& request, const std::string& prefix) {
  for (const auto* branch : {&request.success(), &request.failure()}) {
    for (const auto& operation : *branch) {
      const auto& deleted = operation.request_delete_range();
      if (operation.has_request_delete_range() &&
          reaches(deleted.key(), deleted.range_end(), prefix))
        return true;
      if (operation.request_put().key().starts_with(prefix)) return true;
      if (operation.has_request_txn() && harms(operation.request_txn(), prefix)) return true;
    }
  }
  return false;
}

}  // namespace

std::vector<Conversation> record_etcd(cluster::Nodes& nodes) {
  if (cluster::run({paths::etcdctl(), "version"}).exit_code != 0) return {};
  std::vector<std::uint16_t> ports;
  for (std::size_t i = 0; i < nodes.size(); ++i) ports.push_back(nodes.members().node(i).etcd_port);
  Taps taps(ports);
  use_etcdctl(taps.address(0));
  std::vector<Conversation> conversations = {
      json_call("kv/put", R"({"key":"enovYQ==","value":"MQ==","prev_kv":true})"),
      json_call("kv/range", R"({"key":"enovYQ==","range_end":"enow","limit":"3"})"),
      json_call("kv/deleterange", R"({"key":"enovYQ=="})"),
      json_call(
          "kv/txn",
          R"({"compare":[{"key":"enovYQ==","target":"MOD","result":"GREATER","mod_revision":"0"}],)"
          R"("success":[{"request_range":{"key":"enovYQ=="}}]})"),
      json_call("watch", R"({"create_request":{"key":"enovYQ==","start_revision":"2"}})"),
      json_call("lease/grant", R"({"TTL":"60"})"),
      json_call("maintenance/status", "{}"),
  };
  for (const auto& [from, stream] : taps.take()) conversations.push_back({0, split(stream)});
  return conversations;
}

void damage_fields(Conversation& said, base::Random& random) {
  std::vector<Message*> calls;
  for (Message& frame : said.messages) {
    if (frame.size() > kFrameHeader + kCallHeader && frame[3] == kData) calls.push_back(&frame);
  }
  if (calls.empty()) return;
  Message& frame = *calls[random.below(calls.size())];
  for (std::uint64_t i = random.between(1, 4); i > 0; --i) {
    const std::size_t at = random.between(kFrameHeader + kCallHeader, frame.size() - 1);
    switch (random.below(5)) {
      case 0:
        frame[at] = static_cast<char>(frame[at] ^ (1 << random.below(8)));
        break;
      case 1:
        frame[at] = static_cast<char>(random.next());
        break;
      case 2:  // a long number
        frame.insert(at, std::string(random.between(1, 11), '\xff'));
        break;
      case 3:  // a field twice, or nested in itself
        frame.insert(at, frame.substr(at, random.between(1, 200)));
        break;
      default:
        if (frame.size() > kFrameHeader + kCallHeader + 1) frame.erase(at, 1);
    }
  }
  put_number(frame, 0, 3, frame.size() - kFrameHeader);
  put_number(frame, kFrameHeader + 1, 4, frame.size() - kFrameHeader - kCallHeader);
}

bool would_harm(const Conversation& said, const std::string& prefix) {
  std::string all;
  for (const Message& message : said.messages) all += message;
  std::map<std::size_t, std::string> streams;
  for (const Message& frame : split(all)) {
    if (frame.size() <= kFrameHeader || frame[3] != kData) continue;
    streams[big_endian_at(frame, 5, 4)] += frame.substr(kFrameHeader);
  }
  for (const auto& [stream, bytes] : streams) {
    for (std::size_t at = 0; at + kCallHeader <= bytes.size();) {
      const std::size_t size = big_endian_at(bytes, at + 1, 4);
      const std::string body = bytes.substr(at + kCallHeader, size);
      at += kCallHeader + size;
      etcd::rpc::DeleteRangeRequest deletion;
      if (deletion.ParseFromString(body) && reaches(deletion.key(), deletion.range_end(), prefix))
        return true;
      etcd::rpc::TxnRequest transaction;
      if (transaction.ParseFromString(body) && harms(transaction, prefix)) return true;
    }
  }
  return false;
}

}  // namespace fuzz
