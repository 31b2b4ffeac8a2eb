// Turns values into bytes and back, so that the explorer can copy, compare and hash them. One
// function `io` for each type does both. fields.h has those for the types of raft/.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "tests/explore/logs.h"

namespace explore {

class Archive {
 public:
  /// Reads from `in`. Without it, this writes.
  explicit Archive(Logs& known, const char* in = nullptr) : logs(known), in_(in) {}

  bool reads() const { return in_ != nullptr; }
  const std::string& bytes() const { return out_; }

  /// Writes the value and returns it, or returns the next one that is read. Seven bits take a byte.
  [[gnu::noinline]] std::uint64_t number(std::uint64_t value) {
    if (!reads()) {
      std::uint64_t rest = value;
      for (; rest > 127; rest >>= 7) out_.push_back(static_cast<char>(rest | 128));
      out_.push_back(static_cast<char>(rest));
      return value;
    }
    value = 0;
    for (int shift = 0;; shift += 7) {
      value |= static_cast<std::uint64_t>(*in_ & 127) << shift;
      if ((*in_++ & 128) == 0) return value;
    }
  }
  template <class... T>
  void operator()(T&... each) {
    (io(*this, each), ...);
  }

  Logs& logs;

 private:
  const char* in_;
  std::string out_;
};

/// The value into which one is read. A type without a default constructor specializes this.
template <class T>
T blank() {
  return T();
}

template <class T>
requires std::is_scalar_v<T>
void io(Archive& archive, T& value) {
  value = static_cast<T>(archive.number(static_cast<std::uint64_t>(value)));
}

template <class T>
requires requires(T list) {
  list.resize(0);
}
void io(Archive& archive, T& list) {
  list.resize(archive.number(list.size()));
  for (auto& each : list) archive(each);
}

template <class T>
void io(Archive& archive, std::set<T>& set) {
  std::vector<T> all(set.begin(), set.end());
  archive(all);
  if (archive.reads()) set = {all.begin(), all.end()};
}

template <class Key, class Value>
void io(Archive& archive, std::map<Key, Value>& map) {
  std::uint64_t size = archive.number(map.size());
  if (!archive.reads()) {
    for (auto& [key, value] : map) archive(const_cast<Key&>(key), value);
    return;
  }
  for (map.clear(); size > 0; --size) {
    Key key{};
    archive(key);
    archive(map.emplace(key, blank<Value>()).first->second);
  }
}

template <class First, class Second>
void io(Archive& archive, std::pair<First, Second>& pair) {
  archive(pair.first, pair.second);
}

template <class T>
void io(Archive& archive, std::optional<T>& optional) {
  if (archive.number(optional.has_value()) == 0) return optional.reset();
  archive(optional ? *optional : optional.emplace());
}

template <class... T>
void io(Archive& archive, std::variant<T...>& variant) {
  const std::uint64_t which = archive.number(variant.index());
  std::uint64_t i = 0;
  ((i++ == which ? archive(archive.reads() ? variant.template emplace<T>() : std::get<T>(variant))
                 : void()),
   ...);
}

// These are stored as their numbers in Logs.

inline void io(Archive& archive, raft::ChainHash& hash) {
  const std::uint64_t tip = archive.number(archive.reads() ? 0 : archive.logs.tip(hash));
  hash = archive.logs.entry(static_cast<Tip>(tip))->hash;
}

inline void io(Archive& archive, raft::EntryPtr& entry) {
  const std::uint64_t tip = archive.number(archive.reads() ? 0 : archive.logs.tip(entry->hash));
  if (archive.reads()) entry = archive.logs.entry(static_cast<Tip>(tip));
}

inline void io(Archive& archive, raft::Configuration& configuration) {
  if (archive.reads()) {
    configuration = archive.logs.configuration(archive.number(0));
  } else {
    archive.number(archive.logs.number_of(configuration));
  }
}

}  // namespace explore
