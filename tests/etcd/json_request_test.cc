// What a request says in JSON is honoured or refused.
#include "etcd/transport/json_request.h"

#include <gtest/gtest.h>

#include "etcd/backend/translate.h"

namespace etcd {
namespace {

template <class Request>
std::string refusal_of(const std::string& text) {
  Request request;
  return parse_json_request(text, request).text;
}

TEST(JsonRequest, AnUnknownValueOfAnEnumIsRefused) {
  EXPECT_EQ(
      refusal_of<rpc::RangeRequest>(R"({"sort_order":"DESC"})"),
      "holdfast: 'DESC' is no value of the field 'sort_order': use one of NONE ASCEND DESCEND");
  EXPECT_NE(refusal_of<rpc::WatchRequest>(R"({"create_request":{"filters":["NO_PUT"]}})"), "");
  EXPECT_NE(
      refusal_of<rpc::TxnRequest>(R"({"success":[{"requestTxn":{"compare":[{"result":"!="}]}}]})"),
      "");
}

TEST(JsonRequest, AFieldInAnotherCaseIsRefused) {
  EXPECT_EQ(refusal_of<rpc::LeaseGrantRequest>(R"({"ttl":30})"),
            "holdfast: there is no field 'ttl': write 'TTL'");
  EXPECT_NE(refusal_of<rpc::DeleteRangeRequest>(R"({"key":"YQ==","range-end":"Yg=="})"), "");
  EXPECT_EQ(refusal_of<rpc::LeaseGrantRequest>(R"({"TTL":30,"ttl":30,"id":0})"), "");
}

TEST(JsonRequest, OtherFieldsAreSkipped) {
  rpc::RangeRequest request;
  ASSERT_TRUE(parse_json_request(R"({"retry":[1],"sortOrder":"descend","sort_target":3})", request)
                  .is_ok());
  EXPECT_EQ(request.sort_order(), rpc::RangeRequest::DESCEND);
  EXPECT_EQ(request.sort_target(), rpc::RangeRequest::MOD);
}

TEST(JsonRequest, AnOperandOfAnotherTargetIsRefused) {
  const auto code = [](const std::string& compare) {
    rpc::TxnRequest request;
    EXPECT_TRUE(
        parse_json_request(R"({"compare":[{"key":"YQ==",)" + compare + "}]}", request).is_ok());
    kv::Transaction transaction;
    return to_transaction(request, transaction).code;
  };
  EXPECT_EQ(code(R"("value":"YQ==")"), kInvalidArgument);
  EXPECT_EQ(code(R"("target":"CREATE","mod_revision":5)"), kInvalidArgument);
  EXPECT_EQ(code(R"("target":"MOD","mod_revision":5)"), kOk);
  EXPECT_EQ(code(R"("create_revision":0)"), kOk);
}

TEST(JsonRequest, ABodyIsCutBetweenItsRequests) {
  using Texts = std::vector<std::string>;
  for (const Texts& requests :
       {Texts{""}, Texts{R"({"a":["}\"}\\"]})", "\n{b:'}'}", "{}"}, Texts{"{}", "]x"}}) {
    std::string body;
    for (const std::string& each : requests) body += each;
    Texts texts;
    EXPECT_TRUE(split_json_requests(body, texts).is_ok());
    EXPECT_EQ(texts, requests);
  }
}

TEST(JsonRequest, VeryManyValuesAreRefusedBeforeTheyAreParsed) {
  for (const char* value : {"0,", "[", "{}", "\"a\":1,"}) {
    std::string body;
    for (int i = 0; i < 100'000; ++i) body += value;
    std::vector<std::string> texts;
    EXPECT_EQ(split_json_requests(body, texts).code, kInvalidArgument) << value;
    EXPECT_TRUE(split_json_requests("{a:'" + body + "'}", texts).is_ok()) << value;
  }
}

}  // namespace
}  // namespace etcd
