// Types for terms, log indexes, revisions, ids and the like. All of them are 64-bit numbers, and
// the compiler refuses to mix them up. docs/design.md explains member, incarnation and opening. Any
// thread.
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <string>

namespace base {

/// A number that counts something. Zero mostly means "none". Overflow is not checked, because no
/// counter gets that far.
template <class Tag>
struct Counter {
  std::uint64_t value = 0;

  constexpr Counter() = default;
  constexpr explicit Counter(std::uint64_t v) : value(v) {}
  constexpr auto operator<=>(const Counter&) const = default;
  constexpr Counter next() const { return Counter(value + 1); }
  /// Requires: value > 0.
  constexpr Counter previous() const { return Counter(value - 1); }
  constexpr Counter operator+(std::uint64_t n) const { return Counter(value + n); }
  /// How far this counter is ahead of `other`. Requires: *this >= other.
  constexpr std::uint64_t operator-(Counter other) const { return value - other.value; }
  constexpr explicit operator bool() const { return value != 0; }
};

/// A number that names something. Zero means "none".
template <class Tag>
struct Id {
  std::uint64_t value = 0;

  constexpr Id() = default;
  constexpr explicit Id(std::uint64_t v) : value(v) {}
  constexpr auto operator<=>(const Id&) const = default;
  constexpr explicit operator bool() const { return value != 0; }
};

using Term = Counter<struct TermTag>;          // as in the Raft paper
using Index = Counter<struct IndexTag>;        // the place of an entry in the log; the first is 1
using Revision = Counter<struct RevisionTag>;  // grows with each transaction that changes a key

using MemberId =
    Id<struct MemberIdTag>;  // random, or a hash of the cluster token and the member's name
using ClusterId = Id<struct ClusterIdTag>;      // a hash of the cluster token
using Incarnation = Id<struct IncarnationTag>;  // one data directory of a member; random
using SessionId = Id<struct SessionIdTag>;      // one session of a client; random
using LeaseId = Id<struct LeaseIdTag>;          // chosen by a client or by the state machine

/// One start of a member on its data directory. The epoch counts the starts, and the nonce is
/// random. If a member comes back with a lower epoch, or with the same one and another nonce,
/// somebody has put back an old copy of its directory.
struct Opening {
  std::uint64_t epoch = 0;
  std::uint64_t nonce = 0;
  constexpr auto operator<=>(const Opening&) const = default;
};

/// The number of a write to the Raft log: the epoch of the opening, and a counter within it. Unlike
/// an index, it never falls, not even when entries are removed.
struct Ordinal {
  std::uint64_t epoch = 0;
  std::uint64_t counter = 0;
  constexpr auto operator<=>(const Ordinal&) const = default;
};

/// The hash of an entry together with the chain hash of the entry before it. If two logs have the
/// same one at an index, they are equal up to there. Before the first entry it is zero.
struct ChainHash {
  std::uint64_t value = 0;
  constexpr auto operator<=>(const ChainHash&) const = default;
};

/// Sixteen lower-case hexadecimal digits. All ids are shown like this.
std::string to_hex(std::uint64_t value);
/// Reads 1 to 16 hexadecimal digits. Returns false for anything else, and then leaves `*value` as
/// it is.
bool from_hex(const std::string& text, std::uint64_t* value);

}  // namespace base

template <class Tag>
struct std::hash<base::Counter<Tag>> {
  std::size_t operator()(base::Counter<Tag> c) const noexcept {
    return std::hash<std::uint64_t>()(c.value);
  }
};
template <class Tag>
struct std::hash<base::Id<Tag>> {
  std::size_t operator()(base::Id<Tag> i) const noexcept {
    return std::hash<std::uint64_t>()(i.value);
  }
};
