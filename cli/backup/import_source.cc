#include "cli/backup/import_source.h"

#include <utility>

#include "etcd/source/reader.h"
#include "schema/dump/dump.h"

namespace client::ctl {
namespace {

class EtcdSource final : public ImportSource {
 public:
  EtcdSource(etcd::source::Reader& etcd, kv::KeyRange range)
      : etcd_(etcd), range_(std::move(range)) {}

  std::string name() const override { return "etcd"; }
  base::Result<Page> read(bool is_first) override {
    if (is_first) {
      rest_ = range_;
      listed_ = 0;
    }
    base::Result<etcd::source::Page> page = etcd_.read(rest_);
    if (!page) return page.status();
    kv::KeyRange covered = rest_;
    if (page->more) covered.end = rest_.begin = page->items.back().key + '\0';
    listed_ += page->items.size();
    const std::uint64_t all = all_.emplace(all_.value_or(page->count));
    if (listed_ > all || (listed_ < all) != page->more) {
      return base::Status(
          base::Code::kCorrupt,
          "etcd has counted " + std::to_string(all) +
              " keys, but lists another number; see whether `etcdctl get` does the same");
    }
    return Page{std::move(page->items), std::move(covered), all, page->more};
  }
  base::Result<std::uint64_t> granted_ttl_ms(base::LeaseId lease) override {
    return etcd_.granted_ttl_ms(lease);
  }
  std::uint64_t newest_revision() const override {
    return static_cast<std::uint64_t>(etcd_.newest_revision());
  }

 private:
  etcd::source::Reader& etcd_;
  const kv::KeyRange range_;
  kv::KeyRange rest_;
  std::uint64_t listed_ = 0;          // in this pass
  std::optional<std::uint64_t> all_;  // as etcd counted them at first
};

class FileSource final : public ImportSource {
 public:
  explicit FileSource(schema::Dump& dump) : dump_(dump) {}

  std::string name() const override { return "the file"; }
  base::Result<Page> read(bool is_first) override {
    constexpr std::size_t kMostKeys = 8 * kv::Limits().operations, kMostBytes = 4 << 20;
    if (base::Status status = is_first ? dump_.rewind() : base::Status(); !status.is_ok())
      return status;
    Page page{{}, std::nullopt, dump_.summary().keys, true};
    for (std::size_t bytes = 0; page.more && page.items.size() < kMostKeys && bytes < kMostBytes;) {
      auto next = dump_.next();
      if (!next) return next.status();
      std::optional<schema::DumpedKey>& item = next.value();
      page.more = item.has_value();
      if (!item) break;
      bytes += item->key.size() + item->value.size();
      page.items.push_back(
          {.key = std::move(item->key), .value = std::move(item->value), .lease = item->lease});
    }
    return page;
  }
  base::Result<std::uint64_t> granted_ttl_ms(base::LeaseId lease) override {
    const schema::DumpSummary& summary = dump_.summary();
    if (summary.line_without_ttl == 0) return summary.ttl_ms.at(lease);
    return base::Status(base::Code::kInvalidArgument,
                        "the key in line " + std::to_string(summary.line_without_ttl) +
                            " has a lease, and the file lacks its time to live; leave out "
                            "--with-leases, or use `holdfast import etcd`");
  }
  std::uint64_t newest_revision() const override { return dump_.summary().revision; }

 private:
  schema::Dump& dump_;
};

}  // namespace

std::unique_ptr<ImportSource> etcd_source(etcd::source::Reader& etcd, kv::KeyRange range) {
  return std::make_unique<EtcdSource>(etcd, std::move(range));
}

std::unique_ptr<ImportSource> file_source(schema::Dump& dump) {
  return std::make_unique<FileSource>(dump);
}

}  // namespace client::ctl
