// A request on an HTTP/2 connection that is no gRPC: a page, or a call of the JSON API. Runs on the
// thread of the port.
#pragma once

#include <functional>
#include <string>

#include "etcd/transport/http2_stream.h"
#include "etcd/transport/json.h"

namespace etcd {

/// Without TLS it is refused with status 415, as in etcd.
class HttpStream final : public Http2Stream, private HttpResponse {
 public:
  HttpStream(Peer& peer, RequestHead head, std::function<void()> changed)
      : peer_(peer), head_(std::move(head)), changed_(std::move(changed)), held_(peer.memory) {}

  void begin() override;
  void data(std::string_view bytes) override;
  std::size_t handle_request() override;
  const Headers& head() const override { return response_head_; }
  bool finished() const override { return finished_; }
  bool is_cut_short() const override { return cut_short_; }
  std::size_t waiting_bytes() const override { return waiting_.size(); }
  std::size_t take_answer(std::uint8_t* to, std::size_t size) override;
  bool streams() const override { return streams_; }

 private:
  void send_head(unsigned status, const std::string& type,
                 std::optional<std::size_t> size) override;
  kj::Promise<void> write(Rope text) override;
  kj::Promise<void> client_gone() override { return kj::NEVER_DONE; }  // this object ends then
  bool waits_for_client() const override { return !started_ || waiting_bytes() > 0; }
  void start(kj::Promise<void> answered);
  void count();

  Peer& peer_;
  RequestHead head_;
  const std::function<void()> changed_;
  std::string body_;
  bool started_ = false;  // the answer; more of the request means nothing then
  bool streams_ = false;
  bool finished_ = false;
  bool cut_short_ = false;
  Headers response_head_;
  Rope waiting_;  // of the answer
  kj::Own<kj::PromiseFulfiller<void>> taken_;
  HeldBytes held_;
  kj::Promise<void> task_ = nullptr;  // last, so that it goes before what it uses
};

}  // namespace etcd
