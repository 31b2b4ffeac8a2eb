// What other programs do to a data directory while its member runs.
#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <functional>
#include <future>
#include <map>

#include "storage/directory/data_directory.h"
#include "storage/directory/discard.h"
#include "storage/state/rocks_engine.h"
#include "tests/conformance/log_writer.h"
#include "tests/conformance/scratch.h"

namespace storage_test::other_programs {
namespace {

namespace fs = std::filesystem;
using base::Code;

struct Member {
  explicit Member(const std::string& path)
      : directory(
            storage::DataDirectory::open({path, base::ClusterId(1), base::MemberId(2)}).value()),
        writer(directory->log()) {}
  base::Status persist(const raft::PersistRequest& request) const {
    return directory->log().append({&request, 1});
  }
  void vote() { ASSERT_TRUE(persist(writer.vote(base::Term(1), base::MemberId(1))).is_ok()); }
  base::Status append(const std::string& payload = "entry") {
    return persist(writer.append({payload}));
  }

  std::unique_ptr<storage::DataDirectory> directory;
  conformance::LogWriter writer;
};

std::map<std::string, std::optional<std::string>> files_in(const std::string& path) {
  std::map<std::string, std::optional<std::string>> files;
  if (!fs::exists(path)) return files;
  for (const auto& each : fs::recursive_directory_iterator(path))
    if (each.is_regular_file()) files[each.path()] = storage::read_file(each.path()).value();
  return files;
}

TEST(OtherPrograms, WhatTakesThePathOfTheDirectoryIsNoticedAndLeftAlone) {
  const std::map<std::string, std::function<void(const std::string&)>> successors = {
      {"nothing", [](const auto&) {}},
      {"an empty volume", [](const auto& path) { fs::create_directories(path + "/member"); }},
      {"another directory", [](const auto& path) { Member(path).vote(); }},
      {"a copy of EPOCH", [](const auto& path) {
         fs::create_directories(path + "/member/state");
         fs::copy(path + ".old/member/EPOCH", path + "/member");
       }}};
  for (const auto& [name, make] : successors) {
    SCOPED_TRACE(name);
    const conformance::ScratchDirectory scratch;
    const std::string path = scratch.path() + "/data";
    auto member = std::make_unique<Member>(path);
    member->vote();
    auto state =
        storage::RocksEngine::open(member->directory->member_directory() + "/state").value();
    EXPECT_FALSE(member->directory->probe().value());
    fs::rename(path, path + ".old");
    make(path);
    const auto before = files_in(path);

    for (const base::Status& each : {member->directory->probe().status(), member->append()}) {
      EXPECT_EQ(each.code(), Code::kWrongMember);
      EXPECT_TRUE(each.detail().starts_with(path + "/member is no longer")) << each.detail();
    }
    ASSERT_TRUE(state->commit({{{kv::Space::kLatest, "k", "v"}}}).is_ok());
    state.reset();
    member.reset();
    EXPECT_EQ(files_in(path), before);
    state = storage::RocksEngine::open(path + ".old/member/state").value();
    EXPECT_EQ(state->get(kv::Space::kLatest, "k").value(), "v");
  }
}

TEST(OtherPrograms, APathThatCannotBeLookedUpProvesNothing) {
  const conformance::ScratchDirectory scratch;
  const std::string path = scratch.path() + "/data";
  const Member member(path);
  fs::rename(path, path + ".old");
  fs::create_symlink(path, path);
  EXPECT_TRUE(member.directory->probe().is_ok());
}

TEST(OtherPrograms, ErrorsOfRocksDbShowTheGivenPath) {
  const conformance::ScratchDirectory scratch;
  const Member member(scratch.path());
  const std::string pinned = member.directory->member_directory();
  ASSERT_TRUE(storage::replace_file(pinned + "/state", "no directory").is_ok());
  const std::string text = storage::open_state_as_it_is(pinned, nullptr).status().detail();
  EXPECT_NE(text.find(scratch.path() + "/member/state"), std::string::npos) << text;
  EXPECT_EQ(text.find("/proc"), std::string::npos) << text;
}

fs::path newest_wal(const std::string& path) {
  fs::path newest;
  for (const auto& each : fs::directory_iterator(path + "/member/log"))
    if (each.path().extension() == ".log") newest = std::max(newest, each.path());
  return newest;
}

TEST(OtherPrograms, ALogCleanerCostsNoEntry) {
  const std::map<std::string, std::function<void(const fs::path&)>> cleaners = {
      {"delete", [](const auto& file) { fs::remove(file); }},
      {"rename", [](const auto& file) { fs::rename(file, file.string() + ".1"); }},
      {"truncate", [](const auto& file) { fs::resize_file(file, 0); }},
      {"replace", [](const auto& file) { ASSERT_TRUE(storage::replace_file(file, "").is_ok()); }}};
  for (const auto& [name, clean] : cleaners) {
    SCOPED_TRACE(name);
    const conformance::ScratchDirectory scratch;
    {
      Member member(scratch.path());
      member.vote();
      EXPECT_FALSE(member.directory->probe().value());
      clean(newest_wal(scratch.path()));
      ASSERT_TRUE(member.append().is_ok());
      EXPECT_TRUE(member.directory->probe().value());
      fs::remove(newest_wal(scratch.path()));
      EXPECT_TRUE(member.directory->probe().value()) << "an empty file is replaced, too";
      ASSERT_TRUE(member.append().is_ok());
      EXPECT_FALSE(member.directory->probe().value());
      clean(newest_wal(scratch.path()));  // right before a shutdown
    }
    const Member restarted(scratch.path());
    EXPECT_EQ(restarted.directory->log().contents().quarantine, std::nullopt);
    EXPECT_EQ(restarted.directory->log().contents().metas.size(), 2U);
  }
}

TEST(OtherPrograms, AreNotBlamedForARotationOfRocksDb) {
  const conformance::ScratchDirectory scratch;
  Member member(scratch.path());
  member.vote();
  const fs::path first = newest_wal(scratch.path());
  std::atomic<bool> writes = true;
  auto blamed = std::async(std::launch::async, [&] {
    int times = 0;
    while (writes) times += member.directory->probe().value() ? 1 : 0;
    return times;
  });
  for (int i = 0; i < 50; ++i) EXPECT_TRUE(member.append(std::string(1 << 20, 'v')).is_ok());
  writes = false;
  EXPECT_EQ(blamed.get(), 0);
  EXPECT_NE(newest_wal(scratch.path()), first);
}

}  // namespace
}  // namespace storage_test::other_programs
