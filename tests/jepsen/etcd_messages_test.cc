#include "jepsen/apis/etcd_messages.h"

#include <gtest/gtest.h>

#include "etcd/grpc_status.h"

namespace jepsen {
namespace {

TEST(EtcdMessages, AWriteFailsOnlyIfTheContractSaysSo) {
  const auto applied = [](int code, const char* text) {
    return etcd_outcome_of("", {code, text, ""}, "").status.applied();
  };
  using enum base::Applied;
  EXPECT_EQ(applied(etcd::kInvalidArgument, "etcdserver: request is too large"), kNo);
  EXPECT_EQ(applied(etcd::kPermissionDenied, "etcdserver: permission denied"), kNo);
  EXPECT_EQ(applied(etcd::kResourceExhausted, "etcdserver: too many requests"), kNo);
  EXPECT_EQ(applied(etcd::kResourceExhausted, "etcdserver: mvcc: database space exceeded"),
            kUnknown);
  EXPECT_EQ(applied(etcd::kUnavailable, "etcdserver: no leader"), kUnknown);
  EXPECT_EQ(applied(etcd::kUnavailable, "etcdserver: request timed out"), kUnknown);
  EXPECT_EQ(applied(etcd::kCanceled, ""), kUnknown);
  EXPECT_EQ(applied(etcd::kOk, ""), kUnknown) << "an answer without a revision";
}

TEST(EtcdMessages, AllKeysAreThoseBelowThePrefix) {
  const EtcdCall call = etcd_call_of({.then = {kv::DeleteOperation{all_keys()}}},
                                     client::Consistency::kLinearizable, "run/");
  EXPECT_TRUE(call.request.ends_with("\x0a\x04run/\x12\x04run0"));
}

}  // namespace
}  // namespace jepsen
