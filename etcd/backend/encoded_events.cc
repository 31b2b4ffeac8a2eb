#include "etcd/backend/encoded_events.h"

#include <utility>

#include "etcd/backend/translate.h"

namespace etcd {

EncodedEvents::Text EncodedEvents::encode(const Reply& reply, const kv::Change& change,
                                          bool with_previous) {
  constexpr std::size_t kEvents = 1024, kForms = 4;
  const kv::KeyValue& item = change.event.item;
  const bool has_previous = with_previous && change.previous;
  // Events that follow each other take different slots.
  const std::size_t place = (item.modify_revision.value * 33 + change.event.sub_index) % kEvents;
  const std::size_t at = place * kForms + (has_previous ? 1 : 0) + (reply.is_json() ? 2 : 0);
  slots_.resize(kEvents * kForms);
  if (slots_[at].revision == item.modify_revision && slots_[at].key == item.key)
    return slots_[at].text;

  rpc::WatchResponse alone;
  rpc::Event& event = *alone.add_events();
  event.set_type(change.event.deleted ? rpc::Event::DELETE : rpc::Event::PUT);
  to_response(item, *event.mutable_kv());
  if (change.previous && with_previous) to_response(*change.previous, *event.mutable_prev_kv());
  // In Protocol Buffers an item includes its tag and its length.
  Text text = std::make_shared<const std::string>(reply.is_json() ? reply.encode(event)
                                                                  : reply.encode(alone));
  if (bytes_ > kMaxBytes) {
    slots_ = std::vector<Slot>(kEvents * kForms);
    bytes_ = 0;
  }
  const Slot old = std::exchange(slots_[at], {item.modify_revision, item.key, text});
  bytes_ += item.key.size() + text->size();
  if (old.text != nullptr) bytes_ -= old.key.size() + old.text->size();
  return text;
}

}  // namespace etcd
