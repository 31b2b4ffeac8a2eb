#include "net/accounts.h"

#include <utility>

namespace net {
namespace {

std::vector<uid_t>& accounts_of_process() {
  static std::vector<uid_t> accounts;
  return accounts;
}

}  // namespace

void serve_only_accounts(std::vector<uid_t> accounts) {
  accounts_of_process() = std::move(accounts);
}

const std::vector<uid_t>& served_accounts() {
  return accounts_of_process();
}

}  // namespace net
