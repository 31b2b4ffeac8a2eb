// Makes a member directory whose state comes from elsewhere: from a snapshot file (`holdfast
// snapshot restore`), or from the survivor of a lost quorum (`holdfast recover`). It is built
// beside its final place and moved there by one rename. So a crash leaves either the old directory
// or the complete new one. All calls block, and no member may run on the directory.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/status.h"
#include "kv/engine.h"
#include "kv/state_machine.h"
#include "storage/directory/data_directory.h"
#include "storage/log/log_store.h"

namespace storage {

/// The folder in a data directory in which a restore builds the new member. While it exists and
/// member/ does not, the restore is incomplete, and no member may start there.
inline constexpr std::string_view kRestoring = "restoring";

/// Call in this order: begin(), begin_rows(), install(), finish(), and then put_at() or
/// exchange_with().
/// Invariant: nothing outside of `place` changes before put_at() or exchange_with().
class NewDirectory {
 public:
  /// Removes what is at `place`, and makes PLACE/member there, with a new incarnation. Errors: as
  /// DataDirectory::open.
  static base::Result<std::unique_ptr<NewDirectory>> begin(const std::string& place,
                                                           base::ClusterId cluster,
                                                           base::MemberId member);
  const Identity& identity() const { return identity_; }
  /// An empty store, to be filled with the rows of the state. Call it once. Errors: as
  /// Engine::begin_install.
  base::Result<std::unique_ptr<kv::IncomingEngine>> begin_rows();
  /// Makes `rows` the state. Requires: finish() was called on them. Errors: as Engine::install.
  base::Status install(std::unique_ptr<kv::IncomingEngine> rows);
  /// Opens the installed state, so that a kv::StateMachine can change it. Close it before finish().
  base::Result<std::unique_ptr<kv::Engine>> open_state() const;
  /// Sets the state's position, lets the log begin right after it in the same term, and writes
  /// `audit` into the file AUDIT. On return everything is closed and durable. Errors: kIo,
  /// kDiskFull.
  base::Status finish(const kv::Position& position, const std::string& audit);

  /// After finish(): moves the new directory to DATA_DIR/member, which must not exist.
  base::Status put_at(const std::string& data_dir) const;
  /// After finish(): swaps the new directory with DATA_DIR/member. The old one is then
  /// PLACE/member.
  base::Status exchange_with(const std::string& data_dir) const;

 private:
  explicit NewDirectory(std::string place) : place_(std::move(place)) {}
  std::string member() const { return place_ + "/member"; }

  const std::string place_;
  Identity identity_;
  std::unique_ptr<DataDirectory> directory_;  // until finish()
  std::unique_ptr<kv::Engine> engine_;        // until install()
};

/// The text of the file AUDIT: each restore and recovery that a person has done here, oldest first.
/// Empty if there was none.
base::Result<std::string> read_audit(const std::string& member_directory);

}  // namespace storage
