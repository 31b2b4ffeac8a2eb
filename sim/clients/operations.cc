#include "sim/clients/operations.h"

#include <algorithm>
#include <utility>

#include "sim/clients/workload.h"

namespace sim {
namespace {

constexpr std::size_t kSeenRevisions = 40;

kv::Transaction transaction_of(const Operation& operation) {
  kv::Transaction transaction;
  kv::RangeOperation get{{operation.key, operation.end}};
  switch (operation.verb) {
    case Verb::kPut:
      transaction.then = {
          kv::PutOperation{operation.key, operation.value, operation.asked_previous}};
      break;
    case Verb::kDelete:
      transaction.then = {kv::DeleteOperation{{operation.key, ""}, true}};
      break;
    case Verb::kCas: {
      kv::Compare compare{operation.key};
      if (operation.expected) {
        compare.target = kv::CompareTarget::kValue;
        compare.value = *operation.expected;
      }
      transaction.compares = {compare};
      transaction.then = {kv::PutOperation{operation.key, operation.value, false}};
      transaction.otherwise = {get};
      break;
    }
    case Verb::kCompact:
      transaction.then = {kv::CompactOperation{operation.at}};
      break;
    case Verb::kPastRange:
      get.revision = operation.at;
      transaction.then = {get};
      break;
    case Verb::kGet:
    case Verb::kStaleGet:
    case Verb::kRange:
      transaction.then = {get};
      break;
  }
  return transaction;
}

}  // namespace

Operation& Operations::current() {
  return workload_.history[current_];
}

Operation Operations::on_a_key() {
  Operation operation;
  operation.key = workload_.key(random_.below(workload_.options.keys));
  keys_ = {operation.key};
  return operation;
}

void Operations::begin(Operation operation) {
  current_ = workload_.next_operation();
  operation.client = client_;
  operation.invoked = workload_.queue.now();
  transaction_ = transaction_of(operation);
  workload_.history.push_back(std::move(operation));
  workload_.writes.emplace_back();
}

void Operations::choose() {
  Operation operation = on_a_key();
  const std::uint64_t die = random_.below(100);
  if (die < 55) {
    choose_write(operation, die);
  } else if (die < 85) {
    operation.verb = Verb::kGet;
  } else if (die < 93) {
    operation.verb = Verb::kStaleGet;
  } else {
    const bool past = die >= 97 && !seen_revisions_.empty();
    operation.verb = past ? Verb::kPastRange : Verb::kRange;
    if (past) operation.at = seen_revisions_[random_.below(seen_revisions_.size())];
    operation.key = workload_.key_prefix();
    operation.end = operation.key + "~";
    keys_.clear();
    for (std::size_t i = 0; i < workload_.options.keys; ++i) keys_.push_back(workload_.key(i));
  }
  begin(std::move(operation));
}

void Operations::choose(Verb verb) {
  Operation operation = on_a_key();
  operation.verb = verb;
  if (verb == Verb::kPut) operation.value = workload_.new_value();
  begin(std::move(operation));
}

void Operations::choose_write(Operation& operation, std::uint64_t die) {
  if (die == 0 && !seen_revisions_.empty()) {
    operation.verb = Verb::kCompact;
    operation.key.clear();
    keys_.clear();
    operation.at = seen_revisions_.front();
    workload_.compacted = std::max(workload_.compacted, operation.at);
  } else if (die < 30) {
    operation.verb = Verb::kPut;
    operation.value = workload_.new_value();
    operation.asked_previous = random_.chance(2);
  } else if (die < 48) {
    operation.verb = Verb::kCas;
    operation.value = workload_.new_value();
    const auto known = known_.find(operation.key);
    if (known != known_.end()) operation.expected = known->second;
  } else {
    operation.verb = Verb::kDelete;
    operation.asked_previous = true;
  }
}

void Operations::read_everything(const std::vector<std::string>& keys) {
  Operation operation;
  operation.verb = Verb::kRange;
  operation.key = keys.front();
  operation.end = keys.back() + '\0';
  keys_ = keys;
  begin(std::move(operation));
}

bool Operations::is_compacted(base::Code code) {
  if (code != base::Code::kCompacted) return false;
  const bool asked = current().at && current().at <= workload_.compacted;
  if (!asked)
    workload_.journal.violation("refused as compacted, though no client asked to compact it: " +
                                to_string(current()));
  current().refused = true;
  workload_.journal.count("answer compacted");
  return true;
}

void Operations::complete(const schema::Header& header, const kv::TransactionResult& result,
                          bool repeated) {
  Operation& done = current();
  done.returned = workload_.queue.now();
  done.shown = header.revision;
  done.time = header.time;
  done.revision = result.revision;
  // At the first revision there is nothing to read, and a client may hear it from a member that is
  // still empty.
  if (done.shown > kv::kFirstRevision &&
      (seen_revisions_.empty() || seen_revisions_.back() < done.shown)) {
    seen_revisions_.push_back(done.shown);
    if (seen_revisions_.size() > kSeenRevisions) seen_revisions_.pop_front();
  }
  if (done.verb != Verb::kCompact && !done.refused) {
    if (done.writes()) {
      // A retry gets no results if they were too large to keep. Checks has judged the rest.
      const Judgement* run = result.results.empty() && repeated
                                 ? workload_.checks.ledger().run_of(workload_.writes[current_])
                                 : nullptr;
      complete_write(done, run == nullptr ? result : run->reply.result);
    } else {
      note_seen(done, result);
    }
  }
  workload_.journal.count("operation done");
  if (workload_.journal.wants_lines()) workload_.journal.line(to_string(done));
}

void Operations::complete_write(Operation& done, const kv::TransactionResult& result) {
  if (done.verb == Verb::kDelete) {
    done.wrote = std::get<kv::DeleteResult>(result.results.at(0)).deleted > 0;
  } else {
    done.wrote = result.succeeded;
  }
  if (done.verb != Verb::kCas || !done.wrote) {
    note_seen(done, result);
  }
  if (done.wrote) {
    known_[done.key] = done.verb == Verb::kDelete ? std::nullopt : std::optional(done.value);
  }
}

/// Records what a reply says of each key that the operation asked for.
void Operations::note_seen(Operation& done, const kv::TransactionResult& result) {
  if (done.verb == Verb::kPut && !done.asked_previous) return;
  std::map<std::string, const kv::KeyValue*> found;
  const kv::OperationResult& first = result.results.at(0);
  if (const auto* range = std::get_if<kv::RangeResult>(&first)) {
    for (const auto& item : range->items) found[item.key] = &item;
    if (range->more) return workload_.journal.violation("a range was cut short");
  } else if (const auto* put = std::get_if<kv::PutResult>(&first)) {
    if (put->previous) found[put->previous->key] = &*put->previous;
  } else {
    for (const auto& item : std::get<kv::DeleteResult>(first).previous) found[item.key] = &item;
  }
  for (const auto& [key, item] : found) {
    if (keys_.size() == 1 && key != keys_[0]) {
      workload_.journal.violation("a reply holds " + key + ", which was not asked for");
    }
  }
  for (const std::string& key : keys_) {
    const auto at = found.find(key);
    if (at == found.end()) {
      done.seen.push_back({key, std::nullopt, base::Revision()});
    } else {
      done.seen.push_back({key, at->second->value, at->second->modify_revision});
    }
    if (done.is_current()) known_[key] = done.seen.back().value;
  }
}

}  // namespace sim
