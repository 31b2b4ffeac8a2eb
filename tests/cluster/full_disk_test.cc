// Disks that really are full. Each member has a small volume of its own, and clients write until
// nothing more is accepted. The volumes are mounted in a mount namespace of this process, which
// only root may make.
#include <gtest/gtest.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <memory>
#include <thread>

#include "base/random.h"
#include "storage/volume/volume.h"
#include "tests/cluster/caller.h"
#include "tests/cluster/lateness.h"

namespace cluster {
namespace {

constexpr std::uint64_t kHealsWithinMs = 10'000;
constexpr std::size_t kValueBytes = 64 << 10;

/// Mounts file systems in memory. Other processes do not see them, and they are gone when this
/// object is, if no process uses them any more.
class Volumes {
 public:
  /// Returns why no volume can be mounted; empty if it can.
  std::string prepare() {
    if (::unshare(CLONE_NEWNS) != 0) return std::strerror(errno);
    // Otherwise the mounts would also appear outside.
    const int made = ::mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr);
    return made == 0 ? "" : std::strerror(errno);
  }
  void mount(const std::string& path, const char* size) {
    ASSERT_TRUE(::mkdir(path.c_str(), 0700) == 0 || errno == EEXIST) << std::strerror(errno);
    const std::string options = std::string("size=") + size;
    ASSERT_EQ(::mount("holdfast-test", path.c_str(), "tmpfs", 0, options.c_str()), 0)
        << std::strerror(errno);
    paths_.push_back(path);
  }
  ~Volumes() {
    for (const std::string& path : paths_) ::umount2(path.c_str(), MNT_DETACH);
  }

 private:
  std::vector<std::string> paths_;
};

class FullDisk : public testing::Test {
 protected:
  void start(const std::vector<const char*>& sizes, std::vector<std::string> flags = {}) {
    nodes_ = std::make_unique<Nodes>(sizes.size(), std::move(flags), [&](Nodes& nodes) {
      volumes_ = std::make_unique<Volumes>();
      for (std::size_t i = 0; i < sizes.size(); ++i) volumes_->mount(nodes.data_dir(i), sizes[i]);
    });
    ASSERT_TRUE(nodes_->wait_ready());
    for (std::size_t i = 0; i < nodes_->size(); ++i) pids_.push_back(nodes_->pid(i));
  }
  void SetUp() override {
    if (const std::string why = Volumes().prepare(); !why.empty())
      GTEST_SKIP() << "this test has to mount small volumes, and must not: " << why;
  }
  void TearDown() override {
    if (nodes_ == nullptr) return;
    for (std::size_t i = 0; i < nodes_->size(); ++i) nodes_->kill(i);
    volumes_.reset();
  }

  /// Puts random values, which no disk can compress, until for a second none was accepted. Puts
  /// `at_once` of them, and then waits. Returns how many were accepted.
  std::size_t fill(const std::string& prefix, int at_once = 16, std::uint64_t pause_ms = 0) {
    Caller caller(*nodes_);
    std::size_t accepted = 0;
    std::uint64_t last_ms = now_ms();
    for (std::size_t next = 0; now_ms() < last_ms + 1000;) {
      std::vector<kj::Promise<void>> calls;
      for (int i = 0; i < at_once; ++i) {
        auto put = caller.client().put(prefix + std::to_string(next++), random_value());
        calls.push_back(put.then([&](client::Outcome&& outcome) {
          if (outcome.status.is_ok()) {
            ++accepted;
            last_ms = now_ms();
          } else {
            // A leader may take a batch just before it hears that both followers are full. They
            // take it in so slowly that it steps down. The outcome is unknown then, and the retry
            // is refused.
            const bool is_retry =
                outcome.status.code() == base::Code::kLeadershipLost &&
                outcome.status.detail().find(
                    "full", outcome.status.detail().find("the last one: ")) != std::string::npos;
            EXPECT_TRUE(is_retry || outcome.status.code() == base::Code::kDiskFull)
                << outcome.status.to_string();
          }
        }));
      }
      auto all = kj::heapArrayBuilder<kj::Promise<void>>(calls.size());
      for (auto& call : calls) all.add(kj::mv(call));
      EXPECT_TRUE(caller.loop().wait(kj::joinPromises(all.finish()), 60'000));
      if (HasFailure()) break;
      if (pause_ms == 0) continue;
      (void)caller.loop().wait(caller.loop().timer().afterDelay(pause_ms * kj::MILLISECONDS),
                               pause_ms + 1000);
    }
    return accepted;
  }
  /// Puts so many random values, each of which must be accepted.
  void put_all(const std::string& prefix, int count) {
    Caller caller(*nodes_);
    for (int i = 0; i < count && !HasFailure(); i += 16) {
      auto all = kj::heapArrayBuilder<kj::Promise<void>>(16);
      for (int j = 0; j < 16; ++j) {
        auto put = caller.client().put(prefix + std::to_string(i + j), random_value());
        all.add(put.then([](client::Outcome&& outcome) {
          EXPECT_TRUE(outcome.status.is_ok()) << outcome.status.to_string();
        }));
      }
      EXPECT_TRUE(caller.loop().wait(kj::joinPromises(all.finish()), 60'000));
    }
  }
  std::string random_value() {
    std::string value(kValueBytes, '\0');
    for (std::size_t at = 0; at < value.size(); at += 8) {
      const std::uint64_t word = random_.next();
      std::memcpy(value.data() + at, &word, 8);
    }
    return value;
  }
  void expect_nobody_ended() {
    for (std::size_t i = 0; i < nodes_->size(); ++i) {
      EXPECT_TRUE(nodes_->runs(i) && nodes_->pid(i) == pids_[i])
          << nodes_->name(i) << " has ended with exit code " << nodes_->exit_code(i);
    }
  }
  /// The newest revision. What members say of themselves may be a tenth of a second old, and would
  /// leave out the last delete.
  std::uint64_t revision() {
    Caller caller(*nodes_);
    return caller.wait(caller.client().get("kept")).result.revision.value;
  }
  /// Whether all members have room again, and the cluster accepts a write.
  bool has_room() {
    for (std::size_t i = 0; i < nodes_->size(); ++i) {
      if (http_get(nodes_->http_port(i), "/readyz?for=write").code != 200) return false;
    }
    return nodes_->holdfast_in_vain({"put", "after", "value"}).exit_code == 0;
  }
  /// Deletes these keys and their history. Returns how long it takes after that until has_room().
  std::uint64_t heal(const std::string& prefix) {
    const Ended deleted = nodes_->holdfast({"del", "--prefix", prefix, "--in-parts"});
    EXPECT_EQ(deleted.exit_code, 0) << deleted.err;
    const Ended compacted = nodes_->holdfast({"compact", std::to_string(revision())});
    EXPECT_EQ(compacted.exit_code, 0) << compacted.err;
    const std::uint64_t began_ms = now_ms();
    EXPECT_TRUE(wait_until([&] { return has_room(); })) << nodes_->holdfast({"status"}).out;
    return now_ms() - began_ms;
  }

  base::Random random_{1};
  std::unique_ptr<Nodes> nodes_;
  std::unique_ptr<Volumes> volumes_;
  std::vector<pid_t> pids_;
};

TEST_F(FullDisk, RefusesWritesAndHealsAfterADeleteAndACompaction) {
  start({"200m", "200m", "200m"});
  ASSERT_EQ(nodes_->holdfast({"put", "kept", "value"}).exit_code, 0);
  // Twice: the second time shows that the members have taken their reserve again.
  for (const std::string prefix : {"first/", "second/"}) {
    std::size_t accepted = 0;
    Ended refused;
    // A compaction may just have freed some room. Then there is more to fill.
    ASSERT_TRUE(wait_until([&] {
      accepted += fill(prefix);
      refused = nodes_->holdfast_in_vain({"put", "more", "value"});
      return refused.exit_code != 0;
    }));
    const auto volume = storage::measure_volume(nodes_->data_dir(0)).value();
    std::printf("[ full     ] after %zu puts of 64 KiB; n1 has %llu of %llu MiB left\n", accepted,
                static_cast<unsigned long long>(volume.free_bytes >> 20),
                static_cast<unsigned long long>(volume.total_bytes >> 20));
    EXPECT_GT(accepted * kValueBytes, std::size_t{30} << 20) << "most of the volume stayed unused";
    EXPECT_EQ(refused.exit_code, 4) << refused.err;
    EXPECT_NE(refused.err.find("holdfast compact"), std::string::npos) << refused.err;
    EXPECT_EQ(nodes_->holdfast({"get", "kept"}).out, "value\n");
    expect_nobody_ended();
    const std::uint64_t took_ms = heal(prefix);
    std::printf("[ healed   ] %llu ms after the compaction\n",
                static_cast<unsigned long long>(took_ms));
    EXPECT_LT(took_ms, kHealsWithinMs * time_scale()) << kLate;
    expect_nobody_ended();
    // A cut of the log may have made room for a write before the deleted values are gone.
    for (std::size_t i = 0; i < nodes_->size(); ++i) {
      ASSERT_TRUE(wait_until([&] {
        return storage::measure_volume(nodes_->data_dir(i)).value().free_bytes > 100 << 20;
      }));
    }
  }
}

/// The leader has room, and both followers have none. If the leader went on, both would end, and
/// nobody could delete anything any more. The leader hears of their disks within 0.3 s. A volume of
/// 200 MB may be full by then if clients write as fast as they can, so this one does not.
TEST_F(FullDisk, ALeaderWithRoomSparesTheOthers) {
  start({"1g", "200m", "200m"});
  ASSERT_EQ(nodes_->holdfast({"move-leader", nodes_->name(0)}).exit_code, 0);
  EXPECT_GT(fill("k/", 1, 10), 0u);
  expect_nobody_ended();
  // A follower may get a little room back, when RocksDB removes a file. Then it is filled again.
  Page ready;
  Ended status;
  for (int round = 0; round < 5 && status.out.find("nobody can write") == std::string::npos;
       ++round) {
    if (round > 0) {
      // If the machine is slow to find memory for a volume, its syncs are, and the leader hands
      // over.
      (void)nodes_->holdfast_in_vain({"move-leader", nodes_->name(0)});
      fill("k/" + std::to_string(round) + "/", 1, 10);
    }
    ready = http_get(nodes_->http_port(0), "/readyz?for=write");
    if (ready.code == 503) status = nodes_->holdfast_in_vain({"status"});
  }
  EXPECT_EQ(ready.code, 503) << "the leader refuses writes, so it should say so";
  EXPECT_NE(ready.body.find("no space is left at "), std::string::npos) << ready.body;
  EXPECT_NE(status.out.find("nobody can write"), std::string::npos) << status.out;
  EXPECT_LT(heal("k/"), kHealsWithinMs * time_scale()) << kLate;
  expect_nobody_ended();
}

/// One follower has no room. The two others are a majority, and go on. The follower would end if it
/// took in what they write.
TEST_F(FullDisk, ASingleFullFollowerFallsBehindAndLives) {
  start({"1g", "1g", "200m"});
  ASSERT_EQ(nodes_->holdfast({"move-leader", nodes_->name(0)}).exit_code, 0);
  put_all("k/", 3600);  // 225 MB
  expect_nobody_ended();
}

/// Entries that wait in the log will take room in the state, too. A follower that counted only what
/// is on its disk took in more than it could apply, and ended.
TEST_F(FullDisk, AFollowerThatAppliesLateKeepsRoomForWhatWaits) {
  start({"1g", "1g", "200m"});
  ASSERT_EQ(nodes_->holdfast({"move-leader", nodes_->name(0)}).exit_code, 0);
  put_all("applied/", 1500);
  const auto fault = [&](std::vector<std::string> words) {
    words.insert(words.begin(), {"--endpoints", nodes_->client_address(2), "fault"});
    return nodes_->holdfast(words).exit_code;
  };
  ASSERT_EQ(fault({"stall-apply"}), 0);
  put_all("waiting/", 900);
  ASSERT_EQ(fault({"clear"}), 0);
  EXPECT_TRUE(wait_until([&] {
    const auto status = nodes_->status(2);
    return !nodes_->runs(2) || (status && status->header.applied >= status->commit);
  }));
  expect_nobody_ended();
}

TEST_F(FullDisk, AQuotaThatIsUsedUpHealsTheSameWay) {
  start({"1g"}, {"--quota-bytes", std::to_string(32 << 20)});
  EXPECT_GT(fill("k/"), 0u);
  const Ended refused = nodes_->holdfast_in_vain({"put", "more", "value"});
  EXPECT_EQ(refused.exit_code, 4) << refused.err;
  EXPECT_NE(refused.err.find("its quota of 32 MiB"), std::string::npos) << refused.err;
  EXPECT_LT(heal("k/"), kHealsWithinMs * time_scale()) << kLate;
}

TEST_F(FullDisk, AMemberOutlivesAProgramThatTakesEachFreeByte) {
  start({"40m"});
  put_all("data/", 32);
  const std::string other = nodes_->data_dir(0) + "/other",
                    reserve = nodes_->data_dir(0) + "/member/reserve";
  const auto fill_up = [&](std::uint64_t leave_bytes) {
    std::ofstream file(other, std::ios::app);
    while (storage::measure_volume(other).value().free_bytes > leave_bytes &&
           file << std::string(4096, 'x') << std::flush)
      continue;
  };
  fill_up(20 << 20);
  ASSERT_TRUE(wait_until([&] { return std::filesystem::exists(reserve); }));
  int deletes = 0;
  {
    const std::jthread neighbour([&](const std::stop_token& stop) {
      while (!wait_until([&] {
        fill_up(0);
        return stop.stop_requested();
      }))
        continue;
    });
    ASSERT_TRUE(wait_until([&] { return !nodes_->await_status(0).ready; }));
    // Deletes go on until their entries have used up the reserve. Then the log waits.
    std::string transaction = "\ndel data/0\n";
    for (int i = 0; i < 100; ++i)
      transaction += "del " + std::string(4000, 'k') + std::to_string(i) + "\n";
    while (deletes < 1000 && nodes_->holdfast({"txn"}, kPatienceMs, transaction).exit_code == 0)
      ++deletes;
    expect_nobody_ended();
  }
  EXPECT_GT(deletes, 0);
  EXPECT_LT(deletes, 1000);
  std::filesystem::remove(other);
  ASSERT_TRUE(wait_until([&] {
    return nodes_->holdfast({"put", "after", "v"}).exit_code == 0;
  })) << nodes_->last_words();
  expect_nobody_ended();
  EXPECT_EQ(nodes_->terminate(0, kPatienceMs), 0);
  nodes_->start(0);
  ASSERT_TRUE(nodes_->wait_ready());
  EXPECT_EQ(nodes_->holdfast({"get", "after"}).out, "v\n");
  EXPECT_EQ(nodes_->holdfast({"get", "data/31"}).exit_code, 0);
}

}  // namespace
}  // namespace cluster
