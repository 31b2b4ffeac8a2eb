#include "jepsen/drivers/api_callers.h"

namespace jepsen {
namespace {

/// Reads with serializable consistency, whatever it is asked for.
class SerializableReader final : public Store {
 public:
  explicit SerializableReader(std::unique_ptr<Store> store) : store_(std::move(store)) {}
  kj::Promise<client::Outcome> read(kv::Transaction transaction,
                                    client::Consistency /*consistency*/) override {
    return store_->read(std::move(transaction), client::Consistency::kSerializable);
  }
  kj::Promise<client::Outcome> write(kv::Transaction transaction) override {
    return store_->write(std::move(transaction));
  }
  kj::Promise<client::Outcome> resolve(base::SessionId session, std::uint64_t sequence) override {
    return store_->resolve(session, sequence);
  }

 private:
  std::unique_ptr<Store> store_;
};

}  // namespace

ApiCallers::ApiCallers(Harness& harness, Api& api) : harness_(harness), api_(api) {
  for (std::uint32_t i = 0; i < harness.how.clients; ++i) {
    auto store = api.connect(i, role_of(i) == Role::kSticks);
    if (harness.how.serializable_reads)
      store = std::make_unique<SerializableReader>(std::move(store));
    stores_.push_back(std::move(store));
  }
}

kj::Promise<Event> ApiCallers::call(std::size_t client, const Action& action, Event invocation) {
  return action.call(*stores_[client])
      .then([this, action, invocation = std::move(invocation)](client::Outcome&& outcome) {
        return end_of(action, invocation, outcome);
      });
}

Event ApiCallers::end_of(const Action& action, Event end, const client::Outcome& outcome) {
  const base::Status& status = outcome.status;
  const bool ok = status.is_ok();
  end.type = ok ? Type::kOk : status.applied() == base::Applied::kNo ? Type::kFail : Type::kInfo;
  if (ok) {
    end.revision = outcome.result.revision.value;
    end.term = outcome.header.term.value;
    end.node = api_.name_of(outcome.header.member);
    action.tell(outcome, end);
    if (outcome.repeated) end.more.set("repeated", Value::of(1));
  } else {
    end.error = std::string(base::traits(status.code()).name);
    if (harness_.how.api == "etcd") end.error = status.detail();
  }
  if (end.type == Type::kInfo) unknown_.push_back({end.index, outcome.session, outcome.sequence});
  return end;
}

std::size_t ApiCallers::resolve_unknown() {
  std::size_t open = 0;
  for (const Unknown& one : unknown_) {
    client::Outcome outcome = client::failed_outcome({base::Code::kTimeout, ""});
    if (one.session)
      outcome = harness_.loop.wait_for(stores_.front()->resolve(one.session, one.sequence),
                                       3ULL * Api::kCallMs * harness_.how.time_scale, outcome);
    const bool never = outcome.status.code() == base::Code::kSealed;
    if (!outcome.status.is_ok() && !never) {
      ++open;
      continue;
    }
    // A transaction whose compare failed has happened, but it wrote nothing.
    const bool applied = outcome.status.is_ok() && outcome.result.succeeded;
    Event event;
    event.actor = "resolver";
    event.f = "resolve";
    event.value = Value::map();
    event.value.set("invoke", Value::of(one.place)).set("applied", Value::of(applied ? 1 : 0));
    event.revision = applied ? outcome.result.revision.value : 0;
    harness_.recorder.record(std::move(event));
  }
  return open;
}

}  // namespace jepsen
