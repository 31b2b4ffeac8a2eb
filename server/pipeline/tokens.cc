#include "server/pipeline/tokens.h"

#include <algorithm>
#include <cstdlib>

#include "kv/rights.h"

namespace server {
namespace {

constexpr std::size_t kMostBytes = 100;  // real ones have about 50

/// How long ago the token was given out or last renewed. nullopt: the user has no such token.
std::optional<std::uint64_t> age_ms(const kv::Rights& rights, const kv::Author& author,
                                    const std::string& hash, const kv::Position& position) {
  const auto user = rights.users.find(author.user);
  if (user == rights.users.end()) return std::nullopt;
  const std::vector<kv::Login>& logins = user->second.logins;
  const auto newest = std::find_if(logins.rbegin(), logins.rend(),
                                   [&](const kv::Login& each) { return each.hash == hash; });
  if (newest == logins.rend()) return std::nullopt;
  const std::uint64_t now_ms = position.time.milliseconds();
  return now_ms - std::min(now_ms, newest->time.milliseconds());
}

}  // namespace

std::optional<base::Result<kv::Author>> find_login(const PipelinePorts& ports,
                                                   const std::string& token) {
  const base::Status invalid(base::Code::kUnauthenticated, "the token is not valid any more");
  if (token.size() > kMostBytes) return base::Result<kv::Author>(invalid);
  const std::size_t dot = token.find('.');
  // Read first: rights are published before the position that they belong to.
  const kv::Position position = ports.status.position();
  const std::uint64_t index =
      dot == std::string::npos ? 0 : std::strtoull(token.c_str() + dot + 1, nullptr, 10);
  if (index > position.applied.value) return std::nullopt;
  const std::string hash = token_hash(ports.secrets, token);
  const auto rights = ports.status.rights();
  // The time is given as 0, since kv would let a renewed token expire by its first login. Its age
  // is checked below.
  const auto found = kv::find_login(*rights, hash, {});
  if (found && age_ms(*rights, *found, hash, position) <= kv::kLoginLastsMs)
    return base::Result<kv::Author>(*found);
  return base::Result<kv::Author>(invalid);
}

bool is_still_valid(const PipelinePorts& ports, const std::string& user, const std::string& token) {
  const kv::Position position = ports.status.position();
  const auto age =
      age_ms(*ports.status.rights(), {.user = user}, token_hash(ports.secrets, token), position);
  return age && *age <= kv::kLoginLastsMs;
}

std::string token_hash(const SecretsPort& secrets, const std::string& token) {
  return secrets.hash_token(token.substr(0, token.find('.')));
}

std::optional<kv::LogIn> login_renewal(const PipelinePorts& ports, const kv::Author& author,
                                       const std::string& hash) {
  const kv::Position position = ports.status.position();
  const std::uint64_t age = age_ms(*ports.status.rights(), author, hash, position).value_or(0);
  if (age <= kv::kLoginLastsMs / 2 || age > kv::kLoginLastsMs) return std::nullopt;
  return kv::LogIn{author.user, author.password_set, hash};
}

}  // namespace server
