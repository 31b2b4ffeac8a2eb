// `holdfast du`: sums up the sizes of keys by folder.
#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>

#include "cli/command/blocking_client.h"
#include "cli/command/escape.h"
#include "cli/command/flags.h"
#include "cli/command/folders.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/verb.h"
#include "schema/dump/progress_lines.h"

namespace client::ctl {
namespace {

class DuVerb final : public Verb {
 public:
  explicit DuVerb(CLI::App& app) {
    app.add_option("PREFIX", prefix_, "only keys that begin with this (default: all)");
    app.add_option("-d,--depth", depth_, "how many levels of folders to tell apart (default 1)");
    app.footer(
        "holdfast du /registry/ --depth 2\n"
        "Reads all keys and values of the prefix. Each counts in one row, that of its deepest\n"
        "folder. Old versions take space, too, until `holdfast compact` removes them.");
  }

  base::Status prepare(const Global& global) override {
    return prefix_.empty() ? base::Status() : prepare_key(global, prefix_);
  }

  int run(const Global& global) override {
    auto client = BlockingClient::open(global);
    if (!client) return fail("du", client.status(), global.format);
    std::map<std::string, Usage> folders;
    schema::ProgressLines progress(global.format == Format::kJson ? nullptr : stderr);
    const auto revision = walk_prefix(
        client.value()->reader(Consistency::kLinearizable), {prefix_},
        [&](const kv::KeyValue& item) {
          for (Usage* usage :
               {&total_, &folders[std::string(folder_of(item.key, prefix_.size(), depth_))]}) {
            ++usage->keys;
            usage->bytes += item.key.size() + item.value.size();
          }
          progress.show("reading", total_.keys, "keys");
          return base::Status();
        });
    if (!revision) return fail("du", revision.status(), global.format);
    sorted_.assign(folders.begin(), folders.end());
    std::ranges::stable_sort(sorted_, std::greater(),
                             [](const auto& each) { return each.second.bytes; });
    return print(stdout,
                 global.format == Format::kJson ? json(revision.value()) : words(global.hex),
                 kExitOk);
  }

 private:
  struct Usage {
    std::uint64_t keys = 0, bytes = 0;
  };

  std::string words(bool hex) const {
    std::vector<std::vector<std::string>> rows = {{"BYTES", "KEYS", "PREFIX"}};
    for (const auto& [name, usage] : sorted_) {
      const std::string shown = hex ? escape(name) : name;
      rows.push_back({std::to_string(usage.bytes), std::to_string(usage.keys),
                      name.empty() ? "(top)" : shown});
    }
    rows.push_back({std::to_string(total_.bytes), std::to_string(total_.keys), "(total)"});
    return table(std::move(rows));
  }

  std::string json(base::Revision revision) const {
    auto prefixes = nlohmann::ordered_json::array();
    for (const auto& [name, usage] : sorted_)
      prefixes.push_back({{"prefix", base64(name)}, {"keys", usage.keys}, {"bytes", usage.bytes}});
    return json_line({{"revision", revision.value},
                      {"keys", total_.keys},
                      {"bytes", total_.bytes},
                      {"prefixes", prefixes}});
  }

  std::string prefix_;
  std::size_t depth_ = 1;
  Usage total_;
  std::vector<std::pair<std::string, Usage>> sorted_;  // the largest first
};

}  // namespace

void add_du(Verbs& to) {
  to.add<DuVerb>("du", "show how much space each prefix takes");
}

}  // namespace client::ctl
