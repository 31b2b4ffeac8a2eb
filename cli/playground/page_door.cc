#include "cli/playground/page_door.h"

#include <random>
#include <string_view>
#include <utility>

#include <kj/compat/http.h>
#include <kj/encoding.h>
#include <nlohmann/json.hpp>

#include "base/ids.h"
#include "cli/command/print.h"
#include "cli/playground/page_files.h"
#include "cli/playground/story/player.h"
#include "lab/act.h"
#include "net/connection.h"
#include "net/http_guard.h"

namespace client::ctl::playground {
namespace {

using kj::HttpMethod;

constexpr std::uint32_t kMostConnections = 64;
constexpr std::uint64_t kBetweenFramesMs = 30;
/// The page loads nothing from elsewhere, runs no script but its own, and stands in no frame of
/// another page.
constexpr char kPolicy[] =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

struct Answer {
  unsigned status = 200;
  const char* status_text = "OK";
  std::string type = "text/plain; charset=utf-8";
  std::string body;
};

Answer refusal(const std::string& why) {
  return {.status = 403, .status_text = "Forbidden", .body = why + "\n"};
}

std::string type_of(std::string_view file) {
  if (file.ends_with(".js")) return "text/javascript; charset=utf-8";
  return file.ends_with(".css") ? "text/css; charset=utf-8" : "text/html; charset=utf-8";
}

/// 128 random bits.
std::string make_token() {
  std::random_device device;
  std::string token;
  for (int i = 0; i < 2; ++i)
    token += base::to_hex(static_cast<std::uint64_t>(device()) << 32 | device());
  return token;
}

/// Takes as long for every guess, so that the time does not tell how much of it was right.
bool begins_with(std::string_view text, std::string_view secret) {
  if (text.size() < secret.size()) return false;
  unsigned char difference = 0;
  for (std::size_t i = 0; i < secret.size(); ++i)
    difference |= static_cast<unsigned char>(text[i] ^ secret[i]);
  return difference == 0;
}

}  // namespace

class PageDoor::Impl final : public kj::HttpService, private kj::TaskSet::ErrorHandler {
 public:
  Impl(net::Loop& loop, PagePorts ports, kj::HttpHeaderTable::Builder builder = {})
      : loop_(loop),
        ports_(std::move(ports)),
        origin_(builder.add("Origin")),
        site_(builder.add("Sec-Fetch-Site")),
        order_(builder.add("Holdfast-Order")),
        key_(builder.add("Holdfast-Key")),
        play_(builder.add("Holdfast-Play")),
        headers_(builder.build()),
        server_(loop.timer(), *headers_, *this),
        connections_(*this) {}

  base::Status listen() {
    auto listener = net::Listener::listen(
        loop_, {"127.0.0.1", 0}, kMostConnections,
        [this](std::shared_ptr<net::Socket> socket) {
          // The page sends one byte more of a file that is too large.
          auto stream = net::guard_http(net::byte_stream(std::move(socket)),
                                        ports_.play ? kMostScenarioBytes + 1 : 0);
          connections_.add(server_.listenHttp(kj::mv(stream)));
        },
        net::Admits::kPlain);
    if (!listener.is_ok()) return listener.status();
    listener_ = std::move(listener).value();
    host_ = "127.0.0.1:" + std::to_string(listener_->port());
    address_ = "http://" + host_ + root_;
    return {};
  }

  const std::string& address() const { return address_; }

  kj::Promise<void> request(HttpMethod method, kj::StringPtr url, const kj::HttpHeaders& headers,
                            kj::AsyncInputStream& body, Response& response) override {
    const std::string path(url.cStr());
    const std::string why = why_not(path, headers);
    if (!why.empty()) return send(refusal(why), response);
    const std::string name = path.substr(root_.size());
    if (method == HttpMethod::POST && name == "order" && ports_.carry_out)
      return order(headers, response);
    if (method == HttpMethod::POST && name == "key" && ports_.call_key)
      return key(headers, response);
    if (method == HttpMethod::POST && name == "play" && ports_.play)
      return play(headers, body, response);
    if (method != HttpMethod::GET)
      return send({.status = 405, .status_text = "Method Not Allowed", .body = "GET only\n"},
                  response);
    return name == "frames" ? stream(response) : send(file(name), response);
  }

 private:
  /// What a page has got so far.
  struct Viewer {
    kj::Own<kj::AsyncOutputStream> stream;
    FrameLog::Place place = {};
    std::string text = {};  // on its way
  };

  static std::string value_of(const kj::HttpHeaders& headers, kj::HttpHeaderId id) {
    KJ_IF_MAYBE (value, headers.get(id)) {
      return value->cStr();
    }
    return "";
  }

  /// Why this request is refused; empty: it comes from the page, or from the user.
  std::string why_not(const std::string& path, const kj::HttpHeaders& headers) const {
    if (value_of(headers, kj::HttpHeaderId::HOST) != host_)
      return "the Host header must be " + host_;
    const std::string origin = value_of(headers, origin_), site = value_of(headers, site_);
    if (!origin.empty() && origin != "http://" + host_)
      return "requests of other web pages are refused";
    if (!site.empty() && site != "same-origin" && site != "none")
      return "links of other web pages are refused; type the address, or paste it";
    if (!begins_with(path, root_))
      return std::string("the token is missing or wrong; `holdfast ") +
             (ports_.carry_out ? "playground page" : "page") + "` prints the whole address";
    return "";
  }

  void add_headers(const std::string& type, kj::HttpHeaders& to) const {
    to.set(kj::HttpHeaderId::CONTENT_TYPE, kj::heapString(type.c_str(), type.size()));
    to.add("Content-Security-Policy", kPolicy);
    to.add("X-Content-Type-Options", "nosniff");
    to.add("Referrer-Policy", "same-origin");  // the address has the token
    to.add("Cross-Origin-Resource-Policy", "same-origin");
    to.add("Cache-Control", "no-store");
  }

  kj::Promise<void> send(const Answer& answer, Response& response) const {
    kj::HttpHeaders headers(*headers_);
    add_headers(answer.type, headers);
    auto stream = response.send(answer.status, kj::StringPtr(answer.status_text), headers,
                                answer.body.size());
    auto body = kj::heapString(answer.body.data(), answer.body.size());
    auto written = stream->write(body.begin(), body.size());
    return written.attach(kj::mv(body), kj::mv(stream));
  }

  Answer file(const std::string& name) const {
    if (name == "run.scenario" && ports_.saved) return {.body = ports_.saved()};
    // Tells the page what it shows.
    if (name == "cluster.js" && ports_.names != nullptr)
      return {.type = type_of(name),
              .body = "const PLAYGROUND = " +
                      json_line({{"names", *ports_.names}, {"read_only", true}})};
    if (name == "cluster.js")
      return {.type = type_of(name),
              .body = "const PLAYGROUND = { members: " + std::to_string(ports_.members) +
                      ", clients: " + std::to_string(ports_.clients) +
                      ", time_scale: " + std::to_string(ports_.time_scale) + " };\n"};
    for (const PageFile& each : page_files())
      if (each.name == (name.empty() ? "index.html" : name))
        return {.type = type_of(each.name), .body = std::string(each.text)};
    return {.status = 404, .status_text = "Not Found", .body = "there is no such file\n"};
  }

  kj::Promise<void> order(const kj::HttpHeaders& headers, Response& response) {
    const std::string line = value_of(headers, order_);
    const auto parsed = lab::parse_order(line);
    if (!parsed.is_ok())
      return send({.status = 400, .status_text = "Bad Request", .body = parsed.status().detail()},
                  response);
    return ports_.carry_out(line).then([this, &response](base::Result<std::string>&& done) {
      if (done.is_ok()) return send({.body = done.value()}, response);
      return send({.status = 409, .status_text = "Conflict", .body = done.status().detail()},
                  response);
    });
  }

  kj::Promise<void> key(const kj::HttpHeaders& headers, Response& response) {
    const auto call = parse_key_call(value_of(headers, key_), ports_.members);
    if (!call.is_ok())
      return send({.status = 400, .status_text = "Bad Request", .body = call.status().detail()},
                  response);
    return ports_.call_key(call.value()).then([this, &response](std::string&& json) {
      return send({.type = "application/json", .body = std::move(json)}, response);
    });
  }

  /// The header is "stop", "lesson NAME" or "file NAME", with the name as in a URL.
  kj::Promise<void> play(const kj::HttpHeaders& headers, kj::AsyncInputStream& body,
                         Response& response) {
    const std::string words = value_of(headers, play_);
    const bool is_lesson = words.starts_with("lesson ");
    if (words == "stop") {
      ports_.stop();
      return send({}, response);
    }
    if (!is_lesson && !words.starts_with("file "))
      return send({.status = 400, .status_text = "Bad Request", .body = "name a scenario\n"},
                  response);
    const kj::StringPtr encoded(words.c_str() + words.find(' ') + 1);
    std::string name = kj::decodeUriComponent(encoded).cStr();
    return body.readAllBytes().then([this, &response, is_lesson, name](kj::Array<kj::byte>&& text) {
      ports_.play(name, is_lesson, std::string(text.begin(), text.end()));
      return send({}, response);
    });
  }

  kj::Promise<void> stream(Response& response) {
    kj::HttpHeaders headers(*headers_);
    add_headers("text/event-stream", headers);
    auto viewer = kj::heap<Viewer>(Viewer{response.send(200, "OK"_kj, headers)});
    Viewer& same = *viewer;
    return send_frames(same).attach(kj::mv(viewer));
  }

  /// Ends when the connection does.
  kj::Promise<void> send_frames(Viewer& viewer) {
    ports_.watched();
    viewer.text = ports_.frames->read(viewer.place);
    auto written = viewer.text.empty()
                       ? kj::Promise<void>(kj::READY_NOW)
                       : viewer.stream->write(viewer.text.data(), viewer.text.size());
    return written
        .then([this] { return loop_.timer().afterDelay(kBetweenFramesMs * kj::MILLISECONDS); })
        .then([this, &viewer] { return send_frames(viewer); });
  }

  /// A page that was closed needs no reaction.
  void taskFailed(kj::Exception&&) override {}

  net::Loop& loop_;
  const PagePorts ports_;
  const std::string root_ = "/" + make_token() + "/";
  const kj::HttpHeaderId origin_, site_, order_, key_, play_;
  const kj::Own<kj::HttpHeaderTable> headers_;
  std::string host_, address_;
  kj::HttpServer server_;
  kj::TaskSet connections_;
  std::unique_ptr<net::Listener> listener_;
};

PageDoor::PageDoor(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
PageDoor::~PageDoor() = default;

base::Result<std::unique_ptr<PageDoor>> PageDoor::open(net::Loop& loop, PagePorts ports) {
  auto impl = std::make_unique<Impl>(loop, std::move(ports));
  const base::Status status = impl->listen();
  if (!status.is_ok()) return status;
  return std::unique_ptr<PageDoor>(new PageDoor(std::move(impl)));
}
const std::string& PageDoor::address() const {
  return impl_->address();
}

}  // namespace client::ctl::playground
