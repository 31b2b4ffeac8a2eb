// The threads that freeze the state and read it. They outlive the door thread.
#pragma once

namespace server {

class ApplyThread;
class DiskThread;

struct StateThreads {
  ApplyThread& apply;
  DiskThread& disk;
};

}  // namespace server
