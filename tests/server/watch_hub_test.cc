// Watches that share a stream, where some need old changes and others keep up. The test plays the
// apply thread, and answers each question of the hub when it wants to.
#include "server/watch/watch_hub.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>

#include "base/clock.h"
#include "net/loop.h"
#include "schema/codec.h"
#include "server/status/shared.h"
#include "storage/log/memory_log.h"

namespace server {
namespace {

using base::Code;
using kv::Revision;

constexpr Revision kNow{100};  // the newest revision when the watches begin

/// One event, or the end of a watch.
struct Told {
  std::uint64_t watch = 0;
  Revision revision;
  bool has_previous = false;
  Code code = Code::kOk;
  bool is_fragment = false;
  bool operator==(const Told&) const = default;
};

class Receiver final : public schema::WatchReceiver::Server {
 public:
  explicit Receiver(std::vector<Told>& told) : told_(told) {}
  kj::Promise<void> take(TakeContext context) override {
    for (auto batch : context.getParams().getBatches()) {
      for (auto event : batch.getEvents()) {
        const Revision at = schema::read(event.getEvent()).item.modify_revision;
        told_.push_back(
            {batch.getWatch(), at, event.getHasPrevious(), Code::kOk, batch.getFragment()});
      }
      const Code code{batch.getCode()};
      if (code != Code::kOk)
        told_.push_back({batch.getWatch(), Revision(batch.getRevision()), false, code});
    }
    return kj::READY_NOW;
  }

 private:
  std::vector<Told>& told_;
};

class Door final : public schema::Holdfast::Server {
 public:
  Door(WatchHub& hub, const kv::Author& author) : hub_(hub), author_(author) {}
  kj::Promise<void> watch(WatchContext context) override {
    return hub_.open(context, std::make_shared<server::Caller>(author_));
  }

 private:
  WatchHub& hub_;
  const kv::Author& author_;
};

class WatchHubTest : public ::testing::Test {
 protected:
  WatchHubTest() {
    position_.applied = base::Index(100);
    position_.revision = kNow;
    EXPECT_EQ(open(), Code::kOk);
  }

  /// Opens another stream, as author_. It takes the place of stream_.
  Code open() {
    schema::Holdfast::Client door = kj::heap<Door>(*hub_, author_);
    auto request = door.watchRequest();
    request.setReceiver(kj::heap<Receiver>(told_));
    Code code = Code::kInternal;
    EXPECT_TRUE(loop_.wait(request.send().then([&](auto&& reply) {
      code = Code{reply.getCode()};
      if (code == Code::kOk)
        stream_ = std::make_unique<schema::WatchStream::Client>(reply.getStream());
    }),
                           5000));
    return code;
  }
  /// From now on rights are checked. There are alice and mallory, who may read `a`.
  void check_rights() {
    kv::Rights rights{.enabled = true};
    rights.roles["reads"] = {.name = "reads", .permissions = {{.range = {"a", ""}, .read = true}}};
    for (const char* name : {"alice", "mallory"})
      rights.users[name] = {.name = name, .roles = {"reads"}};
    shared_.rights.publish(std::make_shared<const kv::Rights>(std::move(rights)));
  }

  /// Adds a watch to the stream. `from`: 0: from now on.
  void watch(std::uint64_t id, const std::string& key, Revision from, bool previous = false) {
    auto request = stream_->addRequest();
    request.setWatch(id);
    auto what = request.initRequest();
    schema::write(kv::KeyRange{key, ""}, what.initRange());
    what.setFrom(from.value);
    what.setPrevious(previous);
    what.setFragments(takes_fragments_);
    EXPECT_TRUE(loop_.wait(request.send().ignoreResult(), 5000));
  }
  /// Somebody puts this key, in a revision of its own.
  void put(const std::string& key) {
    position_.revision = position_.revision.next();
    position_.applied = position_.applied.next();
    kv::Event event;
    event.item = {.key = key, .value = "new", .modify_revision = position_.revision};
    history_.push_back(event);
  }
  /// One revision with four values of 1 MiB for `a`, and then a small one for `b`.
  void put_much() {
    put("b");
    kv::Event large = history_.back();
    history_.back().sub_index = 4;
    large.item.key = "a";
    large.item.value.assign(1 << 20, 'v');
    for (; large.sub_index < 4; ++large.sub_index) history_.insert(history_.end() - 1, large);
  }
  /// Answers the question about a fragment with one change.
  void answer_fragment(base::Status status = {}) {
    answer([](const ChangesPull& each) { return each.fragment_from.has_value(); }, kNow.next(),
           std::move(status));
  }
  /// Answers the question about the newest changes.
  void answer_newest() {
    answer([](const ChangesPull& each) { return *each.after >= kNow; }, position_.revision, {});
  }
  /// Answers the question about older changes with a part of the history that ends at `through`.
  void answer_history(Revision through, base::Status status = {}) {
    answer([](const ChangesPull& each) { return *each.after < kNow; }, through, std::move(status));
  }
  /// Waits until there is such a question.
  void answer(const std::function<bool(const ChangesPull&)>& is_meant, Revision through,
              base::Status status) {
    std::optional<ChangesPull> asked;
    for (int i = 0; i < 1000 && !asked; ++i) {
      turn();
      const auto at = std::find_if(asked_.begin(), asked_.end(), is_meant);
      if (at == asked_.end()) continue;
      asked = *at;
      asked_.erase(at);
    }
    ASSERT_TRUE(asked.has_value()) << "the hub asks for no changes";
    kv::Changes changes{.after = *asked->after, .through = through};
    for (const kv::Event& event : history_) {
      const Revision at = event.item.modify_revision;
      if (at <= changes.after || at > through) continue;
      if (asked->fragment_from && event.sub_index != asked->fragment_from) {
        if (event.sub_index > asked->fragment_from) changes.through = changes.after;
        continue;
      }
      changes.changes.push_back({event, std::nullopt});
      const auto covers = [&](const kv::KeyRange& each) {
        return kv::contains(each, event.item.key);
      };
      if (asked->previous && (asked->ranges.empty() || std::ranges::any_of(asked->ranges, covers)))
        changes.changes.back().previous = kv::KeyValue{.value = "old"};
    }
    if (status.is_ok()) {
      hub_->pulled({asked->id, std::move(changes), position_});
    } else {
      hub_->pulled({asked->id, std::move(status), position_});
    }
    turn();
  }

  net::Loop loop_;
  Config config_;
  LogSink lines_{{.node = "n1", .level = LogLevel::kError, .fd = -1}};
  FaultPlane faults_;
  std::unique_ptr<storage::MemoryLog> log_ =
      storage::MemoryLog::open(std::make_shared<storage::MemoryLogDisk>(storage::Identity{}), 1)
          .value();
  Shared shared_{config_, lines_, faults_, *log_, NodeStatus(), "/no/such/place"};
  kv::Position position_;
  std::vector<kv::Event> history_;
  std::deque<ChangesPull> asked_;
  std::vector<Told> told_;
  kv::Author author_;  // who opens streams
  /// Classes with promises have destructors that may throw. A unique_ptr hides that.
  bool rights_may_be_lost_ = false;
  bool caught_up_ = true;
  bool takes_fragments_ = true;
  base::Status fresh_rights_;
  std::unique_ptr<WatchHub> hub_ = std::make_unique<WatchHub>(
      shared_, [this](const ChangesPull& pull) { take(pull); },
      [this](const auto& then) { then(fresh_rights_); },
      [this](const kv::Author&, bool from_now) {
        return rights_may_be_lost_ || (from_now && !caught_up_);
      });
  std::unique_ptr<schema::WatchStream::Client> stream_;

 private:
  /// What the present revision is, the hub is told at once.
  void take(const ChangesPull& pull) {
    if (pull.after) return asked_.push_back(pull);
    loop_.post([this, id = pull.id] { hub_->pulled({id, kv::Changes(), position_}); });
  }
  void turn() {
    (void)loop_.wait(loop_.timer().afterDelay(6 * kj::MILLISECONDS), 1000);
    hub_->tick(base::boot_ms());
  }
};

/// Somebody watches a key from the first revision on, and nothing has ever changed there. The
/// search takes long. Meanwhile the others hear what is new.
TEST_F(WatchHubTest, NoWatchBeginsByRightsThatARestartMayHaveTakenBack) {
  watch(1, "a", Revision());
  rights_may_be_lost_ = true;
  fresh_rights_ = {Code::kNoLeader, "no leader is known"};
  watch(2, "a", Revision());
  fresh_rights_ = base::Status::ok();
  watch(3, "a", Revision());
  put("a");
  answer_newest();
  EXPECT_EQ(told_, (std::vector<Told>{{1, Revision(101)}, {3, Revision(101)}}));
}

TEST_F(WatchHubTest, AnOldWatchDoesNotHoldUpTheOthers) {
  watch(1, "a", Revision());
  watch(2, "nothing", Revision(1));
  put("a");
  answer_newest();
  for (std::uint64_t part = 1; part < 4 && told_.empty(); ++part) answer_history(Revision(part));
  EXPECT_EQ(told_, (std::vector<Told>{{1, Revision(101)}}));
}

/// The part of the history that is read for one watch lacks the previous values that another one of
/// the same stream has asked for.
TEST_F(WatchHubTest, AnOldWatchTakesNoPreviousValuesFromTheOthers) {
  watch(1, "a", Revision(), true);
  watch(2, "a", Revision(50));
  put("a");
  answer_history(position_.revision);  // read for watch 2, and already with what is new
  EXPECT_EQ(told_, (std::vector<Told>{{2, Revision(101)}}));
  answer_newest();
  EXPECT_EQ(told_, (std::vector<Told>{{2, Revision(101)}, {1, Revision(101), true}}));
}

TEST_F(WatchHubTest, ACompactionEndsOnlyTheWatchThatNeedsWhatIsGone) {
  watch(1, "a", Revision());
  watch(2, "a", Revision(50));
  answer_history(kNow, {Code::kCompacted, "gone"});
  EXPECT_EQ(told_, (std::vector<Told>{{2, Revision(49), false, Code::kCompacted}}));
  put("a");
  answer_newest();
  ASSERT_EQ(told_.size(), 2u);
  EXPECT_EQ(told_.back(), (Told{1, Revision(101)}));
}

TEST_F(WatchHubTest, WatchesThatResumeOneAfterTheOtherShareOneRead) {
  history_.push_back({.item = {.key = "a", .modify_revision = Revision(70), .version = 2}});
  watch(1, "a", Revision(50), true);
  answer_history(kNow);
  ASSERT_EQ(open(), Code::kOk);
  watch(2, "a", Revision(60));
  watch(3, "quiet", Revision(50), true);
  put("quiet");
  answer_newest();
  EXPECT_THAT(told_,
              ::testing::UnorderedElementsAre(Told{1, Revision(70), true}, Told{2, Revision(70)},
                                              Told{3, Revision(101), true}));
  for (const ChangesPull& pull : asked_) EXPECT_GE(*pull.after, kNow);
}

TEST_F(WatchHubTest, APreviousValueThatASharedReadLacksIsReadByItself) {
  history_.push_back({.item = {.key = "a", .modify_revision = Revision(70), .version = 2}});
  watch(1, "a", Revision(50));
  answer_history(kNow);
  watch(2, "a", Revision(50), true);
  answer([](const ChangesPull& each) { return each.after == Revision(69); }, Revision(70), {});
  EXPECT_EQ(told_, (std::vector<Told>{{1, Revision(70)}, {2, Revision(70), true}}));
}

TEST_F(WatchHubTest, ALargeRevisionComesInFragmentsAndTheWatchGoesOn) {
  watch(1, "a", Revision());
  put_much();
  put("a");
  answer_newest();
  for (int i = 0; i < 5; ++i) answer_fragment();
  std::vector<Told> expected(4, {.watch = 1, .revision = Revision(101), .is_fragment = true});
  expected.push_back({1, Revision(102)});
  EXPECT_EQ(told_, expected);
}

TEST_F(WatchHubTest, AReleasedClientGetsNoFragments) {
  takes_fragments_ = false;
  watch(1, "a", Revision());
  watch(2, "b", Revision());
  put_much();
  answer_newest();
  EXPECT_EQ(told_, (std::vector<Told>{{1, kNow, false, Code::kTooLarge}, {2, Revision(101)}}));
}

TEST_F(WatchHubTest, ACompactionBetweenFragmentsEndsOnlyThatWatch) {
  watch(1, "a", Revision());
  watch(2, "b", Revision());
  put_much();
  answer_newest();
  answer_fragment();
  told_.clear();
  answer_fragment({Code::kCompacted, "gone"});
  EXPECT_EQ(told_, (std::vector<Told>{{1, kNow, false, Code::kCompacted}, {2, Revision(101)}}));
}

TEST_F(WatchHubTest, NobodyTakesAllStreams) {
  check_rights();
  author_.user = "mallory";
  kj::Vector<schema::WatchStream::Client> held;
  while (held.size() < WatchHub::kStreams && open() == Code::kOk) held.add(*stream_);
  author_.user = "alice";
  EXPECT_EQ(open(), Code::kOk) << "mallory has " << held.size() << " streams";
  EXPECT_GE(held.size(), WatchHub::kStreams / 2 - 1) << "half of them should be there for one user";
}

TEST_F(WatchHubTest, NobodyTakesAllWatches) {
  constexpr std::size_t kOfStream = 1000;
  check_rights();
  kj::Vector<schema::WatchStream::Client> held;
  std::size_t begun = 0;
  const auto watch_in_a_new_stream = [&](std::size_t count) {
    ASSERT_EQ(open(), Code::kOk);
    held.add(*stream_);
    kj::Vector<kj::Promise<void>> added;
    for (std::size_t id = 0; id < count; ++id) {
      auto request = held.back().addRequest();
      request.setWatch(id);
      schema::write(kv::KeyRange{"a", ""}, request.initRequest().initRange());
      added.add(request.send().then(
          [&](auto&& reply) { begun += Code{reply.getCode()} == Code::kOk ? 1 : 0; }));
    }
    ASSERT_TRUE(loop_.wait(kj::joinPromises(added.releaseAsArray()), 60'000));
  };
  author_.user = "mallory";
  for (std::size_t asked = 0; asked <= WatchHub::kWatches / 2; asked += kOfStream)
    watch_in_a_new_stream(kOfStream);
  EXPECT_LE(begun, WatchHub::kWatches / 2);
  EXPECT_GT(begun, WatchHub::kWatches / 2 - 10);
  author_.user = "alice";
  begun = 0;
  watch_in_a_new_stream(1);
  EXPECT_EQ(begun, 1u);
}

/// A watch that begins while the history is read for others must wait for its own previous values.
TEST_F(WatchHubTest, PreviousValuesAreReadForTheWatchesThatWantThem) {
  watch(1, "a", Revision(50), true);
  watch(2, "b", Revision(50), true);
  watch(3, "c", Revision(50));
  const auto ranges = [this] {
    for (const ChangesPull& each : asked_)
      if (*each.after < kNow) return each.ranges;
    return std::vector<kv::KeyRange>();
  };
  history_.push_back({.item = {.key = "b", .modify_revision = Revision(55)}});
  EXPECT_EQ(ranges(), (std::vector<kv::KeyRange>{{"a", ""}}));
  answer_history(Revision(60));
  EXPECT_TRUE(told_.empty());
  EXPECT_EQ(ranges(), (std::vector<kv::KeyRange>{{"a", ""}, {"b", ""}}));
  answer_history(Revision(60));
  EXPECT_EQ(told_, (std::vector<Told>{{2, Revision(55), true}}));
}

TEST_F(WatchHubTest, NoWatchBeginsFromNowBeforeTheMemberHasCaughtUp) {
  caught_up_ = false;
  fresh_rights_ = {Code::kNoLeader, "no leader is known"};
  watch(1, "a", Revision());
  watch(2, "a", kNow.next());
  put("a");
  answer_newest();
  EXPECT_EQ(told_, (std::vector<Told>{{2, Revision(101)}}));
}

TEST_F(WatchHubTest, WatchesThatWaitForThisMemberCountAgainstTheLimits) {
  struct Ends final : etcd::WatchSink {
    kj::Promise<void> tell(const std::vector<etcd::Changed>& batches) override {
      for (const etcd::Changed& each : batches) refused += each.end.code() == Code::kOverloaded;
      return kj::READY_NOW;
    }
    std::size_t refused = 0;
  } ends;
  NodeStatus cut_off;
  cut_off.unready_since_ms = 1;
  shared_.board.publish(cut_off);
  auto feed = hub_->open(ends, std::make_shared<server::Caller>());
  std::uint64_t id = 0;
  const auto refused_of = [&](std::size_t count) {
    client::WatchOptions options;
    options.range.begin = "a";
    options.from = kNow;
    while (count-- > 0) feed->add(++id, options);
    EXPECT_TRUE(loop_.wait(kj::evalLast([] {}), 60'000));
    return std::exchange(ends.refused, 0);
  };
  EXPECT_EQ(refused_of(WatchHub::kWatches + 5), 5u);
  feed->cancel(1);
  EXPECT_EQ(refused_of(2), 1u);
  check_rights();
  feed = hub_->open(ends, std::make_shared<server::Caller>(kv::Author{.user = "mallory"}));
  EXPECT_EQ(refused_of(WatchHub::kWatches / 2 + 5), 5u);
}

}  // namespace
}  // namespace server
