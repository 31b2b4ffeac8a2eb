#include "storage/state/disk_trial.h"

#include "storage/state/rocks_engine.h"
#include "storage/volume/files.h"

namespace storage {

using base::Status;

Status try_disk(const std::string& member_directory, VolumeFaults* faults) {
  const std::string place = member_directory + "/state.trial";
  const auto try_once = [&]() -> Status {
    if (Status status = remove_directory(place); !status.is_ok()) return status;
    for (const bool reads : {false, true}) {
      auto engine = RocksEngine::open(place, faults);
      if (!engine) return engine.status();
      if (reads) return engine.value()->get(kv::Space::kLatest, "key").status();
      kv::EngineBatch batch;
      batch.put(kv::Space::kLatest, "key", "value");
      Status status = engine.value()->commit(batch);
      if (status.is_ok()) status = engine.value()->flush();
      if (!status.is_ok()) return status;
    }
    return Status::ok();
  };
  Status status = try_once();
  const Status removed = remove_directory(place);
  return status.is_ok() ? removed : status;
}

}  // namespace storage
