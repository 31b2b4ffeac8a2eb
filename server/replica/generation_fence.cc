#include "server/replica/generation_fence.h"

#include "raft/bounds.h"

namespace server {

static_assert(raft::kGenerationSpan == kv::kGenerationSpan, "both say where a generation begins");

std::string GenerationFence::reason(const raft::Message& message) const {
  const std::uint64_t theirs = message.generation.value_or(0);
  const std::uint64_t ours = own_.value_or(0);
  const std::string what = "its data directory is of generation " + std::to_string(theirs) +
                           ", this one of generation " + std::to_string(ours);
  if (theirs < ours) {
    return what +
           ": the cluster has gone on without it; give it an empty directory, then `member "
           "add` or `member replace`";
  }
  return what +
         ": the cluster has gone on without this member; give this one an empty directory, "
         "then `member add` or `member replace`";
}

std::string GenerationFence::why_fenced(const std::string& who, std::uint64_t newer,
                                        bool lacks_writes) const {
  const char* saving =
      lacks_writes
          ? "Its log may hold lost writes, which `holdfast snapshot save` cannot reach here: stop "
            "it, and follow \"A restore drill\" in the runbook with a copy of its directory"
          : "It may hold lost writes: save them with `holdfast snapshot save FILE --consistency s` "
            "at this member alone";
  return "this member of generation " + std::to_string(own_.value_or(0)) + " is fenced, since " +
         who + " has generation " + std::to_string(newer) + " from `holdfast recover`. " + saving +
         ". Then start it with an empty directory, and run `holdfast member add`. But "
         "if the recovery was a mistake, keep the directory, and see \"Going back\" in the runbook";
}

}  // namespace server
