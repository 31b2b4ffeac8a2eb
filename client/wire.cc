#include "client/wire.h"

#include <kj/exception.h>

#include "client/channel.h"
#include "schema/codec.h"
#include "schema/members_codec.h"
#include "schema/status_codec.h"

namespace client {

base::Status read_message(const std::function<void()>& read) {
  KJ_IF_MAYBE (damage, kj::runCatchingExceptions([&] { read(); })) {
    return base::Status(base::Code::kProtocol, "a damaged message came: " + describe(*damage));
  }
  return base::Status::ok();
}

Outcome read_outcome(schema::Outcome::Reader from) {
  Outcome outcome;
  outcome.header = schema::read(from.getHeader());
  outcome.repeated = from.getRepeated();
  outcome.recorded = from.getRecorded();
  outcome.members = schema::read(from.getMembers());
  outcome.secret = schema::text(from.getSecret());
  outcome.status = schema::read_status(from);
  if (!outcome.status.is_ok()) return outcome;
  outcome.lacks_results = from.getDetail().size() > 0;
  outcome.open_change = schema::text(from.getOpenChange());
  auto result = schema::read(from.getResult());
  if (result.is_ok())
    outcome.result = std::move(result).value();
  else
    outcome.status = base::Status(base::Code::kProtocol, result.status().detail());
  return outcome;
}

}  // namespace client
