// How long one stage of a write takes: an fsync, a round trip, a batch of apply. Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

namespace health {

/// A member compares its own `now_ms` with the `usual_ms` and `peak_ms` of the others. So jitter
/// that all members have, as on a busy machine, makes none of them slow. `usual_ms` and `peak_ms`
/// are of the last twenty recent rounds with work, and are never below `now_ms`.
struct Delay {
  double now_ms = 0;    // in the last round
  double usual_ms = 0;  // the median
  double peak_ms = 0;   // the second highest spike: a single one that is over does not count
  bool operator==(const Delay&) const = default;
};

/// Measures one stage. Work that is still pending counts with its age. A round without work has the
/// lowest figure of the last three: an idle member is slow only if it was so three times in a row.
class DelayMeter {
 public:
  /// kRemote: the work goes to a peer, and only its time on the link counts. Since the peer may
  /// hold it, pending work has no age, except by missing_above().
  enum class Place : std::uint8_t { kLocal, kRemote };
  DelayMeter() = default;
  explicit DelayMeter(Place place) : place_(place) {}

  /// Work begins. Keys grow. Work that begins a second time keeps its first time.
  void begin(std::uint64_t key, std::uint64_t bytes, std::uint64_t now_us);
  /// All work up to `key` has ended.
  void end(std::uint64_t key, std::uint64_t now_us);
  /// The same at a peer, which has held the work with `key` for `held_us`; 0: for an unknown time.
  void acknowledged(std::uint64_t key, std::uint64_t now_us, std::uint64_t held_us);
  /// The peer says that no work above `key` has arrived.
  void missing_above(std::uint64_t key, std::uint64_t now_us);
  /// Takes a duration that was measured elsewhere.
  void add(double ms);
  /// Pending work will never end.
  void abandon();
  /// Forgets the figures, and keeps pending work.
  void forget();

  void end_round(std::uint64_t now_us);
  std::uint64_t pending_bytes() const { return pending_bytes_; }
  Delay delay() const { return delay_; }
  /// Of the last twenty rounds in which work ended. Nothing before the first.
  std::optional<double> median_ms() const;

 private:
  struct Pending {
    std::uint64_t key = 0;
    std::uint64_t bytes = 0;
    std::uint64_t late_from_us = 0;  // when it began, plus the time that its bytes may take
  };

  /// The figures of the last rounds, the oldest first.
  struct Window {
    std::vector<double> ms;
    std::deque<std::uint64_t> rounds;  // the number of each
    void push(std::uint64_t round, double figure_ms);
    void expire(std::uint64_t before_round);
  };

  Place place_ = Place::kLocal;
  std::uint64_t round_ = 0;
  std::deque<Pending> pending_;
  std::uint64_t pending_bytes_ = 0;
  double sum_ms_ = 0;  // of this round
  std::uint64_t count_ = 0;
  double missing_ms_ = 0;
  Window means_;  // of the rounds in which work ended
  Window nows_;   // of those in which work ended or was pending
  Delay delay_;
};

}  // namespace health
