// The client's side of a watch, against fake members that send what the test scripts.
#include "client/watch.h"

#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <optional>

#include <capnp/any.h>

#include "net/connection.h"
#include "net/loop.h"
#include "schema/client.capnp.h"
#include "schema/codec.h"

namespace client {
namespace {

using base::Revision;

/// One batch of changes that a member sends.
struct Told {
  std::uint64_t previous = 0, revision = 0;
  base::Code code = base::Code::kOk;
  std::uint64_t resume = 0;
  std::size_t value_bytes = 0;  // the size of the value in its only event
  bool damaged = false;         // arrives damaged
  bool fragment = false;        // its event is of the revision after `revision`
  bool is_mark = false;         // it has no event
};
/// The batches that a member sends to one watch, in order. After them the member is silent.
using Script = std::vector<Told>;

/// Resolves once the client has taken the batch.
kj::Promise<void> tell(schema::WatchReceiver::Client receiver, std::uint64_t watch,
                       const Told& told) {
  auto request = receiver.takeRequest();
  auto batch = request.initBatches(1)[0];
  batch.setWatch(watch);
  batch.setPrevious(told.previous);
  batch.setRevision(told.revision);
  batch.setCode(static_cast<std::uint16_t>(told.code));
  batch.setResume(told.resume);
  batch.setFragment(told.fragment);
  if (told.code == base::Code::kOk && !told.is_mark) {
    kv::Event event;
    event.item.key = "k";
    event.item.value = std::string(told.value_bytes, 'v');
    event.item.modify_revision = Revision(told.revision + (told.fragment ? 1 : 0));
    schema::write(event, batch.initEvents(1)[0].initEvent());
  }
  // Damages the pointer to the list of events, as a flipped bit on the wire may do.
  if (told.damaged)
    capnp::AnyStruct::Builder(kj::cp(batch)).getPointerSection()[0].initAs<capnp::List<bool>>(3);
  return request.send().ignoreResult();
}

/// A member that takes one script for each watch that a client adds.
class WatchedMember {
 public:
  WatchedMember(net::Loop& loop, std::deque<Script> scripts)
      : loop_(loop), scripts_(std::move(scripts)) {
    listener_ =
        net::Listener::listen(loop, {"127.0.0.1", 0}, 100,
                              [this](std::shared_ptr<net::Socket> socket) {
                                served_.push_back(net::serve_rpc(loop_, std::move(socket),
                                                                 kj::heap<Member>(*this), {})
                                                      .eagerlyEvaluate([](kj::Exception&&) {}));
                              })
            .value();
    port_ = listener_->port();
  }
  std::string endpoint() const { return "127.0.0.1:" + std::to_string(port_); }
  /// Ends every connection, and accepts no new ones.
  void stop() {
    listener_ = nullptr;
    served_.clear();
  }
  /// Sends one more batch to the newest watch.
  kj::Promise<void> tell(const Told& told) { return client::tell(*receiver_, watch_, told); }

  bool answers = true;          // false: it answers status calls only
  std::size_t room = SIZE_MAX;  // for so many watches in a stream
  std::uint64_t generation = 0;
  std::string peer;                       // the client address of another member
  std::vector<std::uint64_t> asked_from;  // the first revision that each added watch asked for

 private:
  class Stream final : public schema::WatchStream::Server {
   public:
    Stream(WatchedMember& member, schema::WatchReceiver::Client receiver)
        : member_(member), receiver_(kj::mv(receiver)) {}
    kj::Promise<void> add(AddContext context) override {
      const auto params = context.getParams();
      member_.asked_from.push_back(params.getRequest().getFrom());
      if (watches_++ >= member_.room) {
        context.getResults().setCode(static_cast<std::uint16_t>(base::Code::kOverloaded));
        return kj::READY_NOW;
      }
      member_.receiver_ = receiver_;
      member_.watch_ = params.getWatch();
      context.getResults().setRevision(params.getRequest().getFrom() - 1);
      Script script;
      if (!member_.scripts_.empty()) script = std::move(member_.scripts_.front());
      if (!member_.scripts_.empty()) member_.scripts_.pop_front();
      auto telling = kj::heap<Telling>(receiver_, params.getWatch(), std::move(script));
      auto told = telling->run();
      told.attach(kj::mv(telling)).detach([](kj::Exception&&) {});
      return kj::READY_NOW;
    }
    kj::Promise<void> cancel(CancelContext) override { return kj::READY_NOW; }

   private:
    /// Holds all that sending needs, since the stream may be gone before the last batch is sent.
    struct Telling {
      Telling(schema::WatchReceiver::Client its_receiver, std::uint64_t its_watch,
              Script its_script)
          : receiver(kj::mv(its_receiver)), watch(its_watch), script(std::move(its_script)) {}
      kj::Promise<void> run() {
        if (script.empty()) return kj::READY_NOW;
        const Told next = script.front();
        script.erase(script.begin());
        return client::tell(receiver, watch, next).then([this] { return run(); });
      }
      schema::WatchReceiver::Client receiver;
      std::uint64_t watch;
      Script script;
    };

    WatchedMember& member_;
    schema::WatchReceiver::Client receiver_;
    std::size_t watches_ = 0;
  };
  class Member final : public schema::Holdfast::Server {
   public:
    explicit Member(WatchedMember& member) : member_(member) {}
    kj::Promise<void> status(StatusContext context) override {
      auto status = context.getResults().initStatus();
      status.initHeader().setCluster(7);
      status.getHeader().setGeneration(member_.generation);
      status.initPeers(1)[0].setClientAddress(member_.peer);
      return kj::READY_NOW;
    }
    kj::Promise<void> watch(WatchContext context) override {
      if (!member_.answers) return kj::NEVER_DONE;
      context.getResults().setStream(kj::heap<Stream>(member_, context.getParams().getReceiver()));
      return kj::READY_NOW;
    }

   private:
    WatchedMember& member_;
  };

  net::Loop& loop_;
  std::deque<Script> scripts_;
  std::unique_ptr<net::Listener> listener_;
  std::uint16_t port_ = 0;
  std::optional<schema::WatchReceiver::Client> receiver_;  // the receiver of the newest watch
  std::uint64_t watch_ = 0;
  std::vector<kj::Promise<void>> served_;
};

/// A time of silence after which a client would leave a member. No test takes so long.
constexpr std::uint32_t kPatientMs = 60'000;
/// The same for tests of silence. The first member must have spoken by then.
constexpr std::uint32_t kImpatientMs = 500;

/// A watcher with two members. It watches from revision 5 on, first at members[0] and then at
/// members[1].
class Setting {
 public:
  explicit Setting(std::deque<Script> first, std::deque<Script> second = {},
                   std::uint32_t silence_ms = kPatientMs) {
    members.push_back(std::make_unique<WatchedMember>(loop, std::move(first)));
    members.push_back(std::make_unique<WatchedMember>(loop, std::move(second)));
    options.endpoints = {members[0]->endpoint(), members[1]->endpoint()};
    options.silence_ms = silence_ms;
    watcher = std::make_unique<Watcher>(loop, options);
  }
  void watch(std::function<kj::Promise<void>()> on_batch = [] { return kj::READY_NOW; }) {
    WatchOptions what;
    what.range = {"k", ""};
    what.from = Revision(5);
    watcher->watch(
        what,
        [this, on_batch](WatchBatch&& batch) {
          revisions.push_back(batch.revision.value);
          event_counts.push_back(batch.events.size());
          return on_batch();
        },
        [this](const base::Status& why, Revision at) {
          ended = why.code();
          resume = at.value;
        });
  }
  /// Watches with a callback that is busy with each batch until the test calls end_batch().
  void watch_slowly() {
    watch([this]() -> kj::Promise<void> {
      auto one = kj::newPromiseAndFulfiller<void>();
      batches.push_back(kj::mv(one.fulfiller));
      return kj::mv(one.promise);
    });
  }
  void end_batch() {
    batches.front()->fulfill();
    batches.pop_front();
  }
  void run_for(std::uint64_t ms) {
    (void)loop.wait(loop.timer().afterDelay(ms * kj::MILLISECONDS), ms + 1000);
  }
  bool run_until(const std::function<bool()>& condition) {
    for (int i = 0; i < 3000 && !condition(); ++i) run_for(10);
    return condition();
  }
  void run_until_told(std::size_t count) {
    (void)run_until([&] { return revisions.size() >= count; });
  }

  net::Loop loop;
  Options options;
  std::vector<std::unique_ptr<WatchedMember>> members;
  std::vector<std::uint64_t> revisions, event_counts;       // of each batch
  std::deque<kj::Own<kj::PromiseFulfiller<void>>> batches;  // that the callback works on
  base::Code ended = base::Code::kOk;
  std::uint64_t resume = 0;
  std::unique_ptr<Watcher> watcher;
};
using Froms = std::vector<std::uint64_t>;

TEST(Watcher, AGapMakesItLeaveTheMember) {
  Setting setting({Script{{4, 6}, {7, 9}}}, {Script{{6, 7}, {7, 9}}});
  setting.watch();
  setting.run_until_told(3);
  EXPECT_EQ(setting.revisions, (Froms{6, 7, 9}))
      << "the batch behind a gap must not reach the callback";
  EXPECT_EQ(setting.watcher->gaps(), 1u);
  EXPECT_EQ(setting.members[1]->asked_from, Froms{7})
      << "the watch should resume right after revision 6";
}

TEST(Watcher, WhatIsToldAgainIsAGapToo) {
  Setting setting({Script{{4, 6}, {4, 6}}}, {Script{{6, 7}}});
  setting.watch();
  setting.run_until_told(2);
  EXPECT_EQ(setting.revisions, (Froms{6, 7}));
  EXPECT_EQ(setting.watcher->gaps(), 1u);
}

TEST(Watcher, AMemberThatFallsSilentIsLeft) {
  Setting setting({Script{{4, 6}}}, {Script{{6, 8}}}, kImpatientMs);
  setting.watch();
  setting.run_until_told(2);
  EXPECT_EQ(setting.revisions, (Froms{6, 8}));
  EXPECT_EQ(setting.watcher->gaps(), 0u);
  EXPECT_GE(setting.watcher->resumed(), 1u);
}

TEST(Watcher, AConnectionThatEndsIsLeftAtOnce) {
  Setting setting({Script{{4, 6}}}, {Script{{6, 8}}});
  setting.watch();
  setting.run_until_told(1);
  setting.members[0]->stop();
  setting.run_until_told(2);
  EXPECT_EQ(setting.revisions, (Froms{6, 8})) << "the watcher did not move on to the second member";
  EXPECT_EQ(setting.watcher->resumed(), 1u);
}

/// Its users have to know when no member serves them.
TEST(Watcher, SaysForHowLongNobodyHasToldItAnything) {
  Setting setting({Script{{4, 6}}});
  EXPECT_EQ(setting.watcher->silent_ms(), 0u) << "there is no watch";
  setting.watch();
  setting.run_until_told(1);
  for (const auto& member : setting.members) member->stop();
  EXPECT_TRUE(setting.run_until([&] { return setting.watcher->silent_ms() >= 300; }));
  EXPECT_TRUE(setting.watcher->size() == 1 && setting.ended == base::Code::kOk);
}

/// The watcher once asked such a member again and again.
TEST(Watcher, AMemberThatOpensNoStreamIsLeft) {
  Setting setting({}, {Script{{4, 6}}}, kImpatientMs);
  setting.members[0]->answers = false;
  setting.watch();
  setting.run_until_told(1);
  EXPECT_EQ(setting.revisions, Froms{6});
}

TEST(Watcher, TheFirstMemberThatServesResumesNothing) {
  Setting setting({}, {Script{{4, 6}}});
  setting.members[0]->stop();
  setting.watch();
  setting.run_until_told(1);
  EXPECT_EQ(setting.revisions, Froms{6});
  EXPECT_EQ(setting.watcher->resumed(), 0u);
}

TEST(Watcher, OneConfiguredEndpointIsEnoughToFindTheOthers) {
  Setting setting({Script{{4, 6}}}, {Script{{6, 8}}});
  setting.members[0]->peer = setting.members[1]->endpoint();
  setting.options.endpoints.pop_back();
  setting.watcher = std::make_unique<Watcher>(setting.loop, setting.options);
  setting.watch();
  setting.run_until_told(1);
  setting.members[0]->stop();
  setting.run_until_told(2);
  EXPECT_EQ(setting.revisions, (Froms{6, 8}));
}

TEST(Watcher, AMemberThatCanNotGoOnIsLeft) {
  Setting setting({Script{{4, 6}, {6, 6, base::Code::kLagging, 7}}}, {Script{{6, 8}}});
  setting.watch();
  setting.run_until_told(2);
  EXPECT_EQ(setting.revisions, (Froms{6, 8}));
  EXPECT_EQ(setting.ended, base::Code::kOk);
}

/// The damage shows only when the events are read. The watcher must not have noted the batch's
/// revision by then, or it would resume behind the batch.
TEST(Watcher, ADamagedBatchIsNotSkipped) {
  Setting setting({Script{{4, 6}, {.previous = 6, .revision = 8, .damaged = true}}},
                  {Script{{6, 8}}});
  setting.watch();
  setting.run_until_told(2);
  EXPECT_EQ(setting.revisions, (Froms{6, 8}));
  EXPECT_EQ(setting.members[1]->asked_from, Froms{7});
}

/// After a restore the same revision may stand for another change than the one that the watch has
/// reported. So the watch cannot go on.
TEST(Watcher, AnotherGenerationEndsIt) {
  Setting setting({Script{{4, 6}}}, {Script{{6, 8}}});
  setting.members[1]->generation = 1;
  setting.watch();
  setting.run_until_told(1);
  setting.members[0]->stop();
  EXPECT_TRUE(setting.run_until([&] { return setting.ended != base::Code::kOk; }));
  EXPECT_EQ(setting.ended, base::Code::kRolledBack);
  EXPECT_EQ(setting.revisions, Froms{6});
  EXPECT_EQ(setting.watcher->size(), 0u);
}

TEST(Watcher, WhatWasCompactedEndsItAndSaysWhereToGoOn) {
  Setting setting({Script{{4, 6}, {6, 6, base::Code::kCompacted, 40}}});
  setting.watch();
  EXPECT_TRUE(setting.run_until([&] { return setting.ended != base::Code::kOk; }));
  EXPECT_EQ(setting.ended, base::Code::kCompacted);
  EXPECT_EQ(setting.resume, 40u);
  EXPECT_EQ(setting.revisions, Froms{6});
  EXPECT_EQ(setting.watcher->size(), 0u);
}

TEST(Watcher, ACallbackThatFailsEndsItAndSaysWhereToGoOn) {
  Setting setting({Script{{4, 6}, {6, 8}}});
  setting.watch([]() -> kj::Promise<void> { return KJ_EXCEPTION(FAILED, "as told"); });
  EXPECT_TRUE(setting.run_until([&] { return setting.ended != base::Code::kOk; }));
  EXPECT_EQ(setting.ended, base::Code::kInvalidArgument);
  EXPECT_EQ(setting.resume, 5u) << "the watch should resume with the batch whose callback failed";
  EXPECT_EQ(setting.revisions, Froms{6});
  EXPECT_EQ(setting.watcher->size(), 0u);
}

TEST(Watcher, ASlowCallbackGetsOneBatchAtATime) {
  Setting setting({Script{{4, 6}, {6, 7}, {7, 8}, {8, 9}}});
  setting.watch_slowly();
  setting.run_until_told(1);
  setting.run_for(100);
  EXPECT_EQ(setting.revisions, Froms{6});
  for (std::size_t i = 0; i < 4; ++i) {
    setting.run_until_told(i + 1);
    ASSERT_EQ(setting.batches.size(), 1u);
    setting.end_batch();
  }
  EXPECT_EQ(setting.revisions, (Froms{6, 7, 8, 9}));
}

/// The size of a value of which two may wait for the callback, and three are too much.
constexpr std::size_t kLargeBytes = Watcher::kWaitingBytes * 2 / 5;

TEST(Watcher, ACallbackThatKeepsUpIsNotPaused) {
  Setting setting({});
  setting.watch_slowly();
  ASSERT_TRUE(setting.run_until([&] { return !setting.members[0]->asked_from.empty(); }));
  // All the time the callback works on one batch while another one waits.
  for (std::uint64_t i = 0; i < 10; ++i) {
    const Told next{.previous = 4 + i, .revision = 5 + i, .value_bytes = kLargeBytes};
    ASSERT_TRUE(setting.loop.wait(setting.members[0]->tell(next), 30'000));
    if (i > 0) setting.end_batch();
    setting.run_until_told(i + 1);
    ASSERT_EQ(setting.revisions.size(), i + 1);
  }
  EXPECT_EQ(setting.watcher->pauses(), 0u);
}

TEST(Watcher, ACallbackThatIsTooSlowIsPausedUntilItHasCaughtUp) {
  Setting setting({});
  setting.watch_slowly();
  ASSERT_TRUE(setting.run_until([&] { return !setting.members[0]->asked_from.empty(); }));
  for (std::uint64_t i = 0; i < 4; ++i) {
    const Told next{.previous = 4 + i, .revision = 5 + i, .value_bytes = kLargeBytes};
    ASSERT_TRUE(setting.loop.wait(setting.members[0]->tell(next), 30'000));
  }
  EXPECT_EQ(setting.watcher->pauses(), 1u);
  EXPECT_EQ(setting.members[0]->asked_from, Froms{5});
  for (std::size_t i = 0; i < 4; ++i) {
    setting.run_until_told(i + 1);
    ASSERT_EQ(setting.batches.size(), 1u);
    setting.end_batch();
  }
  EXPECT_TRUE(setting.run_until([&] { return setting.members[0]->asked_from.size() == 2; }));
  EXPECT_EQ(setting.members[0]->asked_from, (Froms{5, 9}));
  EXPECT_EQ(setting.revisions, (Froms{5, 6, 7, 8}));
}

TEST(Watcher, OneWatchTooManyEndsAlone) {
  Setting setting({Script{{4, 6}}});
  for (auto& member : setting.members) member->room = 2;
  for (int i = 0; i < 3; ++i) setting.watch();
  ASSERT_TRUE(setting.run_until([&] { return setting.ended == base::Code::kOverloaded; }));
  EXPECT_EQ(setting.watcher->size(), 2U);
  EXPECT_EQ(setting.watcher->resumed(), 0U);
}

TEST(Watcher, AMemberWithoutAnyRoomIsLeft) {
  Setting setting({}, {Script{{4, 6}}});
  setting.members[0]->room = 0;
  setting.watch();
  setting.run_until_told(1);
  EXPECT_EQ(setting.revisions, Froms{6});
  EXPECT_EQ(setting.ended, base::Code::kOk);
}

TEST(Watcher, IfNoMemberHasRoomTheCallerIsTold) {
  Setting setting({});
  for (auto& member : setting.members) member->room = 0;
  setting.watch();
  EXPECT_TRUE(setting.run_until([&] { return setting.ended == base::Code::kOverloaded; }));
  EXPECT_EQ(setting.resume, 5U);
}

TEST(Watcher, ManySlowCallbacksShareOneBound) {
  constexpr std::size_t kBytes = 1 << 20, kWatches = Watcher::kAllWaitingBytes / kBytes + 1;
  Setting setting(std::deque<Script>(
      kWatches, {{4, 6}, {.previous = 6, .revision = 7, .value_bytes = kBytes}}));
  for (std::size_t i = 0; i < kWatches; ++i) setting.watch_slowly();
  ASSERT_TRUE(setting.run_until([&] { return setting.watcher->pauses() == 2; }));
  while (!setting.batches.empty()) setting.end_batch();
  const Froms& asked = setting.members[0]->asked_from;
  ASSERT_TRUE(setting.run_until([&] { return asked.size() == kWatches + 2; }));
  EXPECT_EQ(asked.back(), 7U) << "the batch that had no room must come again";
}

constexpr Told kFragmentOf5{.previous = 4, .revision = 4, .fragment = true};

TEST(Watcher, FragmentsComeAsOneBatchAlsoAcrossAMark) {
  const Told mark{.previous = 4, .revision = 4, .is_mark = true};
  Setting setting({Script{kFragmentOf5, mark, kFragmentOf5, {4, 5}, {5, 6}}});
  setting.watch();
  setting.run_until_told(3);
  EXPECT_EQ(setting.revisions, (Froms{4, 5, 6}));
  EXPECT_EQ(setting.event_counts, (Froms{0, 3, 1}));
}

TEST(Watcher, TheLastBatchOfFragmentsMayHaveNoEvent) {
  Setting setting({Script{kFragmentOf5, {.previous = 4, .revision = 5, .is_mark = true}}});
  setting.watch();
  setting.run_until_told(1);
  EXPECT_EQ(setting.event_counts, Froms{1});
}

TEST(Watcher, FragmentsOfAMemberThatWasLeftAreDropped) {
  Setting setting({Script{kFragmentOf5, kFragmentOf5, {4, 4, base::Code::kUnavailable, 5}}},
                  {Script{kFragmentOf5, {4, 5}}});
  setting.watch();
  setting.run_until_told(1);
  EXPECT_EQ(setting.members[1]->asked_from, Froms{5});
  EXPECT_EQ(setting.event_counts, Froms{2});
}

TEST(Watcher, NoPartOfARevisionIsReportedIfTheWatchEndsWithinIt) {
  Setting setting({Script{kFragmentOf5, {4, 4, base::Code::kCompacted, 9}}});
  setting.watch();
  ASSERT_TRUE(setting.run_until([&] { return setting.ended == base::Code::kCompacted; }));
  EXPECT_EQ(setting.revisions, Froms{});
}

TEST(Watcher, AHugeKeyEndsOnlyItsOwnWatch) {
  Setting setting({Script{{4, 6}}});
  WatchOptions huge;
  huge.range.begin.assign(20 << 20, 'k');
  base::Code ended = base::Code::kOk;
  setting.watcher->watch(
      huge, [](WatchBatch&&) -> kj::Promise<void> { return kj::READY_NOW; },
      [&](const base::Status& why, base::Revision) { ended = why.code(); });
  setting.watch();
  setting.run_until_told(1);
  EXPECT_EQ(setting.revisions, Froms{6});
  EXPECT_EQ(ended, base::Code::kTooLarge);
}

}  // namespace
}  // namespace client
