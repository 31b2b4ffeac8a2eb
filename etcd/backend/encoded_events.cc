#include "etcd/backend/encoded_events.h"

#include <string>
#include <utility>

#include "etcd/backend/translate.h"

namespace etcd {

/// A revision changes a key only once, so these two name an event.
struct EncodedEvents::Encoded : SharedText {
  Encoded(Memory& of_port, std::string text, const kv::KeyValue& item)
      : SharedText(of_port, std::move(text)), revision(item.modify_revision), key(item.key) {}
  std::size_t size_bytes() const { return sizeof *this + key.size() + view().size(); }

  const base::Revision revision;
  const std::string key;
};

std::shared_ptr<const SharedText> EncodedEvents::encode(const Reply& reply,
                                                        const kv::Change& change,
                                                        bool with_previous, Memory& of_port) {
  constexpr std::size_t kEvents = 1024, kForms = 4;
  const kv::KeyValue& item = change.event.item;
  const bool has_previous = with_previous && change.previous;
  // Events that follow each other take different slots.
  const std::size_t place = (item.modify_revision.value * 33 + change.event.sub_index) % kEvents;
  const std::size_t at = place * kForms + (has_previous ? 1 : 0) + (reply.is_json() ? 2 : 0);
  slots_.resize(kEvents * kForms);
  auto found = slots_[at].lock();
  if (found != nullptr && found->revision == item.modify_revision && found->key == item.key)
    return found;

  rpc::WatchResponse alone;
  rpc::Event& event = *alone.add_events();
  event.set_type(change.event.deleted ? rpc::Event::DELETE : rpc::Event::PUT);
  to_response(item, *event.mutable_kv());
  if (change.previous && with_previous) to_response(*change.previous, *event.mutable_prev_kv());
  // In Protocol Buffers an item includes its tag and its length.
  auto made = std::make_shared<const Encoded>(
      of_port, reply.is_json() ? reply.encode(event) : reply.encode(alone), item);
  slots_[at] = kept_.emplace_back(made);
  bytes_ += made->size_bytes();
  for (; bytes_ > kMaxBytes && kept_.size() > 1; kept_.pop_front())
    bytes_ -= kept_.front()->size_bytes();
  return made;
}

}  // namespace etcd
