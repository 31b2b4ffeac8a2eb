// Disk faults that can be injected into a running server: syncs that hang, writes that fail, power
// cuts. They act on RocksDB's files and on the watermark file. Any thread.
#pragma once

#include "base/fault_switch.h"

namespace storage {

/// The faults of one disk. All are off unless the server was started with --allow-faults and
/// somebody has switched them on.
struct VolumeFaults {
  base::FaultSwitch hang_sync;   // syncs do not return until this is off
  base::FaultSwitch slow_sync;   // each sync takes so many milliseconds longer
  base::FaultSwitch fail_sync;   // syncs fail with EIO, and nothing is synced
  base::FaultSwitch fail_write;  // writes fail with EIO, and nothing is written
  /// Written data reaches the file only with the file's next sync. If the process ends before that,
  /// the data is lost, as after a power cut. Acts on RocksDB's files only.
  base::FaultSwitch lose_unsynced;
  /// The same, but the next sync writes only half of the data and then kills the process. This
  /// leaves a torn write.
  base::FaultSwitch tear_sync;

  bool holds_writes() const { return lose_unsynced.on() || tear_sync.on(); }
};

/// The log and the state have switches of their own, as if each had its own disk.
struct StorageFaults {
  VolumeFaults log;
  VolumeFaults state;
  // These two act on each call to the data directory (volume_gate.h).
  base::FaultSwitch hang_volume;
  base::FaultSwitch slow_volume;  // by so many milliseconds
};

/// Call this before each sync. It waits as long as the faults demand, and counts the faults that
/// took effect. Returns 0, or the errno with which the sync must fail. A process can end by _exit()
/// even while a thread waits here. `faults` may be null.
int before_sync(VolumeFaults* faults);
/// Call this before each write. Returns 0, or the errno with which the write must fail. `faults`
/// may be null.
int before_write(VolumeFaults* faults);

}  // namespace storage
