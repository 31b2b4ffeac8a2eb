#include "etcd/slots.h"

#include <gtest/gtest.h>

namespace etcd {
namespace {

TEST(Slots, GoInOrderToThoseWhoStillWait) {
  kj::EventLoop loop;
  kj::WaitScope scope(loop);
  Slots slots(1);
  Slots::Slot held = slots.try_take();
  auto first = slots.take();
  for (int i = 0; i < 3000; ++i) const auto cancelled = slots.take();
  auto second = slots.take(), third = slots.take();
  EXPECT_FALSE(first.poll(scope));

  held = nullptr;
  EXPECT_FALSE(second.poll(scope));
  ASSERT_TRUE(first.poll(scope));
  first = nullptr;  // cancelled after it has got the slot
  ASSERT_TRUE(second.poll(scope));
  held = second.wait(scope);
  EXPECT_FALSE(third.poll(scope));

  third = nullptr;
  held = nullptr;
  held = slots.try_take();
  EXPECT_NE(held, nullptr);
  EXPECT_EQ(slots.try_take(), nullptr);
}

}  // namespace
}  // namespace etcd
