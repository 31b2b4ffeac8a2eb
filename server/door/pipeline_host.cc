#include "server/door/pipeline_host.h"

#include <utility>

#include "base/clock.h"
#include "base/system_random.h"
#include "base/wire_names.h"
#include "net/password.h"
#include "server/door/bcrypt.h"
#include "server/status/ack_flag_file.h"
#include "server/threads/apply_thread.h"

namespace server {
namespace {

/// It has no state, and outlives all threads.
class SystemSecrets final : public SecretsPort {
  base::Result<std::uint64_t> draw_number() override { return base::system_random(); }
  std::string draw_token() override { return net::draw_token(); }
  std::string hash_token(const std::string& token) const override { return net::hash_token(token); }
  base::Result<std::string> hash_password(const std::string& password) const override {
    return net::hash_password(password);
  }
  base::Result<bool> is_password(const std::string& password,
                                 const std::string& hash) const override {
    if (net::is_bcrypt(hash)) return is_bcrypt_password(password, hash);
    return net::is_password(password, hash);
  }
} system_secrets;

void warn_of_ack_flag(LogSink& lines, const std::string& reason) {
  lines.write(LogLevel::kWarn, "cannot record that acknowledgements may be ahead of the log",
              {{"effect", "after a crash, serializable reads here may lack the newest writes"},
               {"reason", reason}});
}

}  // namespace

PipelineHost::PipelineHost(net::Loop& loop, const PipelineOptions& options, Shared& shared,
                           Threads threads, DoorCounters& counters)
    : shared_(shared),
      counters_(counters),
      threads_(std::move(threads)),
      survey_(loop, shared),
      traces_(shared.config.name, shared.timelines,
              [this](base::MemberId id) { return known_member(shared_, id).name; }),
      forwarder_(loop, shared, !shared.config.listen_etcd.empty(),
                 [this](std::uint64_t attempt, Answer&& answer) {
                   pipeline_.forwarded(attempt, std::move(answer));
                 }),
      pipeline_(options,
                {.scheduler = *this,
                 .status = status_,
                 .replica = *this,
                 .leader = forwarder_,
                 .secrets = system_secrets,
                 .record = *this,
                 .passwords = threads_.passwords,
                 .reader = threads_.reader},
                counters),
      identities_(loop.timer(), pipeline_),
      tasks_(*this) {}

void PipelineHost::tick(std::uint64_t now_ms) {
  identities_.tick(now_ms);
  failed_logins_.tick(now_ms);
  if (!shared_.config.listen_etcd.empty()) survey_.tick(now_ms);
  pipeline_.tick(now_ms);
  follow_overload(now_ms);
}

void PipelineHost::follow_overload(std::uint64_t now_ms) {
  auto bottleneck = shared_.board.read()->observer.bottleneck;
  if (!bottleneck && status_.apply_waits_us() > std::uint64_t{AdmissionLimits().wait_ms} * 1000)
    bottleneck = health::Stage::kApply;
  overload_.tick(now_ms, {pipeline_.holds_back(), bottleneck, counters_.served_calls,
                          counters_.written_bytes});
  const std::optional<health::Overload>& now = overload_.overload();
  if (std::exchange(counters_.overload, now).has_value() == now.has_value()) return;
  const char* what = now ? base::event::kOverloaded : base::event::kOverloadEnded;
  const std::string reason = now ? describe(*now) : "";
  shared_.journal.add({base::wall_ms(), what, 0, "", reason});
  shared_.lines.write(LogLevel::kInfo, what, {{"reason", reason}});
}

std::vector<client::EndpointReport> PipelineHost::report() const {
  std::vector<client::EndpointReport> all = forwarder_.report();
  all.insert(all.begin(), pipeline_.report())->address = shared_.config.listen_client.to_string();
  return all;
}

std::uint64_t PipelineHost::now_us() const {
  return base::boot_us();
}

void PipelineHost::flush_soon() {
  tasks_.add(kj::evalLast([this] { pipeline_.flush(); }));
}

std::shared_ptr<void> PipelineHost::count(std::size_t bytes) {
  return threads_.apply.count(bytes);
}

void PipelineHost::read_failed(const base::Status& status) {
  threads_.apply.read_failed(status);
}

void PipelineHost::store_ack_flag(bool raised, std::function<void(bool)> then) {
  const auto stored = std::make_shared<bool>();
  threads_.ack_flag(
      [&shared = shared_, raised, stored] {
        const auto status = server::store_ack_flag(shared.member_directory, raised);
        *stored = status.is_ok();
        if (raised && !*stored) warn_of_ack_flag(shared.lines, status.to_string());
      },
      [stored, then = std::move(then)] { then(*stored); });
}

void PipelineHost::ack_flag_is_overdue(std::uint64_t waited_ms) {
  warn_of_ack_flag(shared_.lines,
                   "the disk has not answered for " + std::to_string(waited_ms) + " ms");
}

void PipelineHost::audit(const Caller& caller, const std::vector<std::string>& changes,
                         const base::Status& outcome) {
  server::audit(shared_.lines, caller, changes, outcome);
}

void PipelineHost::login_failed(const Caller& caller, const std::string& user) {
  failed_logins_.add(caller, user, now_ms());
}

void PipelineHost::ended(const EndedRequest& request) {
  if (request.status.is_ok()) {
    (request.kind == "write" ? shared_.write_times : shared_.read_times)
        .record_us(request.ended_us - request.began_us);
  }
  traces_.ended(request);
}

void PipelineHost::taskFailed(kj::Exception&& exception) {
  CHECK(false, exception.getDescription().cStr());
}

}  // namespace server
