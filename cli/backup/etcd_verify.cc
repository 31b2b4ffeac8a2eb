#include "cli/backup/etcd_verify.h"

#include <deque>
#include <string>
#include <utility>

#include "base/excerpt.h"
#include "cli/command/escape.h"

namespace client::ctl {
namespace {

/// The keys of a range in one store, a page at a time.
struct KeyStream {
  kv::KeyRange rest;
  std::deque<kv::KeyValue> items{};
  bool has_more = true;

  bool needs_page() const { return items.empty() && has_more; }
  void take(std::vector<kv::KeyValue> page, bool more) {
    has_more = more;
    if (!page.empty()) rest.begin = page.back().key + '\0';
    items.assign(std::make_move_iterator(page.begin()), std::make_move_iterator(page.end()));
  }
};

std::string named(const kv::KeyValue& item) {
  return "the key " + base::excerpt(escape(item.key));
}

/// Between the next keys. Requires: one of the stores has one.
std::string difference(const KeyStream& theirs, const KeyStream& ours) {
  if (ours.items.empty()) return named(theirs.items.front()) + " is only in etcd";
  if (theirs.items.empty()) return named(ours.items.front()) + " is only in Holdfast";
  const kv::KeyValue& etcd = theirs.items.front();
  const kv::KeyValue& holdfast = ours.items.front();
  if (etcd.key < holdfast.key) return named(etcd) + " is only in etcd";
  if (etcd.key > holdfast.key) return named(holdfast) + " is only in Holdfast";
  const char* part = etcd.value != holdfast.value                       ? "value"
                     : etcd.create_revision != holdfast.create_revision ? "create revision"
                     : etcd.modify_revision != holdfast.modify_revision ? "mod revision"
                     : etcd.version != holdfast.version                 ? "version"
                     : etcd.lease != holdfast.lease                     ? "lease"
                                                                        : nullptr;
  return part == nullptr ? "" : named(etcd) + " has another " + part + " in Holdfast";
}

}  // namespace

base::Result<Verified> verify_keys(
    etcd::source::Reader& etcd, BlockingClient& holdfast, const kv::KeyRange& range,
    base::Revision revision,
    const std::function<void(std::uint64_t done, std::uint64_t all)>& progress) {
  KeyStream theirs{range}, ours{range};
  for (std::uint64_t same = 0;; ++same) {
    if (theirs.needs_page()) {
      auto page = etcd.read(theirs.rest);
      if (!page) return page.status();
      progress(same, same + page->count);
      theirs.take(std::move(page->items), page->more);
    }
    if (ours.needs_page()) {
      Outcome read =
          holdfast.read({.then = {kv::RangeOperation{
                             .range = ours.rest, .revision = revision, .uncounted = true}}},
                        Consistency::kLinearizable);
      if (!read.status.is_ok()) return read.status;
      auto* page = read.result.results.empty()
                       ? nullptr
                       : std::get_if<kv::RangeResult>(&read.result.results.front());
      if (page == nullptr || (page->more && page->items.empty()))
        return base::Status(base::Code::kProtocol, "the answer has another form than the request");
      ours.take(std::move(page->items), page->more);
    }
    if (theirs.items.empty() && ours.items.empty()) return Verified{same};
    std::string differs = difference(theirs, ours);
    if (!differs.empty()) return Verified{same, std::move(differs)};
    theirs.items.pop_front();
    ours.items.pop_front();
  }
}

}  // namespace client::ctl
