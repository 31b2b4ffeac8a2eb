#include "sim/checks/ledger.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "server/replica/applied_entry.h"

namespace sim {
namespace {

std::string show(const raft::Entry& entry) {
  return std::to_string(entry.term.value) + "/" + std::to_string(entry.index.value) + " hash " +
         base::to_hex(entry.hash.value);
}

}  // namespace

void Ledger::begin_after(const kv::Position& position, kv::Model model) {
  CHECK(entries_.empty());
  before_ = position;
  model_ = model_before_ = std::move(model);
  if (auto configuration = raft::decode_configuration(position.configuration)) {
    configurations_.emplace(position.applied, *std::move(configuration));
  }
  for (std::size_t i = 0; i < model_.history.size(); ++i) {
    events_[model_.history[i].item.key].push_back(i);
  }
}

bool ends_session(base::Code code) {
  return code == base::Code::kUnknownSession || code == base::Code::kSequenceReused ||
         code == base::Code::kSequenceForgotten;
}

base::ChainHash Ledger::hash_at(base::Index index) const {
  CHECK(before() <= index && index <= last());
  return index == before() ? before_.hash : entries_[index - before() - 1]->hash;
}

std::optional<raft::Configuration> Ledger::configuration_at(base::Index index) const {
  const auto after = configurations_.upper_bound(index);
  if (after == configurations_.begin()) return std::nullopt;
  return std::prev(after)->second;
}

const std::vector<Judgement>& Ledger::judgements(base::SessionId session,
                                                 std::uint64_t sequence) const {
  static const std::vector<Judgement> kNone;
  const auto at = judgements_.find({session, sequence});
  return at == judgements_.end() ? kNone : at->second;
}

const Judgement* Ledger::run_of(const kv::Write& write) const {
  for (const Judgement& one : judgements(write.session, write.sequence)) {
    const bool refused = one.reply.repeated || one.reply.code == base::Code::kSequenceTooFar ||
                         ends_session(one.reply.code);
    if (!refused && !one.seal && one.transaction == write.transaction) return &one;
  }
  return nullptr;
}

bool Ledger::commit(std::size_t node, const raft::EntryPtr& entry) {
  if (entry->index <= before()) {
    journal_.violation("node " + std::to_string(node) + " commits " + show(*entry) +
                       ", which belongs to a generation before");
    return false;
  }
  if (entry->index <= last()) {
    const raft::Entry& known = *entries_[entry->index - before() - 1];
    if (known.hash != entry->hash || known.term != entry->term) {
      journal_.violation("log matching: node " + std::to_string(node) + " commits " + show(*entry) +
                         ", but " + show(known) + " was committed there");
    }
    return false;
  }
  if (entry->index != last().next()) {
    journal_.violation("node " + std::to_string(node) + " commits " + show(*entry) + " before " +
                       std::to_string(last().next().value));
    return false;
  }
  if (raft::chain_hash(hash_at(last()), *entry) != entry->hash) {
    journal_.violation("the chain is broken at " + show(*entry));
  }
  if (entry->term < (entries_.empty() ? before_.term : entries_.back()->term)) {
    journal_.violation("terms fall at " + show(*entry));
  }
  if (last() && entry->time <= (entries_.empty() ? before_.time : entries_.back()->time)) {
    journal_.violation("hybrid times do not grow at " + show(*entry));
  }
  entries_.push_back(entry);
  if (entry->kind == raft::EntryKind::kConfiguration) {
    auto configuration = raft::decode_configuration(entry->payload);
    if (configuration) {
      configurations_.emplace(entry->index, *std::move(configuration));
    } else {
      journal_.violation("a configuration that cannot be read at " + show(*entry));
    }
  }
  run(*entry);
  revisions_.push_back(model_.revision);
  return true;
}

kv::Model Ledger::model_after(base::Index through, const std::vector<raft::EntryPtr>& more) const {
  CHECK(before() <= through && through <= last());
  kv::Model model = model_before_;
  const auto apply = [&model](const raft::EntryPtr& entry) {
    (void)model.apply(server::to_applied(*entry).value());
  };
  std::for_each_n(entries_.begin(), through - before(), apply);
  std::for_each(more.begin(), more.end(), apply);
  return model;
}

void Ledger::stand(std::size_t node, const kv::Position& position) {
  const auto wrong = [&](const std::string& what) {
    journal_.violation("node " + std::to_string(node) + " at index " +
                       std::to_string(position.applied.value) + " " + what);
  };
  if (position.applied > last()) return wrong("applied what nobody committed");
  if (position.applied < before()) return wrong("has applied entries of a generation before");
  if (position.hash != hash_at(position.applied)) {
    return wrong("has another chain hash than what was committed");
  }
  const Digest now{node, position.digest, position.revision};
  const Digest& first = digests_.try_emplace(position.applied, now).first->second;
  if (first.digest != now.digest || first.revision != now.revision) {
    wrong("has another digest or revision than node " + std::to_string(first.node));
  }
  const base::Revision model =
      position.applied == before() ? before_.revision : revisions_[position.applied - before() - 1];
  if (position.revision != model) {
    wrong("is at revision " + std::to_string(position.revision.value) + ", the model at " +
          std::to_string(model.value));
  }
}

// ---- The model ----

void Ledger::run(const raft::Entry& entry) {
  const auto applied = server::to_applied(entry);
  if (!applied) return journal_.violation("committed bytes are no command at " + show(entry));
  const base::Revision before = model_.revision;
  const std::size_t events_before = model_.history.size();
  const bool expires = applied->command && std::holds_alternative<kv::Expire>(*applied->command);
  std::map<std::uint64_t, kv::ModelLease> leases;
  if (expires) leases = model_.leases;
  kv::Reply reply = model_.apply(applied.value());
  take_events(events_before);
  if (!applied->command) return;
  if (std::holds_alternative<kv::Checkpoint>(*applied->command)) {
    journal_.count("checkpoint of leases");
    if (model_.cluster_version < kv::kLeaseCheckpoints)
      journal_.violation("an old program could meet the checkpoint at " + show(entry));
  }
  if (const auto* write = std::get_if<kv::Write>(&*applied->command)) {
    judgements_[{write->session, write->sequence}].push_back(
        {write->transaction, write->seal, std::move(reply), model_.revision > before, last()});
    if (wrote_) wrote_(*write);
  } else if (expires && lease_ended_) {
    for (const auto& [id, lease] : leases) {
      if (!model_.leases.contains(id)) lease_ended_(lease.id);
    }
  }
}

void Ledger::take_events(std::size_t events_before) {
  for (std::size_t i = events_before; i < model_.history.size(); ++i) {
    const kv::Event& event = model_.history[i];
    events_[event.item.key].push_back(i);
    if (event.deleted) continue;
    const auto [at, added] = written_.try_emplace(event.item.value, last());
    if (added) continue;
    journal_.violation("exactly once: " + event.item.value + " was written at revision " +
                       std::to_string(event.item.modify_revision.value) + " and before, at index " +
                       std::to_string(at->second.value));
  }
}

// ---- Reads of any state since the log began ----

kv::TransactionResult Ledger::read(const kv::Transaction& transaction, base::Index applied) const {
  CHECK(transaction.compares.empty() && applied <= last());
  // A member that was added just now answers from a state that is still empty.
  const bool is_empty = applied < before();
  CHECK(!is_empty || !applied, "a state is empty or of this generation");
  base::Revision now = kv::kFirstRevision;
  if (!is_empty) {
    now = applied == before() ? before_.revision : revisions_[applied - before() - 1];
  }
  kv::TransactionResult result{true, now, {}};
  for (const kv::Operation& operation : transaction.then) {
    result.results.emplace_back(range(std::get<kv::RangeOperation>(operation), now));
  }
  return result;
}

kv::RangeResult Ledger::range(const kv::RangeOperation& operation, base::Revision now) const {
  const std::vector<kv::Event>& history = model_.history;
  const auto happened = [&](const kv::Event& event) {
    if (operation.time != base::HybridTime()) return event.item.time <= operation.time;
    return event.item.modify_revision <= (operation.revision ? operation.revision : now);
  };
  kv::RangeResult result;
  for (auto at = events_.lower_bound(operation.range.begin); at != events_.end(); ++at) {
    const auto& [key, events] = *at;
    if (!kv::contains(operation.range, key)) break;
    const auto later = std::partition_point(events.begin(), events.end(),
                                            [&](std::size_t i) { return happened(history[i]); });
    if (later == events.begin() || history[*std::prev(later)].deleted) continue;
    ++result.count;
    if (operation.count_only) continue;
    if (operation.limit != 0 && result.items.size() == operation.limit) {
      result.more = true;
      continue;
    }
    result.items.push_back(history[*std::prev(later)].item);
    if (operation.keys_only) result.items.back().value.clear();
  }
  return result;
}

}  // namespace sim
