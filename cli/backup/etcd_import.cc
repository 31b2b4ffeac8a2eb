#include "cli/backup/etcd_import.h"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "base/excerpt.h"
#include "cli/backup/imported_leases.h"
#include "cli/command/escape.h"

namespace client::ctl {
namespace {

using base::Code;

/// A key of the source that Holdfast lacks, or has with another value or lease.
struct Difference {
  kv::KeyValue wanted;
  base::Revision modified;  // when Holdfast's key was last written; 0: it is missing
  base::LeaseId held_by;    // the lease of Holdfast's key; 0: none
};
using Differences = std::vector<Difference>;

/// What one walk has met, in keys.
struct Tally {
  std::uint64_t in_source = 0, same = 0, left_out = 0, only_in_holdfast = 0;
};

/// Counts keys of one kind, and remembers the first of them for the error.
struct Offenders {
  void add(const std::string& key) {
    if (count++ == 0) first = key;
  }
  /// "3 keys (the first is a/b)"
  std::string to_string() const {
    const std::string shown = escape(base::excerpt(first));
    return count == 1 ? "the key " + shown
                      : std::to_string(count) + " keys (the first is " + shown + ")";
  }
  std::uint64_t count = 0;
  std::string first;
};

class Import {
 public:
  Import(ImportSource& from, BlockingClient& to, const ImportOptions& options, ImportCounts& counts)
      : from_(from), to_(to), options_(options), counts_(counts) {}

  base::Status compare() {
    Offenders too_large, different;
    base::Status status = walk("comparing", [&](const Differences& differences) {
      for (const auto& [wanted, modified, held_by] : differences) {
        if (wanted.key.size() > kLimits.key_bytes || wanted.value.size() > kLimits.value_bytes)
          too_large.add(wanted.key);
        if (modified) different.add(wanted.key);
        if (base::Status fits = leases_.plan_move(wanted.key, held_by, wanted.lease); !fits.is_ok())
          return fits;
      }
      return check_doubts();
    });
    if (!status.is_ok()) return status;
    if (too_large.count > 0) {
      return {Code::kTooLarge,
              "Holdfast takes keys of up to 4 KiB and values of up to 1.5 MiB, "
              "and so cannot take " +
                  too_large.to_string() + "; choose a --prefix without such keys"};
    }
    if (different.count == 0 || options_.overwrite) return {};
    return {Code::kInvalidArgument, "Holdfast has another value or lease than " + from_.name() +
                                        " for " + different.to_string() +
                                        "; add --overwrite to replace what Holdfast has"};
  }

  base::Status copy() {
    base::Status status =
        walk("copying", [this](const Differences& differences) { return write(differences); });
    counts_.unchanged = tally_.same;
    counts_.leases = leases_.granted();
    return status;
  }

  base::Status check() {
    Offenders wrong;
    base::Status status = walk("checking", [&](const Differences& differences) {
      for (const Difference& each : differences) wrong.add(each.wanted.key);
      return base::Status();
    });
    counts_.left_out = tally_.left_out;
    counts_.only_in_holdfast = tally_.only_in_holdfast;
    // This comes before the verdict, because a lease that has ended would explain missing keys.
    if (status.is_ok()) status = leases_.renew_all();
    if (!status.is_ok() || wrong.count == 0) return status;
    return changed_meanwhile("the check found that Holdfast differs from " + from_.name() + " in " +
                             wrong.to_string());
  }

 private:
  static constexpr kv::Limits kLimits{};

  /// Names all doubts at once, so that --force overrides none that the user has not seen.
  base::Status check_doubts() const {
    if (options_.force || tally_.in_source == 0) return {};
    std::string all;
    for (const std::string& doubt : options_.doubts) all += doubt + ". ";
    if ((options_.moves_clients || has_kubernetes_) && !options_.revisions_go_back &&
        counts_.holdfast_revision < from_.newest_revision()) {
      all += "The revision would go back from " + std::to_string(from_.newest_revision()) + " to " +
             std::to_string(counts_.holdfast_revision) +
             (has_kubernetes_ ? ". The keys below /registry/ are those of Kubernetes, which stops "
                                "working then"
                              : ", so a watch that moves here would miss changes") +
             ": first save a snapshot of Holdfast and restore it, which raises its revision "
             "(docs/from-etcd.md). ";
    }
    if (all.empty()) return {};
    return {Code::kInvalidArgument,
            all + "To import all the same, add " +
                (options_.doubts.empty() ? "--revisions-go-back" : "--force")};
  }

  static base::Status changed_meanwhile(const std::string& what) {
    return {Code::kInvalidArgument,
            what + "; stop the clients that write to Holdfast, and import again with --overwrite"};
  }

  base::Status walk(std::string_view step,
                    const std::function<base::Status(const Differences&)>& visit) {
    tally_ = {};
    for (bool is_first = true;; is_first = false) {
      base::Result<ImportSource::Page> page = from_.read(is_first);
      if (!page) return page.status();
      tally_.in_source += page->items.size();
      base::Result<Differences> differences = differences_in(page->covered, std::move(page->items));
      if (!differences) return differences.status();
      base::Status status = visit(differences.value());
      if (status.is_ok()) status = leases_.renew_due();
      if (!status.is_ok()) return status;
      options_.progress(step, tally_.in_source, page->all);
      if (!page->more) return {};
    }
  }

  /// `items`: all that the source has in the range, if there is one.
  base::Result<Differences> differences_in(const std::optional<kv::KeyRange>& range,
                                           std::vector<kv::KeyValue> items) {
    std::vector<base::Revision> modified(items.size());
    std::vector<base::LeaseId> held_by(items.size());
    std::vector<bool> same(items.size());
    const auto note_ours = [&](const kv::KeyValue& ours) {
      const auto theirs = std::ranges::lower_bound(items, ours.key, {}, &kv::KeyValue::key);
      if (theirs == items.end() || theirs->key != ours.key) {
        ++tally_.only_in_holdfast;
        return;
      }
      const auto i = static_cast<std::size_t>(theirs - items.begin());
      modified[i] = ours.modify_revision;
      held_by[i] = ours.lease;
      same[i] = ours.value == theirs->value && ours.lease == theirs->lease;
    };
    const base::Status status =
        range ? read_holdfast(*range, note_ours) : look_up(items, note_ours);
    if (!status.is_ok()) return status;
    Differences differences;
    for (std::size_t i = 0; i < items.size(); ++i) {
      has_kubernetes_ = has_kubernetes_ || items[i].key.starts_with("/registry/");
      const base::Result<bool> copied = should_copy(items[i]);
      if (!copied) return copied.status();
      if (!copied.value()) {
        ++tally_.left_out;
      } else if (same[i]) {
        ++tally_.same;
      } else {
        differences.push_back({std::move(items[i]), modified[i], held_by[i]});
      }
    }
    return differences;
  }

  /// Reads in parts, since Holdfast may have far more in the range than etcd.
  base::Status read_holdfast(kv::KeyRange range,
                             const std::function<void(const kv::KeyValue&)>& visit) {
    // A bound may come from a key of etcd that is too long for Holdfast. Such a bound is cut to the
    // longest that Holdfast takes, which stands for the same keys there.
    for (std::string* bound : {&range.begin, &range.end})
      if (bound->size() > kLimits.key_bytes) *bound = bound->substr(0, kLimits.key_bytes) + '\0';
    while (range.begin != range.end || range.end == kv::kToTheEnd) {
      const Outcome outcome = read_range(to_.reader(Consistency::kLinearizable),
                                         {.range = range, .limit = 500, .uncounted = true});
      if (!outcome.status.is_ok()) return outcome.status;
      counts_.holdfast_revision = outcome.result.revision.value;
      const auto& part = std::get<kv::RangeResult>(outcome.result.results.front());
      for (const kv::KeyValue& item : part.items) visit(item);
      if (!part.more || part.items.empty()) break;
      range.begin = part.items.back().key + '\0';
    }
    return {};
  }

  /// Reads only these keys. Between them may lie gigabytes, or keys that the user must not read.
  base::Status look_up(std::span<const kv::KeyValue> items,
                       const std::function<void(const kv::KeyValue&)>& visit) {
    while (!items.empty()) {
      kv::Transaction reads;
      for (const kv::KeyValue& item : items.first(std::min(items.size(), kLimits.operations)))
        reads.then.emplace_back(kv::RangeOperation{.range = {item.key, ""}});
      const Outcome outcome = to_.read(std::move(reads), Consistency::kLinearizable);
      if (!outcome.status.is_ok()) return outcome.status;
      counts_.holdfast_revision = outcome.result.revision.value;
      std::size_t answered = 0;
      for (const kv::OperationResult& each : outcome.result.results) {
        const auto* found = std::get_if<kv::RangeResult>(&each);
        if (found == nullptr || (found->more && found->items.empty())) break;  // the reply is full
        if (!found->items.empty()) visit(found->items.front());
        ++answered;
      }
      if (answered == 0 || answered > items.size())
        return {Code::kProtocol, "the answer has another form than the request"};
      items = items.subspan(answered);
    }
    return {};
  }

  base::Result<bool> should_copy(const kv::KeyValue& item) {
    if (!item.lease) return true;
    if (!options_.with_leases) return false;
    return leases_.is_alive(item.lease);
  }

  /// Puts as many keys into each transaction as fit.
  base::Status write(const Differences& differences) {
    kv::Transaction batch;
    std::size_t batch_bytes = 0;
    for (const auto& [wanted, modified, held_by] : differences) {
      if (modified && !options_.overwrite)
        return changed_meanwhile("somebody else has written " +
                                 Offenders{1, wanted.key}.to_string());
      const std::size_t bytes = 2 * (wanted.key.size() + kv::kItemBytes) + wanted.value.size();
      if (batch.then.size() == kLimits.operations || batch_bytes + bytes > kLimits.value_bytes) {
        if (base::Status status = commit(std::exchange(batch, {})); !status.is_ok()) return status;
        batch_bytes = 0;
      }
      const base::Status granted = wanted.lease ? leases_.grant(wanted.lease) : base::Status();
      if (!granted.is_ok()) return granted;
      // The compare keeps us from replacing what another client has written since we looked.
      batch.compares.push_back({.key = wanted.key,
                                .target = kv::CompareTarget::kModifyRevision,
                                .number = modified.value});
      batch.then.push_back(
          kv::PutOperation{.key = wanted.key, .value = wanted.value, .lease = wanted.lease});
      batch_bytes += bytes;
    }
    return commit(std::move(batch));
  }

  base::Status commit(kv::Transaction batch) {
    if (batch.then.empty()) return {};
    const Outcome outcome = to_.write(batch);
    if (!outcome.status.is_ok()) return outcome.status;
    if (!outcome.result.succeeded) return changed_meanwhile("somebody else writes the same keys");
    for (const kv::Operation& each : batch.then) {
      const auto& put = std::get<kv::PutOperation>(each);
      counts_.written_bytes += put.key.size() + put.value.size();
    }
    counts_.written += batch.then.size();
    return leases_.renew_due();
  }

  ImportSource& from_;
  BlockingClient& to_;
  const ImportOptions& options_;
  ImportCounts& counts_;
  Tally tally_;  // of the walk that is under way, or of the last one
  bool has_kubernetes_ = false;
  ImportedLeases leases_{from_, to_};
};

}  // namespace

base::Status import_keys(ImportSource& from, BlockingClient& to, const ImportOptions& options,
                         ImportCounts& counts) {
  Import import(from, to, options, counts);
  base::Status status = import.compare();
  if (status.is_ok()) status = import.copy();
  if (status.is_ok()) status = import.check();
  return status;
}

}  // namespace client::ctl
