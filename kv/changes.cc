#include "kv/changes.h"

#include <algorithm>
#include <string>
#include <utility>

#include "kv/position.h"
#include "kv/row.h"
#include "kv/size.h"

namespace kv {
namespace {

using base::Code;
using base::Result;
using base::Status;

/// Adds what the keys held before. `replaced`: the version that each change has replaced. Requires:
/// the changes are above the compacted revision. Compaction then keeps what they have replaced.
Status add_previous(const std::vector<Version>& replaced, Changes& to, RowReader& rows) {
  Revision revision;
  std::size_t room_bytes = 0;
  for (std::size_t i = 0; i < replaced.size(); ++i) {
    Change& change = to.changes[i];
    if (revision != change.event.item.modify_revision) room_bytes = kPreviousBytes;
    revision = change.event.item.modify_revision;
    if (!replaced[i].revision) continue;
    Result<Event> previous = event_of(replaced[i], rows);
    if (!previous.is_ok()) return previous.status();
    const std::size_t bytes = size_bytes(previous->item);
    if (bytes > room_bytes) continue;
    room_bytes -= bytes;
    to.bytes += bytes;
    change.previous = std::move(previous->item);
  }
  return Status::ok();
}

}  // namespace

std::size_t Change::size_bytes() const {
  return kv::size_bytes(event.item) + (previous ? kv::size_bytes(*previous) : 0);
}

Result<Changes> changes(Revision after, bool previous, std::size_t slice_bytes, const Past& past,
                        RowReader& rows) {
  if (lacks_changes(after, past.compacted))
    return Status(Code::kCompacted, "the oldest revision that can be watched is " +
                                        std::to_string(past.compacted.next().value));
  Changes read{.after = after, .through = std::max(after, past.revision)};
  if (after >= past.revision) return read;
  std::vector<Version> replaced;
  Status decoded;
  const Status scanned =
      rows.scan(Space::kHistory, history_key(after.next(), 0), history_key(past.revision.next(), 0),
                [&](std::string_view key, std::string_view row) {
                  Version before;
                  Result<Event> event = decode_event(key, row, &before);
                  decoded = event.status();
                  if (!event.is_ok()) return false;
                  const Revision revision = event->item.modify_revision;
                  if (read.bytes >= slice_bytes &&
                      read.changes.back().event.item.modify_revision != revision) {
                    read.through = Revision(revision.value - 1);
                    return false;
                  }
                  read.bytes += size_bytes(event->item);
                  read.changes.push_back({std::move(event).value(), std::nullopt});
                  if (previous) replaced.push_back(std::move(before));
                  return true;
                });
  if (!scanned.is_ok()) return scanned;
  if (!decoded.is_ok()) return decoded;
  if (previous) {
    const Status added = add_previous(replaced, read, rows);
    if (!added.is_ok()) return added;
  }
  return read;
}

}  // namespace kv
