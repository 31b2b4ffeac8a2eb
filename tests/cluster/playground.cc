#include "tests/cluster/playground.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "tests/cluster/lateness.h"

namespace cluster {

Playground::~Playground() {
  if (testing::Test::HasFailure()) {
    auto told = nlohmann::json::parse(act({"status", "-w", "json"}).out, nullptr, false);
    if (told.is_object())
      for (const auto& node : told["nodes"])
        if (node.value("restarts", 0) > 0 || node.value("state", "") == "crashed") note_death();
  }
  (void)act({"down"});
}

Ended Playground::act(std::vector<std::string> words) const {
  words.insert(words.begin(), {holdfast_path(), "playground"});
  words.insert(words.end(), {"--tag", tag_});
  return run(words, {"XDG_STATE_HOME=" + state_home()}, 60000 * time_scale());
}

Ended Playground::up(int nodes, std::vector<std::string> more) const {
  std::vector<std::string> words = {"up", "--nodes", std::to_string(nodes), "--detach",
                                    "--server-flag=--time-scale=" + std::to_string(time_scale())};
  words.insert(words.end(), more.begin(), more.end());
  return act(words);
}

Ended Playground::shell(const std::string& line) const {
  const std::string holdfast = "'" + holdfast_path() + "'";
  return run({"/bin/sh", "-c",
              "eval \"$(" + holdfast + " playground env --tag " + tag_ + ")\" && holdfast() { " +
                  holdfast + " \"$@\"; }; " + line},
             {"XDG_STATE_HOME=" + state_home()}, 60000 * time_scale());
}

std::vector<lab::ProcessId> Playground::processes() const {
  std::vector<lab::ProcessId> all;
  const auto told = nlohmann::json::parse(act({"status", "-w", "json"}).out, nullptr, false);
  if (told.is_discarded()) return all;
  for (const auto& node : told["nodes"])
    if (auto process = lab::find_process(node["pid"].get<int>())) all.push_back(*process);
  if (auto process = lab::find_process(told["supervisor_pid"].get<int>())) all.push_back(*process);
  return all;
}

}  // namespace cluster
