// The port encodes the items of a long list itself. The bytes must be those of protobuf.
#include "etcd/kv/listing.h"

#include <gtest/gtest.h>

#include "etcd/backend/translate.h"

namespace etcd {
namespace {

TEST(EncodeItems, GivesTheBytesOfProtobuf) {
  Pager::Items items;
  rpc::RangeResponse expected;
  for (const std::uint64_t number : {0UL, 1UL, 127UL, 128UL, 1UL << 40, ~0UL}) {
    for (const std::size_t value_bytes : {0UL, 1UL, 127UL, 128UL, 16'384UL}) {
      kv::KeyValue& item = items.emplace_back();
      item.key = std::string(items.size() * 7, 'k');
      item.value = std::string(value_bytes, '\0');
      item.create_revision = base::Revision(number / 2);
      item.modify_revision = base::Revision(number);
      item.version = number / 3;
      item.lease = base::LeaseId(~number);
      to_response(item, *expected.add_kvs());
    }
  }
  const std::string all = expected.SerializeAsString();
  std::string encoded = "before";
  encode_items(items, all.front(), encoded);
  EXPECT_EQ(encoded, "before" + all);
}

}  // namespace
}  // namespace etcd
