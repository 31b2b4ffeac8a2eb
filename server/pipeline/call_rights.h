// What a caller needs for each call. This is the one place that says so: ClientDoor looks up each
// method here, and the pipeline each kind of call. The test tests/server/call_rights_test.cc
// compares the lists with schema/client.capnp.
//
// The port for clients of etcd has no rights of its own. It makes the same calls, as the user who
// asked it. The HTTP port shows no keys, and answers everybody who may connect.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "base/status.h"
#include "kv/rights.h"

namespace server {

enum class Needs : std::uint8_t {
  kNothing,  // whoever may connect
  kUser,     // any user
  kKeys,     // a user who may read or write the keys that the call names: see kv/rights.h
  kAdministration,
  kFaults,
  kSnapshots,
};
struct CallRight {
  std::string_view call;
  Needs needs;
};

/// The methods of the interface Holdfast, by their numbers.
inline constexpr std::array kMethodRights = {
    CallRight{"submit", Needs::kNothing},  // each of its calls is in the next list
    CallRight{"status", Needs::kNothing},
    CallRight{"fault", Needs::kFaults},
    CallRight{"snapshot", Needs::kSnapshots},
    CallRight{"health", Needs::kNothing},
    CallRight{"traces", Needs::kAdministration},  // the texts of errors name keys
    CallRight{"leases", Needs::kUser},
    CallRight{"watch", Needs::kUser},      // each watch of the stream: kKeys
    CallRight{"events", Needs::kNothing},  // its watch: kKeys
    CallRight{"identify", Needs::kNothing},
    CallRight{"branch", Needs::kNothing},  // only at the peer port
};
/// The calls in `submit`, by their places in the union Call.
inline constexpr std::array kSubmitRights = {
    CallRight{"openSession", Needs::kUser},
    CallRight{"closeSession", Needs::kUser},
    CallRight{"write", Needs::kKeys},
    CallRight{"read", Needs::kKeys},
    CallRight{"members", Needs::kAdministration},
    CallRight{"moveLeader", Needs::kAdministration},
    CallRight{"logIn", Needs::kNothing},
    CallRight{"hashPassword", Needs::kUser},
};

/// Whether the author has what a call needs. For kKeys this only says whether it is a user.
inline base::Status check(const kv::Rights& rights, const kv::Author& author, Needs needs) {
  switch (needs) {
    case Needs::kNothing:
      return base::Status::ok();
    case Needs::kUser:
    case Needs::kKeys:
      return kv::check(rights, author);
    case Needs::kAdministration:
      return kv::check(rights, author, kv::kAdministration);
    case Needs::kFaults:
      return kv::check(rights, author, kv::kFaults);
    case Needs::kSnapshots:
      return kv::check(rights, author, kv::kSnapshots);
  }
  return {base::Code::kPermissionDenied, "an unknown right"};
}

}  // namespace server
