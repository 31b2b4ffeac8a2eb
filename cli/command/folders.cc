#include "cli/command/folders.h"

#include <algorithm>

#include "cli/command/flags.h"
#include "cli/command/print.h"

namespace client::ctl {

std::string_view folder_of(std::string_view key, std::size_t prefix_bytes, std::size_t depth) {
  std::size_t size = prefix_bytes;
  for (; depth > 0 && key.find('/', size) != std::string_view::npos; --depth)
    size = key.find('/', size) + 1;
  return key.substr(0, size);
}

base::Result<base::Revision> walk_prefix(
    const Reader& read, const PrefixWalk& walk,
    const std::function<base::Status(const kv::KeyValue&)>& visit) {
  // A page may lie within one folder. So its size follows how much of the last one was of use.
  constexpr std::uint64_t kKeysAVisit = 32;
  kv::RangeOperation rest{.range = range_of_prefix(walk.prefix),
                          .keys_only = walk.keys_only,
                          .revision = walk.revision,
                          .uncounted = true};
  for (std::uint64_t visits = 1;;) {
    if (walk.skips_folders) rest.limit = kKeysAVisit * visits;
    const Outcome outcome = read({.then = {rest}});
    if (!outcome.status.is_ok()) return outcome.status;
    const auto* page = only<kv::RangeResult>(outcome);
    if (page == nullptr || (page->more && page->items.empty()))
      return base::Status(base::Code::kProtocol, "the answer has another form than the request");
    if (!rest.revision) rest.revision = outcome.result.revision;
    visits = 0;
    for (const kv::KeyValue& item : page->items) {
      if (item.key < rest.range.begin) continue;
      if (base::Status status = visit(item); !status.is_ok()) return status;
      ++visits;
      const std::string folder(folder_of(item.key, walk.prefix.size()));
      rest.range.begin = walk.skips_folders && folder != walk.prefix ? range_of_prefix(folder).end
                                                                     : item.key + '\0';
    }
    if (!page->more) return rest.revision;
  }
}

}  // namespace client::ctl
