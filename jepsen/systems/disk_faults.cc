#include "jepsen/systems/disk_faults.h"

#include <algorithm>
#include <future>

#include "base/clock.h"
#include "base/duration.h"
#include "base/natural_order.h"
#include "jepsen/check/finding.h"
#include "jepsen/nodes/cuts.h"
#include "jepsen/nodes/disk_image.h"

namespace jepsen {

void DiskFault::begin(Disk::Mode mode) {
  for (const std::size_t i : victims_) {
    ++nodes_[i].may_exit;
    disk(i)->caught = 0, disk(i)->mode = mode;
  }
}

void DiskFault::end() {
  for (const std::size_t i : victims_) {
    disk(i)->mode = Disk::Mode::kWell;
    if (nodes_[i].tree) nodes_[i].tree->tell_of_disk();
    if (disk(i)->has_foreign_calls && harness_.goes_on())
      harness_.abandon(name_of_node(i) +
                       " runs a program for another architecture, such as one of 32 bits, whose "
                       "syncs cannot be seen; build it for this machine");
  }
}

void DiskFault::await(const std::function<bool()>& is_done, const std::string& doing,
                      std::size_t node) {
  constexpr std::uint64_t kQuickMs = 3000;
  if (harness_.wait_until(is_done, kQuickMs)) return;
  harness_.say("still " + doing + " the directory of " + name_of_node(node));
  (void)harness_.wait_until(is_done, kPatienceMs);
}

/// A parent cannot stop while it waits for a stopped child of vfork(), so all go on between tries.
bool DiskFault::freeze() {
  constexpr std::uint64_t kTryMs = 500, kGoesOnMs = 20;
  const auto stand_still = [this] {
    for (const std::size_t i : victims_) (void)nodes_[i].tree->pause();
    return std::ranges::all_of(victims_, [this](auto i) { return nodes_[i].tree->stands_still(); });
  };
  for (std::uint64_t tried_ms = 0; tried_ms < kStartsMs; tried_ms += kTryMs) {
    if (harness_.wait_until(stand_still, kTryMs)) return true;
    for (const std::size_t i : victims_) nodes_[i].tree->resume();
    if (!harness_.let_run(kGoesOnMs)) return false;
  }
  harness_.abandon("the power cannot be cut, since a process does not stop at SIGSTOP");
  return false;
}

/// `kept` gets words for each victim, on the files that are not taken back.
bool DiskFault::copy(std::vector<std::string>& kept) {
  const auto fail = [this](const std::string& why) {
    if (harness_.goes_on()) harness_.abandon("the power cannot be cut, since " + why);
    return false;
  };
  for (const std::size_t i : victims_) {
    const DiskImage image(nodes_.folder_of(i));
    UserCommand copier(image.command(), {}, harness_.how.out + "/nemesis.log", /*is_bound=*/true);
    await([&] { return copier.has_exited() || !harness_.goes_on(); }, "copying", i);
    if (const std::string why = copier.failure(); !why.empty()) return fail("`cp` " + why);
    kept.emplace_back();
    if (!disk(i)->has_opened_with_sync) continue;
    const auto files = nodes_[i].tree->synchronous_files();
    if (!files)
      return fail(name_of_node(i) + " uses O_SYNC or O_DSYNC, and hides which files it has open");
    const auto names = image.share(*files);
    if (!names) return fail(names.status().detail());
    if (!names->empty())
      kept.back() = "; writes to " + base::list_of_names(names.value()) +
                    " were kept, since they are made with O_SYNC or O_DSYNC";
  }
  return harness_.goes_on();
}

void DiskFault::restore(const std::vector<std::string>& kept, std::uint64_t copied_ms) {
  bool is_in_vain = true;
  for (std::size_t at = 0; at < victims_.size(); ++at) {
    const std::size_t i = victims_[at];
    // The other nodes serve meanwhile, and the loop must see their answers in time.
    auto work = std::async(std::launch::async, &DiskImage::restore, DiskImage(nodes_.folder_of(i)));
    await([&] { return work.wait_for(std::chrono::seconds(0)) == std::future_status::ready; },
          "restoring", i);
    const auto bytes = work.get();
    if (!bytes) return harness_.abandon(bytes.status().detail());
    notes_.proof(name_of_node(i) + " stood still for " + span_text(copied_ms) +
                 ", was killed with " + count_of(disk(i)->caught, "sync") + " held, and had " +
                 count_of(bytes.value(), "byte") + " taken back" + kept[at]);
    is_in_vain = is_in_vain && disk(i)->caught == 0 && bytes.value() == 0 && kept[at].empty();
  }
  if (!is_in_vain) return;
  const std::string who = victims_.size() > 1 ? "all nodes" : name_of_node(victims_.front());
  harness_.recorder.note(
      "harness", "in-vain",
      Value::text_of("the power loss of " + who + " met no sync, and no write in $JEPSEN_DIR"));
}

void DiskFault::cut_power() {
  if (std::ranges::none_of(nodes_.all(), [this](auto i) { return has_file(nodes_.folder_of(i)); }))
    return harness_.abandon(
        "no node has a file in $JEPSEN_DIR, so a power loss can take nothing back; let the nodes "
        "keep their data there");
  const std::uint64_t began_ms = base::boot_ms();
  if (!freeze()) return;
  begin(Disk::Mode::kHangs);
  std::vector<std::string> kept;
  const bool is_copied = copy(kept);
  const std::uint64_t copied_ms = base::boot_ms() - began_ms;
  if (is_copied) {
    for (const std::size_t i : victims_) nodes_[i].tree->resume();
    (void)harness_.let_run(kHoldsSyncsMs);
  }
  // All stand still before the first one dies.
  for (const std::size_t i : victims_) (void)nodes_[i].tree->pause();
  for (const std::size_t i : victims_) nodes_[i].tree = nullptr, --nodes_[i].may_exit;
  end();
  if (is_copied) restore(kept, copied_ms);
}

void DiskFault::prove_gray(std::size_t node, const lab::Order& order) {
  const std::string name = name_of_node(node), fault = order.act->name;
  const std::uint64_t count = disk(node)->caught;
  const auto files = nodes_[node].tree->synchronous_files();
  const bool misses_writes = disk(node)->has_opened_with_sync && (!files || !files->empty());
  if (misses_writes && harness_.goes_on())
    harness_.abandon(fault + " cannot reach the writes of " + name +
                     " to files that it keeps open with O_SYNC or O_DSYNC; let it use fsync");
  if (count == 0) {
    harness_.recorder.note("harness", "in-vain",
                           Value::text_of(fault + " of " + name + " met no sync"));
    return notes_.proof(name + " made no sync, so nothing happened");
  }
  notes_.proof(count_of(count, "sync") + " of " + name +
               (fault == "slow-disk"   ? " took " + span_text(disk(node)->delay_ms) + " longer"
                : fault == "hang-disk" ? " hung"
                                       : " failed with EIO"));
}

void DiskFault::make_gray(const lab::Order& order, const std::function<void()>& last) {
  const bool is_slow = order.act->is("slow-disk"), fails = order.act->is("fail-disk");
  if (is_slow) {
    const std::uint64_t delay_ms = base::parse_duration_ms(order.value("--delay")).value();
    for (const std::size_t i : victims_) disk(i)->delay_ms = delay_ms * harness_.how.time_scale;
  }
  begin(is_slow ? Disk::Mode::kSlow : fails ? Disk::Mode::kFails : Disk::Mode::kHangs);
  last();
  if (!harness_.goes_on()) return end();
  for (const std::size_t i : victims_) prove_gray(i, order);
  end();
  // A sync may have failed a moment ago.
  constexpr std::uint64_t kNoticesMs = 1000;
  const auto is_settled = [this](std::size_t i) {
    return disk(i)->caught == 0 || nodes_[i].tree->has_ended();
  };
  if (fails)
    (void)harness_.wait_until([&] { return std::ranges::all_of(victims_, is_settled); },
                              kNoticesMs);
  for (const std::size_t i : victims_) {
    if (nodes_.revive(i)) notes_.proof(name_of_node(i) + " exited, and was started again");
    --nodes_[i].may_exit;
  }
}

}  // namespace jepsen
