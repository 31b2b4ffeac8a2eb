// NameMap: a sorted map whose copies share their entries. Each login and each change of the rights
// makes a new version of all users and roles, while other threads still read the old one. So a copy
// costs a pointer for each entry, and only the entry that changes is copied. Pure.
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"

namespace kv {

/// Invariant: an entry that two maps share never changes. Requires: while a copy is being changed,
/// its original lives.
template <class T>
class NameMap {
 public:
  using Entry = std::pair<const std::string, T>;
  using Entries = std::vector<std::shared_ptr<Entry>>;

  struct Iterator {
    typename Entries::const_iterator at;
    const Entry& operator*() const { return **at; }
    const Entry* operator->() const { return at->get(); }
    Iterator& operator++() {
      ++at;
      return *this;
    }
    bool operator==(const Iterator&) const = default;
  };

  Iterator begin() const { return {entries_.begin()}; }
  Iterator end() const { return {entries_.end()}; }
  std::size_t size() const { return entries_.size(); }
  bool empty() const { return entries_.empty(); }
  Iterator find(std::string_view name) const {
    const auto at = lower_bound(name);
    return at != entries_.end() && (*at)->first == name ? Iterator{at} : end();
  }
  bool contains(std::string_view name) const { return find(name) != end(); }
  const T& at(std::string_view name) const {
    CHECK(contains(name));
    return find(name)->second;
  }

  /// The value to change. It is added if it is missing.
  T& operator[](std::string_view name) {
    auto at = entries_.begin() + (lower_bound(name) - entries_.cbegin());
    if (at == entries_.end() || (*at)->first != name) {
      at = entries_.insert(at, std::make_shared<Entry>(name, T()));
    } else if (at->use_count() > 1) {
      *at = std::make_shared<Entry>(**at);
    }
    return (*at)->second;
  }
  void erase(std::string_view name) {
    if (const Iterator found = find(name); found != end()) entries_.erase(found.at);
  }

  bool operator==(const NameMap& other) const {
    return std::ranges::equal(entries_, other.entries_,
                              [](const auto& a, const auto& b) { return a == b || *a == *b; });
  }

 private:
  typename Entries::const_iterator lower_bound(std::string_view name) const {
    return std::partition_point(entries_.begin(), entries_.end(),
                                [&](const auto& entry) { return entry->first < name; });
  }

  Entries entries_;  // by name
};

}  // namespace kv
