#include "client/lock_queue.h"

#include <charconv>
#include <cstdint>
#include <string_view>
#include <variant>

namespace client {

kv::KeyRange queue_range(const std::string& name) {
  return {name + "/-", name + "/g"};
}

std::string queue_key(const std::string& name, base::LeaseId lease) {
  return name + "/" + base::to_hex(lease.value);
}

bool takes_free_lock(const kv::Transaction& transaction) {
  const auto& compares = transaction.compares;
  if (compares.size() != 2 || !compares[0].end.empty()) return false;
  const kv::KeyRange queue = queue_range(compares[0].key);
  return compares[1].key == queue.begin && compares[1].end == queue.end &&
         !kv::any_operation(transaction, [](const kv::Operation& each) {
           const auto* get = std::get_if<kv::RangeOperation>(&each);
           return get != nullptr ? !get->range.end.empty()
                                 : !std::holds_alternative<kv::PutOperation>(each);
         });
}

bool is_in_queue(const kv::KeyValue& item, const std::string& name) {
  if (!item.lease || !item.key.starts_with(name + "/")) return false;
  std::string_view digits = std::string_view(item.key).substr(name.size() + 1);
  if (digits == std::to_string(static_cast<std::int64_t>(item.lease.value))) return true;
  const bool is_negative = digits.starts_with('-');  // as Go writes an id with a sign
  digits.remove_prefix(is_negative ? 1 : 0);
  std::uint64_t id = 0;
  const char* const end = digits.data() + digits.size();
  return std::from_chars(digits.data(), end, id, 16).ptr == end &&
         (is_negative ? 0 - id : id) == item.lease.value;
}

bool is_of_etcd(const kv::KeyValue& item, const std::string& name) {
  return item.key[name.size() + 1] != '0';
}

}  // namespace client
