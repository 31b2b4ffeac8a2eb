// Counts what becomes of the keys in `holdfast undo`, and puts it into words and JSON. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "cli/history/undo_keys.h"

namespace client::ctl {

class UndoReport {
 public:
  void add(UndoFate fate, const std::string& key);
  std::uint64_t count(UndoFate fate) const { return rows_.at(static_cast<std::size_t>(fate)).keys; }
  /// Keys that are put or deleted.
  std::uint64_t writes() const;
  UndoReport without_writes() const;
  /// A row for each fate that a key has, with the first keys. Empty if there is no key.
  std::string table(bool hex = false) const;
  /// The number of keys for each fate.
  nlohmann::ordered_json json() const;

 private:
  struct Row {
    std::uint64_t keys = 0;
    std::vector<std::string> examples;
  };
  std::array<Row, static_cast<std::size_t>(UndoFate::kUnchanged) + 1> rows_;
};

/// One line of `--list`.
std::string undo_line(UndoFate fate, const std::string& key, bool json, bool hex = false);

/// The command that takes a prefix from one revision back to another, as words for a shell.
std::string undo_command(const std::string& prefix, base::Revision to, base::Revision from);

}  // namespace client::ctl
