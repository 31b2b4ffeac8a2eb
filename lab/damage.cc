// Acts that change the files of a member while it is down (effect.h). Each act waits until the
// member has recovered. Otherwise the next act could damage a second member, and a cluster of three
// does not survive that.
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "lab/caller.h"
#include "lab/effect.h"

namespace lab {
namespace {

namespace fs = std::filesystem;
using base::Code;
using base::Status;

constexpr std::uint64_t kWholeMs = 60'000;
/// Damage at the end of a log looks like a write that was torn by a crash, which is no loss. So a
/// log is damaged only if it has a middle.
constexpr std::size_t kLogBytesMin = 1000;
const char* const kWordsOfDamage[] = {"quarantine", "rolled back", "lost synced", "damaged"};

std::string bytes_of(const std::string& path) {
  const auto bytes = read_file(path);
  return bytes.is_ok() ? bytes.value() : "";
}

/// The newest write-ahead file of the member's Raft log. Errors: kIo if there is none.
base::Result<std::string> newest_log(const std::string& data_dir) {
  std::vector<fs::path> files;
  std::error_code error;
  for (const auto& entry : fs::directory_iterator(data_dir + "/member/log", error))
    if (entry.path().extension() == ".log") files.push_back(entry.path());
  if (files.empty()) return Status(Code::kIo, data_dir + " has no log");
  return std::max_element(files.begin(), files.end())->string();
}

/// How many bytes are in use, up to the last one that is not zero. The rest of the file may only be
/// preallocated.
std::size_t used(const std::string& bytes) {
  const auto last = bytes.find_last_not_of('\0');
  return last == std::string::npos ? 0 : last + 1;
}

Status remove_directory(Scene& scene, std::size_t member) {
  std::error_code error;
  fs::remove_all(scene.cluster.data_dir(member), error);
  return error ? Status(Code::kIo, error.message()) : Status::ok();
}

/// Kills the victim, changes its files, starts it again, and waits until it has recovered.
class Damage : public Effect {
 public:
  explicit Damage(std::vector<std::size_t> victims) : victim_(victims.front()) {}

  Status begin(Scene& scene) override {
    const Status prepared = prepare(scene);
    if (!prepared.is_ok()) return prepared;
    scene.cluster.kill({victim_});
    log_at_ = bytes_of(scene.cluster.log_path(victim_)).size();
    Status status = change(scene);
    // Even if the change failed, so that the member is never left down.
    const Status started = scene.cluster.start(victim_);
    if (status.is_ok()) status = started;
    return status.is_ok() ? repair(scene) : status;
  }
  /// What the member has written about the damage. It may take a while until it notices.
  std::vector<std::string> prove(Scene& scene) override {
    constexpr std::uint64_t kFoundMs = 30'000, kBetweenMs = 100;
    const std::uint64_t end_ms = Cluster::now_ms() + kFoundMs * scene.cluster.time_scale();
    std::vector<std::string> proofs = words_of_damage(scene);
    while (proofs.empty() && Cluster::now_ms() < end_ms) {
      scene.cluster.sleep_ms(kBetweenMs);
      proofs = words_of_damage(scene);
    }
    return proofs;
  }
  Status end(Scene& scene) override {
    const Status whole = scene.cluster.wait_until(Well::kWhole, kWholeMs);
    if (whole.is_ok()) return whole;
    return {whole.code(), scene.cluster.name(victim_) + " did not become whole: " + whole.detail()};
  }

 protected:
  virtual Status prepare(Scene&) { return Status::ok(); }
  virtual Status change(Scene& scene) = 0;
  virtual Status repair(Scene&) { return Status::ok(); }
  const std::size_t victim_;

 private:
  std::vector<std::string> words_of_damage(Scene& scene) const {
    std::vector<std::string> proofs;
    std::istringstream lines(bytes_of(scene.cluster.log_path(victim_)).substr(log_at_));
    for (std::string line; std::getline(lines, line) && proofs.size() < 2;)
      if (tells_of_damage(line))
        proofs.push_back(scene.cluster.name(victim_) + " says: " + line.substr(0, 200));
    return proofs;
  }
  std::size_t log_at_ = 0;
};

class BitFlip final : public Damage {
 public:
  using Damage::Damage;

 protected:
  Status change(Scene& scene) override {
    const auto path = newest_log(scene.cluster.data_dir(victim_));
    if (!path.is_ok()) return path.status();
    std::string bytes = bytes_of(path.value());
    const std::size_t size = used(bytes);
    if (size < kLogBytesMin) return {Code::kIo, path.value() + " is too short to be damaged"};
    // What stands in the middle of the file was synced long ago.
    const std::size_t at = size / 4 + scene.random.below(size / 2);
    bytes[at] = static_cast<char>(bytes[at] ^ 1 << scene.random.below(8));
    std::ofstream file(path.value(), std::ios::binary | std::ios::trunc);
    file << bytes;
    return file.flush() ? Status::ok() : Status(Code::kIo, path.value() + " cannot be written");
  }
};

class Truncation final : public Damage {
 public:
  using Damage::Damage;

 protected:
  Status change(Scene& scene) override {
    const auto path = newest_log(scene.cluster.data_dir(victim_));
    if (!path.is_ok()) return path.status();
    const std::size_t size = used(bytes_of(path.value()));
    if (size < kLogBytesMin) return {Code::kIo, path.value() + " is too short to be damaged"};
    std::error_code error;
    fs::resize_file(path.value(), size / 2, error);
    return error ? Status(Code::kIo, path.value() + ": " + error.message()) : Status::ok();
  }
};

std::string incarnation_of(Scene& scene, std::size_t member) {
  Caller caller(scene.cluster);
  const auto outcome = caller.wait(caller.client().members());
  for (const auto& each : outcome.members)
    if (each.name == scene.cluster.name(member)) return base::to_hex(each.incarnation.value);
  return "";
}

/// Tells the cluster to accept the member's new data directory, which it refuses until then.
/// Requires: the member runs on that directory.
Status replace(Scene& scene, std::size_t member) {
  Caller caller(scene.cluster);
  client::MemberChange change;
  change.kind = client::MemberChange::Kind::kReplace;
  change.name = scene.cluster.name(member);
  constexpr int kTries = 40;
  constexpr std::uint64_t kBetweenMs = 250;
  client::Outcome outcome;
  for (int i = 0; i < kTries; ++i) {
    // The first tries may fail, because the leader learns the new incarnation only when the member
    // calls it.
    outcome = caller.wait(caller.client().members(change));
    if (outcome.status.is_ok()) break;
    scene.cluster.sleep_ms(kBetweenMs);
  }
  return outcome.status;
}

class Wipe : public Damage {
 public:
  using Damage::Damage;

  std::vector<std::string> prove(Scene& scene) override {
    if (before_.empty() || after_ == before_) return {};
    return {scene.cluster.name(victim_) + ": incarnation " + before_ + " was replaced by " +
            after_};
  }

 protected:
  Status prepare(Scene& scene) override {
    before_ = incarnation_of(scene, victim_);
    return Status::ok();
  }
  Status change(Scene& scene) override { return remove_directory(scene, victim_); }
  Status repair(Scene& scene) override {
    const Status replaced = replace(scene, victim_);
    after_ = incarnation_of(scene, victim_);
    return replaced;
  }

  std::string before_, after_;
};

/// The same without an operator.
class LostVolume final : public Wipe {
 public:
  using Wipe::Wipe;

 protected:
  Status change(Scene& scene) override {
    scene.cluster.let_auto_join(victim_);
    return Wipe::change(scene);
  }
  Status repair(Scene& scene) override {
    scene.cluster.let_auto_join(victim_, false);  // its next program may be an older one
    constexpr std::uint64_t kBetweenMs = 100;
    const std::uint64_t end_ms = Cluster::now_ms() + kWholeMs * scene.cluster.time_scale();
    for (; Cluster::now_ms() < end_ms; scene.cluster.sleep_ms(kBetweenMs)) {
      after_ = incarnation_of(scene, victim_);
      if (!after_.empty() && after_ != before_ && after_ != base::to_hex(0)) return Status::ok();
    }
    return {Code::kTimeout, scene.cluster.name(victim_) + " has not got its place"};
  }
};

/// Puts back the directory as it was a second ago, so that everything that was acknowledged since
/// is missing. The others refuse the member until an operator replaces it (docs/rationale.md).
class OldCopy final : public Damage {
 public:
  using Damage::Damage;

  Status end(Scene& scene) override {
    scene.cluster.kill({victim_});
    Status status = remove_directory(scene, victim_);
    const Status started = scene.cluster.start(victim_);
    if (status.is_ok()) status = started;
    if (status.is_ok()) status = replace(scene, victim_);
    return status.is_ok() ? Damage::end(scene) : status;
  }

 protected:
  Status prepare(Scene& scene) override {
    constexpr std::uint64_t kAgeMs = 1000;
    scene.cluster.kill({victim_});
    std::error_code error;
    fs::remove_all(copy(scene), error);
    fs::copy(scene.cluster.data_dir(victim_), copy(scene), fs::copy_options::recursive, error);
    if (error) return {Code::kIo, copy(scene) + ": " + error.message()};
    const Status started = scene.cluster.start(victim_);
    if (!started.is_ok()) return started;
    const Status well = scene.cluster.wait_until(Well::kWhole, kWholeMs);
    scene.cluster.sleep_ms(kAgeMs * scene.cluster.time_scale());
    return well;
  }
  Status change(Scene& scene) override {
    std::error_code error;
    fs::remove_all(scene.cluster.data_dir(victim_), error);
    if (!error) fs::rename(copy(scene), scene.cluster.data_dir(victim_), error);
    return error ? Status(Code::kIo, error.message()) : Status::ok();
  }

 private:
  std::string copy(const Scene& scene) const { return scene.cluster.data_dir(victim_) + ".copy"; }
};

}  // namespace

bool tells_of_damage(const std::string& line) {
  // Each opening of a data directory says whether the member is in quarantine.
  if (line.find("quarantined=false") != std::string::npos) return false;
  return std::any_of(std::begin(kWordsOfDamage), std::end(kWordsOfDamage),
                     [&](const char* word) { return line.find(word) != std::string::npos; });
}

std::unique_ptr<Effect> make_bit_flip(const Order&, const Aim& aim) {
  return std::make_unique<BitFlip>(aim.victims);
}
std::unique_ptr<Effect> make_truncation(const Order&, const Aim& aim) {
  return std::make_unique<Truncation>(aim.victims);
}
std::unique_ptr<Effect> make_wipe(const Order&, const Aim& aim) {
  return std::make_unique<Wipe>(aim.victims);
}
std::unique_ptr<Effect> make_lost_volume(const Order&, const Aim& aim) {
  return std::make_unique<LostVolume>(aim.victims);
}
std::unique_ptr<Effect> make_old_copy(const Order&, const Aim& aim) {
  return std::make_unique<OldCopy>(aim.victims);
}

}  // namespace lab
