// Reads what keys held before a watch saw them change, for clients. A member tells at most
// kPreviousBytes of that for each revision, and the history has the rest. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "base/status.h"
#include "kv/changes.h"
#include "kv/types.h"

namespace kv {

/// Whether the key existed before the change, and its value from then is missing.
bool lacks_previous(const Change& change);

/// The caller runs next() as a read and gives its outcome to take(), until next() returns nothing.
/// Each read gets about 1 MiB. As in etcd, a value stays missing if it was compacted meanwhile.
class PreviousPages {
 public:
  /// `changes` must outlive this. Once the values that were read for one revision exceed
  /// `revision_bytes`, its others stay missing.
  PreviousPages(std::vector<Change>& changes, std::size_t revision_bytes)
      : changes_(changes), most_bytes_(revision_bytes) {}

  std::optional<Transaction> next();
  /// Errors: `status`, unless it is kCompacted; kProtocol. The read may be repeated after them.
  base::Status take(const base::Status& status, TransactionResult& result);
  /// So many of the first changes have all that they will get.
  std::size_t complete() const { return next_; }
  /// Whether values are missing because of `revision_bytes`.
  bool has_given_up() const { return has_given_up_; }

 private:
  /// How many keys in a row, from the next one on, a range may have deleted.
  std::size_t run_of_deletes() const;
  void take_run(std::vector<KeyValue>& items);
  void take_singles(std::vector<OperationResult>& found);
  /// Gives the next change its value. Returns false if its revision may have no more of them.
  bool fill_in(KeyValue&& item);
  void skip_revision(Revision revision);

  std::vector<Change>& changes_;
  const std::size_t most_bytes_;
  std::size_t next_ = 0;
  std::vector<std::size_t> asked_;  // the changes of the last read; empty: it was of a range
  /// How many to ask for. The member reads them all, also those for which its reply has no room.
  std::size_t at_once_ = 8;
  Revision scattered_;  // other keys lie between its deletes, so they are read one by one
  Revision revision_;   // of the last change that has got its value
  std::size_t revision_bytes_ = 0;
  bool has_given_up_ = false;
};

}  // namespace kv
