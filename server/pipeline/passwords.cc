#include "server/pipeline/passwords.h"

#include <algorithm>
#include <utility>

#include "server/pipeline/tokens.h"

namespace server {
namespace {

using base::Code;
using base::Status;

/// A login under an unknown name is checked against this, so that it takes as long as any other.
constexpr char kNoPassword[] = "";
/// For so long, the same password gets the same token again.
constexpr std::uint64_t kProofMs = 3'600'000;
/// The remembered password is forgotten after so many wrong ones. Comparing with it is quick, so an
/// attacker could otherwise guess at that speed.
constexpr int kMaxMisses = 20;
constexpr std::size_t kMaxVerdicts = 256;
/// Long enough for a client to repeat a login that has timed out.
constexpr std::uint64_t kVerdictMs = 60'000;

}  // namespace

Passwords::Passwords(const PipelinePorts& ports, Fresh fresh, Done done)
    : ports_(ports),
      salt_(ports.secrets.draw_token()),
      fresh_(std::move(fresh)),
      done_(std::move(done)) {}

/// A fast hash of a login. Nobody else can compute it, since its salt never leaves this process.
/// A name may hold any byte, so only its length can say where the password begins.
std::string Passwords::quick_hash(const LogInRequest& login) const {
  return ports_.secrets.hash_token(salt_ + std::to_string(login.user.size()) + ':' + login.user +
                                   login.password);
}

std::optional<std::string> Passwords::known_token(const LogInRequest& login) {
  const auto known = proofs_.find(login.user);
  if (known == proofs_.end()) return std::nullopt;
  if (known->second.hash != quick_hash(login)) {
    if (++known->second.misses == kMaxMisses) proofs_.erase(known);
    return std::nullopt;
  }
  if (ports_.scheduler.now_ms() < known->second.until_ms &&
      is_still_valid(ports_, login.user, known->second.token))
    return known->second.token;
  proofs_.erase(known);
  return std::nullopt;
}

std::vector<CallPtr> Passwords::remember(const LogInRequest& login, std::string token) {
  const std::string hash = quick_hash(login);
  proofs_[login.user] = {hash, std::move(token), ports_.scheduler.now_ms() + kProofMs};
  std::vector<CallPtr> same;
  for (const auto& [id, call] : calls_) {
    const auto* other = std::get_if<LogInRequest>(&call->body);
    if (other != nullptr && other->user == login.user && quick_hash(*other) == hash)
      same.push_back(call);
  }
  return same;
}

void Passwords::add(const CallPtr& call) {
  const Caller& caller = *call->caller;
  const auto* login = std::get_if<LogInRequest>(&call->body);
  const std::string& name = login != nullptr ? login->user : caller.author.user;
  // All names that belong to nobody share a queue. Otherwise invented names would get most turns.
  const bool is_user = ports_.status.rights()->users.contains(name);
  const std::string who = host_of(caller) + '\n' + (is_user ? name : "");
  calls_.emplace(++last_id_, call);
  if (const auto crowded_out = turns_.add(who, caller.connection->passwords++, last_id_)) {
    done_(calls_.extract(*crowded_out).mapped(),
          {{Code::kOverloaded, "too many passwords from this machine wait"}});
  }
  begin_next();
}

void Passwords::begin_next() {
  while (const auto id = turns_.take()) {
    if (calls_.at(*id)->has_ended()) {
      calls_.erase(*id);
      turns_.ended();
      continue;
    }
    // A new leader may not know a new user yet.
    fresh_([this, id = *id](const Status& told) {
      if (!told.is_ok()) return end(id, {told});
      const Call& call = *calls_.at(id);
      if (call.is<LogInRequest>()) return check(id, std::get<LogInRequest>(call.body));
      const Status may = kv::check(*ports_.status.rights(), call.caller->author);
      may.is_ok() ? hash(id, std::get<HashRequest>(call.body).password) : end(id, {may});
    });
  }
}

void Passwords::hash(std::uint64_t id, const std::string& password) {
  const auto made = std::make_shared<base::Result<std::string>>(std::string());
  ports_.passwords(
      [&secrets = ports_.secrets, made, password] { *made = secrets.hash_password(password); },
      [this, id, made] {
        end(id, {made->status(), made->is_ok() ? made->value() : ""});
      });
}

void Passwords::check(std::uint64_t id, const LogInRequest& login) {
  const auto rights = ports_.status.rights();
  const auto user = rights->users.find(login.user);
  const bool known = user != rights->users.end();
  const base::Index password_set = known ? user->second.password_set : base::Index();
  const std::string hash = known ? user->second.password : kNoPassword;
  const std::string question = quick_hash(login) + hash;
  const std::uint64_t now_ms = ports_.scheduler.now_ms();
  std::erase_if(verdicts_, [now_ms](const Verdict& each) { return each.until_ms <= now_ms; });
  const auto earlier = std::ranges::find(verdicts_, question, &Verdict::question);
  if (earlier != verdicts_.end()) return judge(id, earlier->fits, password_set);
  const auto fits = std::make_shared<base::Result<bool>>(false);
  ports_.passwords(
      [&secrets = ports_.secrets, fits, hash, password = login.password] {
        *fits = secrets.is_password(password, hash);
      },
      [this, id, fits, password_set, question] {
        if (!fits->is_ok()) return end(id, {fits->status()});
        if (verdicts_.size() == kMaxVerdicts) verdicts_.pop_front();
        verdicts_.push_back({question, fits->value(), ports_.scheduler.now_ms() + kVerdictMs});
        judge(id, fits->value(), password_set);
      });
}

void Passwords::judge(std::uint64_t id, bool fits, base::Index password_set) {
  if (fits) return end(id, {.status = Status::ok(), .password_set = password_set});
  const Call& call = *calls_.at(id);
  ports_.record.login_failed(*call.caller, std::get<LogInRequest>(call.body).user);
  end(id, {{Code::kUnauthenticated, "the name or the password is wrong"}});
}

void Passwords::end(std::uint64_t id, Worked worked) {
  turns_.ended();
  done_(calls_.extract(id).mapped(), std::move(worked));
  begin_next();
}

}  // namespace server
