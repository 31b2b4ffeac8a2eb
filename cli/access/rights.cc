#include "cli/access/rights.h"

#include "base/text.h"
#include "cli/command/escape.h"
#include "cli/command/report.h"

namespace client::ctl {

int change_rights(const Global& global, const std::string& what,
                  const std::vector<kv::RightsOperation>& changes, const std::string& done) {
  auto client = BlockingClient::open(global);
  if (!client.is_ok()) return fail(what, client.status(), global.format);
  kv::Transaction transaction;
  for (const kv::RightsOperation& each : changes) transaction.then.emplace_back(each);
  const Outcome outcome = client.value()->write(std::move(transaction));
  if (!outcome.status.is_ok()) return fail(what, outcome, global.format);
  return print(stdout, global.format == Format::kJson ? "{}\n" : base::printable(done) + "\n",
               kExitOk);
}

base::Result<kv::UsersResult> read_users(const Global& global, kv::UsersOperation asked) {
  auto client = BlockingClient::open(global);
  if (!client.is_ok()) return client.status();
  Outcome outcome =
      read_users(client.value()->reader(Consistency::kLinearizable), std::move(asked));
  if (!outcome.status.is_ok()) return outcome.status;
  return std::get<kv::UsersResult>(std::move(outcome.result.results.at(0)));
}

std::vector<std::string> describe(const kv::Role& role, bool hex) {
  std::vector<std::string> lines;
  const auto shown = [&](const std::string& key) { return hex ? escape(key) : key; };
  for (const kv::Permission& each : role.permissions) {
    const char* access = each.read && each.write ? "readwrite" : each.read ? "read" : "write";
    std::string line = std::string(access) + " ";
    if (each.range.end.empty()) {
      line += shown(each.range.begin);
    } else if (each.range.end == kv::kToTheEnd) {
      line += each.range.begin == kv::kToTheEnd ? "all keys"
                                                : "from " + shown(each.range.begin) + " on";
    } else {
      line += "[" + shown(each.range.begin) + ", " + shown(each.range.end) + ")";
    }
    lines.push_back(line);
  }
  for (const NamedRight& each : kNamedRights)
    if ((role.rights & each.right) != 0) lines.emplace_back(each.name);
  if (role.name == "root") lines.emplace_back("everything");
  return lines;
}

}  // namespace client::ctl
