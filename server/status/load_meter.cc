#include "server/status/load_meter.h"

#include <unistd.h>

#include <algorithm>
#include <ctime>
#include <fstream>
#include <string>

#include "base/clock.h"
#include "server/process/machine_limits.h"

namespace server {
namespace {

/// The first line of /proc/stat: "cpu USER NICE SYSTEM IDLE IOWAIT …", in ticks.
std::optional<std::uint64_t> idle_time() {
  std::ifstream stat("/proc/stat");
  std::string name;
  std::uint64_t user = 0, nice = 0, system = 0, idle = 0, waiting = 0;
  if (!(stat >> name >> user >> nice >> system >> idle >> waiting)) return std::nullopt;
  return (idle + waiting) * 1'000'000 / static_cast<std::uint64_t>(::sysconf(_SC_CLK_TCK));
}

}  // namespace

std::optional<ProcessorTimes> read_processor_times(const Activities& activities) {
  const auto loop = processor_us(activities.loop), log = processor_us(activities.log);
  const auto apply = processor_us(activities.apply), door = processor_us(activities.door);
  const auto idle = idle_time();
  if (!loop || !log || !apply || !door || !idle) return std::nullopt;
  const auto processors = static_cast<std::uint32_t>(std::max(1L, ::sysconf(_SC_NPROCESSORS_ONLN)));
  std::ifstream groups("/proc/self/cgroup");
  return ProcessorTimes{base::boot_us(), *loop, *log,       *apply,
                        *door,           *idle, processors, cpu_quota("/sys/fs/cgroup", groups)};
}

void LoadMeter::measure(const Activities& activities, std::uint64_t now_ms) {
  if (now_ms < next_ms_) return;
  next_ms_ = now_ms + kEveryMs;
  if (const auto times = read_processor_times(activities)) add(*times);
}

void LoadMeter::add(const ProcessorTimes& times) {
  past_.push_back(times);
  while (past_.front().now_us + kWindowMs * 1000 < times.now_us) past_.pop_front();
  const ProcessorTimes& from = past_.front();
  if (times.now_us <= from.now_us) return;
  const auto passed_us = static_cast<double>(times.now_us - from.now_us);
  const auto share = [&](std::uint64_t ProcessorTimes::*time) {
    return static_cast<double>(times.*time - from.*time) / passed_us;
  };
  const double idle = share(&ProcessorTimes::idle_us) / times.processors;
  const double loop = share(&ProcessorTimes::loop_us), log = share(&ProcessorTimes::log_us);
  const double apply = share(&ProcessorTimes::apply_us), door = share(&ProcessorTimes::door_us);
  // All threads stop together when the quota is used up.
  const double of_quota = times.quota ? (loop + log + apply + door) / *times.quota : 0;
  work_ = std::max({loop, log, apply, of_quota});
  door_ = std::max(door, door / times.quota.value_or(1));
  known_ms_ = 1 - idle > kBusyMachine ? 0 : times.now_us / 1000;
}

std::optional<health::ThreadLoad> LoadMeter::read(std::uint64_t now_ms) const {
  const std::uint64_t known_ms = known_ms_;
  if (known_ms == 0 || now_ms > known_ms + kWindowMs) return std::nullopt;
  return health::ThreadLoad{work_, door_};
}

}  // namespace server
