#include "cli/playground/page_key.h"

#include <nlohmann/json.hpp>

#include "base/cause.h"
#include "cli/command/bad_argument.h"
#include "cli/command/print.h"
#include "cli/playground/state.h"

namespace client::ctl::playground {
namespace {

std::string visitors_key() {
  return kOwnPrefix + "page/yours";
}

std::string json_of_key_call(const Outcome& outcome, bool is_put) {
  if (!outcome.status.is_ok()) {
    const bool is_open = is_put && outcome.status.applied() != base::Applied::kNo;
    return json_line(
        {{"outcome", is_open ? "unknown" : "failed"}, {"error", base::cause_of(outcome.status)}});
  }
  nlohmann::ordered_json json = {{"outcome", "ok"}, {"revision", outcome.result.revision.value}};
  for (const auto& result : outcome.result.results) {
    const auto* found = std::get_if<kv::RangeResult>(&result);
    if (found != nullptr && !found->items.empty()) json["value"] = found->items.front().value;
  }
  return json_line(json);
}

}  // namespace

base::Result<KeyCall> parse_key_call(const std::string& text, std::size_t members) {
  try {
    const auto json = nlohmann::json::parse(text);
    KeyCall call;
    if (!json.at("member").is_number_unsigned() || json.at("member").get_to(call.member) >= members)
      return bad("there is no such member");
    if (json.contains("put")) call.value = json.at("put").get<std::string>();
    if (json.value("serializable", false)) call.consistency = Consistency::kSerializable;
    return call;
  } catch (const nlohmann::json::exception& error) {
    return bad(std::string("this is no put and no get: ") + error.what());
  }
}

PageKey::PageKey(net::Loop& loop, const Options& options) {
  constexpr std::uint32_t kTimeoutMs = 3000;  // a person waits for the answer
  for (const std::string& endpoint : options.endpoints) {
    Options pinned = options;
    pinned.endpoints = {endpoint};
    pinned.pinned = pinned.pinned_forwards = true;
    pinned.choose_timeout(kTimeoutMs);
    clients_.push_back(Client::make(loop, pinned).value());
    // A write that changes nothing opens the session. Without one, a put would never get into the
    // log of a leader that is cut off.
    const kv::DeleteOperation nothing{{visitors_key() + "/none", ""}};
    openings_.push_back(
        clients_.back()->write({.then = {nothing}}).ignoreResult().eagerlyEvaluate(nullptr));
  }
}

kj::Promise<std::string> PageKey::call(const KeyCall& call) {
  Client& client = *clients_.at(call.member);
  auto done = call.value ? client.put(visitors_key(), *call.value)
                         : client.get(visitors_key(), call.consistency);
  return done.then([is_put = call.value.has_value()](Outcome&& outcome) {
    return json_of_key_call(outcome, is_put);
  });
}

}  // namespace client::ctl::playground
