#include "raft/copy_fence.h"

#include <algorithm>

namespace raft {
namespace {

constexpr std::size_t kMaxCopies = 64;

/// Another incarnation is for the configuration to judge: it may be a replacement.
bool are_rivals(const ProcessId& a, const ProcessId& b) {
  return a.incarnation == b.incarnation && a.nonce != b.nonce;
}

}  // namespace

CopyFence::Standing CopyFence::judge(const ProcessId& caller) const {
  if (std::ranges::find(copies_, caller) != copies_.end()) return Standing::kCopy;
  return !dialled_ || are_rivals(caller, *dialled_) ? Standing::kInDoubt : Standing::kHeard;
}

bool CopyFence::hears(const ProcessId& caller) {
  if (!are_rivals(caller, last_dialled_) || caller == successor_ || caller == displaced_)
    return false;
  successor_ = caller;
  displaced_ = last_dialled_;
  return true;
}

void CopyFence::answers_after(const ProcessId& caller, const ProcessId& process) {
  if (judge(caller) != Standing::kInDoubt || !are_rivals(caller, process)) return;
  if (copies_.size() == kMaxCopies) copies_.erase(copies_.begin());
  copies_.push_back(caller);
}

}  // namespace raft
