#include "client/verdict/stores.h"

#include <algorithm>
#include <utility>

#include "base/duration.h"
#include "base/natural_order.h"
#include "base/wire_names.h"

namespace client {
namespace {

bool is_fenced(const MemberRow& row, const std::vector<MemberRow>& rows) {
  const auto is_outside = [&](const Condition& each) {
    return each.kind == base::kind::kNoMember && each.member == row.name;
  };
  const auto supersedes = [&](const MemberRow& other) {
    return other.status.header.cluster == row.status.header.cluster &&
           other.status.header.generation > row.status.header.generation;
  };
  return std::ranges::any_of(row.status.conditions, is_outside) &&
         std::ranges::any_of(rows, supersedes);
}

std::string describe_store(const Store& store, bool tells_generation) {
  std::string text = base::list_of_names(store.members) +
                     (store.members.size() == 1 ? " has" : " have") + " cluster " +
                     base::to_hex(store.cluster.value);
  if (tells_generation) text += ", generation " + std::to_string(store.generation);
  text += ", revision " + std::to_string(store.revision.value);
  if (store.lacks_writes) text += " and later writes in the log";
  if (store.written_ms != 0) return text + ", last write " + base::format_moment(store.written_ms);
  return text + (store.revision.value <= 1 && !store.lacks_writes ? ", no write" : "");
}

}  // namespace

std::vector<Store> stores_of(const std::vector<MemberRow>& rows) {
  std::vector<Store> stores;
  for (const MemberRow& row : rows) {
    const Header& header = row.status.header;
    if (!row.reachable || !header.cluster || is_fenced(row, rows)) continue;
    auto store = std::ranges::find_if(stores, [&](const Store& each) {
      return each.cluster == header.cluster && each.generation == header.generation;
    });
    if (store == stores.end()) store = stores.insert(store, {header.cluster, header.generation});
    store->members.push_back(row.name);
    store->endpoints.push_back(row.endpoint);
    if (std::pair(row.status.written_ms, header.revision) <
        std::pair(store->written_ms, store->revision))
      continue;
    store->written_ms = row.status.written_ms;
    store->revision = header.revision;
    store->lacks_writes = header.lacks_writes;
  }
  return stores;
}

std::string why_not_pinned(const ClusterStatus& cluster, base::ClusterId pin) {
  if (!pin || cluster.stores.size() != 1 || cluster.stores[0].cluster == pin) return "";
  return "this is cluster " + base::to_hex(cluster.stores[0].cluster.value) +
         ", and --cluster-id is " + base::to_hex(pin.value);
}

std::string headline_of_split(const ClusterStatus& cluster) {
  std::vector<std::string> leaders;
  for (const MemberRow& row : cluster.members)
    if (row.leader || cluster.split_at(row)) leaders.push_back(row.name);
  const std::vector<Store>& stores = cluster.stores;
  std::string text;
  if (leaders.size() > 1)
    text = "split brain, " + base::list_of_names(leaders) + " lead separate clusters";
  if (stores.size() < 2) return text;
  text += text.empty() ? "" : ", so ";
  text += (stores.size() == 2 ? "two" : std::to_string(stores.size())) + " stores answer";
  const bool tells_generation = std::ranges::any_of(stores, &Store::generation);
  for (const Store& each : stores)
    text += (&each == stores.data() ? ": " : "; ") + describe_store(each, tells_generation);
  return text;
}

std::string advice_on_split(const ClusterStatus& cluster) {
  const auto newest = std::ranges::max_element(
      cluster.members, {}, [](const MemberRow& row) { return row.status.header.generation; });
  std::vector<std::string> superseded;
  for (const MemberRow& row : cluster.members) {
    if (is_superseded(row.status.header, newest->status.header))
      superseded.push_back(row.name + " at " + row.endpoint);
  }
  if (superseded.empty()) {
    return "check --endpoints. If they are meant to be one store, stop the writers, save a "
           "snapshot of each, and keep all data directories until you know which one is right";
  }
  return newest->name +
         " has a newer generation, from `holdfast recover`. Unless that was a drill or a mistake, "
         "stop " +
         base::list_of_names(superseded) + ", and keep their data directories";
}

}  // namespace client
