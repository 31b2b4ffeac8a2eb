#include "server/door/tokens.h"

#include <cstdlib>

#include "kv/rights.h"
#include "net/password.h"

namespace server {
namespace {

constexpr std::size_t kMostBytes = 100;  // real ones have about 50
/// A member that is so many entries behind does not wait for a login.
constexpr std::uint64_t kFarAhead = 1'000'000;

}  // namespace

std::optional<base::Result<kv::Author>> find_login(const Shared& shared, const std::string& token) {
  const base::Status invalid(base::Code::kUnauthenticated, "the token is not valid any more");
  if (token.size() > kMostBytes) return base::Result<kv::Author>(invalid);
  const std::size_t dot = token.find('.');
  // Read first: rights are published before the position that they belong to.
  const kv::Position position = shared.board.read()->replica.position;
  const std::uint64_t index =
      dot == std::string::npos ? 0 : std::strtoull(token.c_str() + dot + 1, nullptr, 10);
  const std::uint64_t applied = position.applied.value;
  if (index > applied) {  // so this member cannot know it yet, and need not search for it
    if (index - applied > kFarAhead) return base::Result<kv::Author>(invalid);
    return std::nullopt;
  }
  const std::string hash = net::hash_token(token.substr(0, dot));
  if (const auto found = kv::find_login(*shared.rights.read(), hash, position.time)) {
    return base::Result<kv::Author>(*found);
  }
  return base::Result<kv::Author>(invalid);
}

}  // namespace server
