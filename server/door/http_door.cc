#include "server/door/http_door.h"

#include <kj/compat/http.h>
#include <algorithm>

#include <string>
#include <utility>

#include "base/clock.h"
#include "base/text.h"
#include "net/http_guard.h"
#include "server/pipeline/pipeline.h"
#include "server/process/certificates.h"
#include "server/status/health_page.h"
#include "server/status/node_metrics.h"

namespace server {
namespace {

/// "ok", or a line for each condition.
Page ready_page(const std::vector<health::Condition>& conditions) {
  Page page;
  for (const health::Condition& each : conditions)
    page.body += base::printable(health::to_string(each)) + "\n";
  if (conditions.empty()) {
    page.body = "ok\n";
  } else {
    page.status = 503;
    page.status_text = "Service Unavailable";
  }
  return page;
}

/// "/readyz?for=read" becomes "/readyz" and "for=read".
std::pair<std::string, std::string> split_url(kj::StringPtr url) {
  const std::string text(url.cStr());
  const std::size_t mark = text.find('?');
  if (mark == std::string::npos) return {text, ""};
  return {text.substr(0, mark), text.substr(mark + 1)};
}

}  // namespace

class HttpDoor::Impl final : public kj::HttpService {
 public:
  Impl(kj::Timer& timer, const Shared& shared, DoorCounters& counters, const Pipeline& pipeline)
      : shared_(shared),
        counters_(counters),
        pipeline_(pipeline),
        headers_(kj::HttpHeaderTable::Builder().build()),
        server_(timer, *headers_, *this) {}

  kj::Promise<void> serve(kj::Own<kj::AsyncIoStream> stream) {
    return server_.listenHttp(net::guard_http(kj::mv(stream)));
  }

  kj::Promise<void> request(kj::HttpMethod method, kj::StringPtr url, const kj::HttpHeaders&,
                            kj::AsyncInputStream&, Response& response) override {
    ++counters_.http_requests;
    const bool options = method == kj::HttpMethod::OPTIONS;
    const bool reads = method == kj::HttpMethod::GET || method == kj::HttpMethod::HEAD || options;
    const auto [path, query] = split_url(url);
    Page page = reads
                    ? make(path, query)
                    : Page{405, "Method Not Allowed", "text/plain", "only GET, HEAD and OPTIONS\n"};
    // HAProxy checks health with OPTIONS, by default of the path "/".
    if (options && page.status == 404) page = {};
    if (options) page.body.clear();
    kj::HttpHeaders headers(*headers_);
    headers.set(kj::HttpHeaderId::CONTENT_TYPE, kj::StringPtr(page.type));
    auto stream =
        response.send(page.status, kj::StringPtr(page.status_text), headers, page.body.size());
    if (method == kj::HttpMethod::HEAD || options) return kj::READY_NOW;
    auto body = kj::heapString(page.body.data(), page.body.size());
    auto written = stream->write(body.begin(), body.size());
    return written.attach(kj::mv(body), kj::mv(stream));
  }
  Page page(const std::string& url) const {
    const auto [path, query] = split_url(url.c_str());
    return make(path, query);
  }

 private:
  /// The query `for=write`, `for=read`, `for=stale` or `for=vote` says what the member must be
  /// ready for. Without it, that is writes.
  Page readyz(const std::string& query) const {
    constexpr std::string_view kFor = "&for=";
    const std::string parts = "&" + query + "&";
    const std::size_t at = parts.find(kFor);
    const std::size_t begin = at + kFor.size();
    const std::string word =
        at == std::string::npos ? "write" : parts.substr(begin, parts.find('&', begin) - begin);
    if (word == "vote") return ready_to_vote();
    const auto purpose = purpose_of(word);
    if (!purpose) return {400, "Bad Request", "text/plain", "for= is write, read, stale or vote\n"};
    const auto conditions = hindering(shared_, *purpose);
    const base::Status refusal = why_no_stale_reads(shared_.board.read()->replica.core);
    if (!conditions.empty() || refusal.is_ok()) return ready_page(conditions);
    return {503, "Service Unavailable", "text/plain", refusal.detail() + "\n"};
  }

  /// Whether another voter may stop now. A full disk does not count: deletes must get through.
  Page ready_to_vote() const {
    Page page = readyz("for=read");
    if (page.status == 200) page = votes();
    const auto status = shared_.board.read();
    const raft::CoreStatus& core = status->replica.core;
    // Those who vote on both sides of a change stay ready, or clients would find nobody.
    const auto& outgoing = core.configuration.outgoing;
    if (page.status != 200 || outgoing.empty() ||
        std::ranges::count(outgoing, shared_.config.self, &raft::Member::id) > 0)
      return page;
    return {503, "Service Unavailable", "text/plain", "this member is only becoming a voter\n"};
  }

  /// The etcd port cannot warn of a state that a restart has set back, so it needs a leader then.
  Page serializable_read() const {
    const auto status = shared_.board.read();
    const bool lacks_writes = status->replica.last_write.is_missing_at(status->replica.position);
    return readyz(lacks_writes || pipeline_.may_lack_earlier_writes() ? "for=read" : "for=stale");
  }

  /// Fails only if a restart would help. That needs no other member and no disk, so a lost quorum
  /// does not get healthy processes killed.
  Page livez() const {
    const std::uint64_t loop_ms = shared_.activities.loop.at_ms.load(std::memory_order_relaxed);
    const auto dead = stuck(shared_.config.self, loop_ms, base::boot_ms(), shared_.limits.dead_ms);
    return ready_page(dead ? std::vector{*dead} : std::vector<health::Condition>());
  }

  /// Fails if this member's state is known to be wrong or incomplete.
  Page corruption() const {
    std::vector<health::Condition> found = conditions_of(shared_);
    std::erase_if(found, [this](const health::Condition& each) {
      return each.subject != shared_.config.self ||
             (each.kind != health::ConditionKind::kDiverged &&
              each.kind != health::ConditionKind::kQuarantined);
    });
    return ready_page(found);
  }

  Page health_report(const HealthQuery& query) const {
    const Page verdict = query.needs_quorum ? readyz("for=read") : Page();
    return {verdict.status, verdict.status_text, "application/json", health_page(shared_, query)};
  }

  Page votes() const {
    const auto status = shared_.board.read();
    if (status->replica.core.configuration.find_voter(shared_.config.self) != nullptr)
      return ready_page({});
    return {503, "Service Unavailable", "text/plain", "this member does not vote\n"};
  }

  /// The paths with two parts are etcd's single checks.
  Page make(const std::string& path, const std::string& query) const {
    if (path == "/livez" || path == "/livez/serializable_read") return livez();
    if (path == "/readyz") return readyz(query);
    if (path == "/readyz/linearizable_read") return readyz("for=read");
    if (path == "/readyz/serializable_read") return serializable_read();
    if (path == "/readyz/data_corruption") return corruption();
    if (path == "/readyz/non_learner") return votes();
    if (path == "/health") return health_report(parse_health_query(query));
    if (path == "/metrics") {
      return {200, "OK", "text/plain; version=0.0.4; charset=utf-8",
              node_metrics(shared_, counters_) + certificate_metrics()};
    }
    if (path == "/version") {
      return {200, "OK", "application/json", "{\"version\":\"" HOLDFAST_VERSION "\"}\n"};
    }
    return {404, "Not Found", "text/plain; charset=utf-8",
            "no such page; there are /livez /readyz /health /metrics /version\n"};
  }

  const Shared& shared_;
  DoorCounters& counters_;
  const Pipeline& pipeline_;
  kj::Own<kj::HttpHeaderTable> headers_;
  kj::HttpServer server_;
};

HttpDoor::HttpDoor(kj::Timer& timer, const Shared& shared, DoorCounters& counters,
                   const Pipeline& pipeline)
    : impl_(std::make_unique<Impl>(timer, shared, counters, pipeline)) {}
HttpDoor::~HttpDoor() = default;

Page HttpDoor::page(const std::string& url) const {
  return impl_->page(url);
}

kj::Promise<void> HttpDoor::serve(kj::Own<kj::AsyncIoStream> stream) {
  return impl_->serve(kj::mv(stream));
}

}  // namespace server
