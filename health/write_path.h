// What the members have measured of the path of a write that begins at this member. Plain data.
#pragma once

namespace health {

struct WritePath {
  double trip_ms = 0;  // of small messages: from here to the leader, and from it to a majority
  double sync_ms = 0;  // of a majority's logs, plus the waits of the leader's apply thread
  /// Commits wait for the bandwidth of the leader's links. Appends then take clearly longer than
  /// small messages, whereas distance delays both alike.
  bool links_queue = false;
  bool lags = false;  // appends to this follower wait so long that it falls behind
};

}  // namespace health
