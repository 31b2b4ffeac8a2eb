#include "tests/tidy/layers.h"

#include <algorithm>
#include <map>
#include <regex>
#include <set>

namespace tidy {
namespace {

const std::vector<std::string> kNoThirdParty;
const std::vector<std::string> kCapnp = {"capnp/", "kj/"};

/// Headers of other projects: neither ours, nor of the C++ standard library, nor of the system.
const std::vector<std::string> kThirdParties = {
    "asio",     "benchmark/", "capnp/",  "CLI/",     "fmt/",     "gflags/",
    "gmock/",   "google/",    "gtest/",  "kj/",      "nghttp2/", "nlohmann/",
    "openssl/", "rocksdb/",   "spdlog/", "xxhash.h", "zlib.h"};

/// A folder may include only folders above it in this list.
const std::vector<Layer> kLayers = {
    {"base", "holdfast_base", {}, {"xxhash.h"}},
    {"base/command", "", {"base"}, {"CLI/", "nlohmann/"}},
    {"raft", "holdfast_raft", {"base"}, kNoThirdParty},
    {"kv", "holdfast_kv", {"base"}, kNoThirdParty},
    {"health", "holdfast_health", {"base"}, kNoThirdParty},
    {"schema", "holdfast_schema", {"base", "kv/types.h"}, kCapnp},
    {"schema/dump", "holdfast_dump", {"base", "kv/types.h"}, {"kj/", "nlohmann/"}},
    {"storage",
     "holdfast_storage",
     {"base", "raft", "kv", "schema"},
     {"rocksdb/", "capnp/", "kj/", "openssl/"},
     {".", "volume", "rocks", "state", "log", "directory", "format1", "snapshot"}},
    {"net", "holdfast_net", {"base", "schema"}, {"asio", "capnp/", "kj/", "openssl/"}},
    {"net/peer", "holdfast_net_peer", {"base", "schema", "net", "raft"}, {"asio", "capnp/", "kj/"}},
    {"client",
     "holdfast_client",
     {"base", "schema", "net", "kv/types.h", "kv/size.h", "kv/changes.h", "kv/previous_pages.h",
      "kv/whole_results.h"},
     {"asio", "capnp/", "kj/"}},
    {"etcd",
     "holdfast_etcd",
     {"base", "schema", "net", "client", "kv/types.h", "kv/size.h", "kv/pages.h", "kv/changes.h",
      "kv/previous_pages.h", "kv/whole_results.h"},
     {"google/protobuf/", "kj/", "nghttp2/", "openssl/", "zlib.h"},
     {".", "backend", "transport", "kv", "watch", "locks", "admin", "port.cc"}},
    {"server/process",
     "holdfast_server_process",
     {"base", "base/command", "raft", "kv", "schema", "storage", "net"},
     {"CLI/", "spdlog/"}},
    {"server/replica",
     "holdfast_server_replica",
     {"base", "raft", "kv", "health", "schema", "storage", "net"},
     kNoThirdParty},
    {"server/detector",
     "holdfast_server_detector",
     {"base", "raft", "kv", "health", "schema", "storage", "net", "server/replica"},
     kCapnp},
    {"server/loop",
     "holdfast_server_loop",
     {"base", "raft", "kv", "health", "schema", "storage", "net", "server/replica",
      "server/detector"},
     kNoThirdParty},
    {"server/status",
     "holdfast_server_status",
     {"base", "raft", "kv", "health", "schema", "storage", "net", "net/peer", "server/process",
      "server/replica", "server/detector", "server/loop"},
     {"capnp/", "kj/", "nlohmann/"}},
    {"server/threads",
     "holdfast_server_threads",
     {"base", "raft", "kv", "health", "schema", "storage", "net", "net/peer", "server/process",
      "server/replica", "server/detector", "server/loop", "server/status"},
     {"kj/"}},
    {"server/pipeline",
     "holdfast_server_pipeline",
     {"base", "raft", "kv", "health", "schema", "storage", "net", "server/replica",
      "client/attempts.h", "client/lock_queue.h", "client/outcome.h", "client/sequences.h",
      "server/status/door_counters.h", "server/status/ended_request.h"},
     kNoThirdParty},
    {"server/watch",
     "holdfast_server_watch",
     {"base", "raft", "kv", "health", "schema", "storage", "net", "net/peer", "server/process",
      "server/replica", "server/detector", "server/loop", "server/status", "server/threads",
      "server/pipeline", "client", "etcd/watch_feed.h"},
     {"capnp/", "kj/"}},
    {"server/door",
     "holdfast_server_door",
     {"base",
      "raft",
      "kv",
      "health",
      "schema",
      "storage",
      "net",
      "net/peer",
      "server/process",
      "server/replica",
      "server/detector",
      "server/loop",
      "server/status",
      "server/threads",
      "server/pipeline",
      "server/watch",
      "client",
      "etcd/port.h",
      "etcd/host.h",
      "etcd/watch_feed.h"},
     {"capnp/", "kj/", "nlohmann/", "openssl/"}},
    {"server/offline",
     "holdfast_server_offline",
     {"base", "base/command", "raft", "kv", "health", "schema", "storage", "net", "server/process",
      "server/replica", "schema/dump"},
     {"CLI/", "kj/", "nlohmann/", "openssl/"}},
    {"server",
     "holdfast_server",
     {"base",
      "base/command/output.h",
      "raft",
      "kv",
      "health",
      "schema",
      "storage",
      "net",
      "net/peer",
      "server/process",
      "server/replica",
      "server/detector",
      "server/loop",
      "server/status",
      "server/threads",
      "server/door",
      "server/offline",
      "schema/dump",
      "server/pipeline",
      "server/watch",
      "client/outcome.h",
      "etcd/port.h"},
     kNoThirdParty},
    {"etcd/source",
     "holdfast_etcd_source",
     {"base", "schema", "net", "kv/types.h", "etcd/grpc_status.h", "etcd/rpc.pb.h"},
     {"google/protobuf/", "nghttp2/", "openssl/"}},
    {"client/guard", "holdfast_guard", {"base", "schema", "net"}, {"asio", "kj/"}},
    {"client/verdict",
     "holdfast_verdict",
     {"base", "health", "client/outcome.h", "client/heard_leader.h"},
     kNoThirdParty},
    {"lab", "holdfast_lab", {"base", "health", "schema", "net", "client", "kv/types.h"}, {"kj/"}},
    {"cli",
     "holdfast_ctl",
     {"base", "base/command", "health", "client/verdict", "schema", "net", "client", "client/guard",
      "lab", "etcd/source", "schema/dump", "kv/types.h", "kv/pages.h"},
     {"asio", "capnp/", "kj/", "CLI/", "nlohmann/"},
     {"command", "diagnose", "history", "keys", "locks", "members", "backup", "access", "testing",
      "."}},
    {"cli/playground",
     "holdfast_playground",
     {"base", "health", "client/verdict", "schema", "net", "client", "client/guard", "lab",
      "etcd/source", "schema/dump", "cli", "kv/types.h"},
     {"asio", "capnp/", "kj/", "CLI/", "nlohmann/"},
     {"story", "."}},
    {"cli/main.cc",
     "",
     {"base", "schema", "net", "client", "lab", "cli", "cli/playground"},
     {"kj/"}},
    {"holdfast", "holdfast_api", {"base", "schema", "net", "client", "kv/types.h"}, {"kj/"}},
    {"examples", "", {}, kNoThirdParty},
    {"jepsen/history", "holdfast_jepsen_history", {"base"}, {"nlohmann/"}},
    {"jepsen/check", "holdfast_jepsen_check", {"base", "jepsen/history"}, kNoThirdParty},
    {"jepsen",
     "holdfast_jepsen",
     {"base", "base/command", "health", "schema", "net", "client", "client/guard", "lab",
      "kv/types.h", "jepsen/history", "jepsen/check", "etcd/source", "etcd/grpc_status.h",
      "etcd/rpc.pb.h"},
     {"*"}},
    {"sim",
     "holdfast_sim",
     {"base",
      "base/command",
      "raft",
      "kv",
      "health",
      "schema",
      "storage",
      "net",
      "net/peer",
      "server/process",
      "server/replica",
      "server/detector",
      "server/loop",
      "server/status",
      "server/threads",
      "server/pipeline",
      "server/offline",
      "schema/dump",
      "client",
      "client/verdict",
      "lab",
      "jepsen/history",
      "jepsen/check"},
     {"CLI/"},
     {"world", "checks", "member", "clients", "faults", ".", "scenarios", "diagnoses", "main.cc"}},
    {"tests", "", {"*"}, {"*"}},
};

bool starts_with_any(const std::string& text, const std::vector<std::string>& beginnings) {
  return std::any_of(beginnings.begin(), beginnings.end(), [&](const std::string& beginning) {
    return beginning == "*" || text.starts_with(beginning);
  });
}

bool may_include(const Layer& layer, const std::string& path) {
  const Layer* other = layer_of(path);
  if (other == nullptr) return false;
  if (other == &layer) return true;
  return std::any_of(layer.may_include.begin(), layer.may_include.end(),
                     [&](const std::string& allowed) {
                       return allowed == "*" || allowed == path || allowed == other->folder;
                     });
}

/// Where a file stands in the order of its layer's parts. At their end: in none of them.
auto part_of(const Layer& layer, const std::string& path) {
  const std::string below = path.substr(layer.folder.size() + 1);
  const std::string first = below.substr(0, below.find('/'));
  const auto named = std::ranges::find(layer.parts, first);
  return named != layer.parts.end() || first != below ? named : std::ranges::find(layer.parts, ".");
}

bool is_in_later_part(const Layer& layer, const std::string& included, const std::string& by) {
  return !layer.parts.empty() && layer_of(included) == &layer &&
         part_of(layer, included) > part_of(layer, by);
}

/// A pure folder may include only the C++ standard library, whose headers have no ending such as
/// ".h".
bool is_pure(const Layer& layer) {
  return layer.folder == "raft" || layer.folder == "kv" || layer.folder == "health" ||
         layer.folder == "client/verdict";
}

/// The header that is installed. A program that includes it has none of the other headers, neither
/// ours nor those of the libraries.
bool is_public_header(const std::string& path) {
  return path == "holdfast/client.h";
}

std::string check_system_include(const Layer& layer, const std::string& path) {
  if (starts_with_any(path, kThirdParties)) {
    if (starts_with_any(path, layer.third_party)) return "";
    return "<" + path + "> is a library that " + layer.folder + " may not include";
  }
  if (is_pure(layer) &&
      (path.find('.') != std::string::npos || path.find('/') != std::string::npos))
    return "<" + path + "> is not of the C++ standard library, and " + layer.folder +
           " may include nothing else";
  return "";
}

using Links = std::map<std::string, std::set<std::string>>;  // our own libraries that each links

void add_words(const std::string& text, std::set<std::string>& to) {
  static const std::regex kOurs(R"(\bholdfast_\w+)");
  for (std::sregex_iterator word(text.begin(), text.end(), kOurs), end; word != end; ++word)
    to.insert(word->str());
}

Links links_of(const std::vector<Source>& sources) {
  static const std::regex kLibrary(R"(holdfast_library\(\s*(\w+)([^)]*)\))");
  static const std::regex kLink(R"(target_link_libraries\(\s*(holdfast_\w+)([^)]*)\))");
  Links links;
  for (const auto& source : sources) {
    if (!source.path.ends_with("CMakeLists.txt") || source.path.starts_with("tests/")) continue;
    const std::sregex_iterator end;
    const std::string& text = source.text;
    for (std::sregex_iterator found(text.begin(), text.end(), kLibrary); found != end; ++found)
      add_words((*found)[2], links["holdfast_" + (*found)[1].str()]);
    for (std::sregex_iterator found(text.begin(), text.end(), kLink); found != end; ++found)
      add_words((*found)[2], links[(*found)[1]]);
  }
  return links;
}

void reach(const Links& links, const std::string& from, std::set<std::string>& reached) {
  const auto found = links.find(from);
  if (found == links.end()) return;
  for (const auto& next : found->second)
    if (reached.insert(next).second) reach(links, next, reached);
}

/// The libraries of the folders that a layer may include, if CMake has them.
std::set<std::string> libraries_of(const Layer& layer, const Links& links) {
  std::set<std::string> libraries;
  for (const auto& other : layers()) {
    if (&other == &layer || other.library.empty() || !links.contains(other.library)) continue;
    const auto& may = layer.may_include;
    // A layer that may include only single headers of another one may link its library, but need
    // not.
    if (std::find(may.begin(), may.end(), other.folder) != may.end())
      libraries.insert(other.library);
  }
  return libraries;
}

std::set<std::string> optional_libraries_of(const Layer& layer) {
  std::set<std::string> libraries;
  for (const auto& name : layer.may_include)
    if (name.ends_with(".h")) libraries.insert(layer_of(name)->library);
  return libraries;
}

}  // namespace

const std::vector<Layer>& layers() {
  return kLayers;
}

const Layer* layer_of(const std::string& path) {
  const Layer* best = nullptr;
  for (const auto& layer : layers())
    if ((path == layer.folder || path.starts_with(layer.folder + "/")) &&
        (best == nullptr || layer.folder.size() > best->folder.size()))
      best = &layer;
  return best;
}

Complaints check_includes(const Source& source) {
  Complaints complaints;
  if (!is_cpp(source)) return complaints;
  const Layer* layer = layer_of(source.path);
  if (layer == nullptr ||
      (!layer->parts.empty() && part_of(*layer, source.path) == layer->parts.end()))
    return {complaint(source, 0, "this folder is missing in the table of tests/tidy/layers.cc")};
  for (const auto& include : includes_of(source)) {
    std::string wrong;
    if (is_public_header(source.path) && include.path.find_first_of("./") != std::string::npos) {
      wrong = "\"" + include.path + "\" is no header of the C++ standard library, and " +
              source.path + " is installed alone";
    } else if (!include.quoted) {
      wrong = check_system_include(*layer, include.path);
    } else if (include.path.find('/') == std::string::npos) {
      wrong = "\"" + include.path + "\" must be a path from the root of the project";
    } else if (!may_include(*layer, include.path)) {
      wrong = layer->folder + " may not include \"" + include.path + "\"";
    } else if (is_in_later_part(*layer, include.path, source.path)) {
      wrong = "\"" + include.path + "\" is in a later part of " + layer->folder;
    }
    if (!wrong.empty()) complaints.push_back(complaint(source, include.line, wrong));
  }
  return complaints;
}

Complaints check_order(const std::vector<Layer>& table) {
  Complaints complaints;
  std::set<std::string> lower;
  for (const auto& layer : table) {
    const Source at{layer.folder, ""};
    for (const auto& name : layer.may_include) {
      const std::string folder = name.ends_with(".h") ? name.substr(0, name.rfind('/')) : name;
      if (name != "*" && !lower.contains(folder))
        complaints.push_back(complaint(at, 0, "may include " + name + ", which is a higher layer"));
    }
    lower.insert(layer.folder);
  }
  return complaints;
}

Complaints check_reach(const std::vector<Source>& sources, const std::string& header,
                       const std::vector<std::string>& allowed) {
  std::multimap<std::string, const Source*> includers;
  for (const Source& source : sources) {
    if (!is_cpp(source)) continue;
    for (const Include& each : includes_of(source))
      includers.emplace(each.path.starts_with(header) ? header : each.path, &source);
  }
  Complaints complaints;
  std::set<std::string> reached;
  for (std::vector<std::string> open = {header}; !open.empty();) {
    const std::string through = open.back();
    open.pop_back();
    for (auto [at, end] = includers.equal_range(through); at != end; ++at) {
      const std::string& path = at->second->path;
      if (!reached.insert(path).second) continue;
      if (std::ranges::any_of(allowed, [&](const auto& each) { return path.starts_with(each); })) {
        open.push_back(path);
      } else {
        complaints.push_back(
            complaint(*at->second, 0, "may not depend on " + header + ", but includes " + through));
      }
    }
  }
  return complaints;
}

Complaints check_links(const std::vector<Source>& sources) {
  Complaints complaints;
  const Links links = links_of(sources);
  for (const auto& layer : layers()) {
    if (!links.contains(layer.library)) continue;
    std::set<std::string> reached;
    reach(links, layer.library, reached);
    const std::set<std::string> wanted = libraries_of(layer, links);
    const std::set<std::string> optional = optional_libraries_of(layer);
    const Source at{layer.folder + "/CMakeLists.txt", ""};
    for (const auto& library : reached)
      if (!wanted.contains(library) && !optional.contains(library))
        complaints.push_back(complaint(
            at, 0, layer.library + " links " + library + ", which its layer may not include"));
    for (const auto& library : wanted)
      if (!reached.contains(library))
        complaints.push_back(
            complaint(at, 0, layer.library + " does not link " + library + ", as its layer says"));
  }
  return complaints;
}

}  // namespace tidy
