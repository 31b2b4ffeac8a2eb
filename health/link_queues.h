// Where appends wait for the bandwidth of the leader's links. They then take clearly longer than
// small messages, whereas distance delays both alike. Plain data.
#pragma once

namespace health {

struct LinkQueues {
  bool to_majority = false;  // so commits wait
  bool to_self = false;      // so long that this follower falls behind
};

}  // namespace health
