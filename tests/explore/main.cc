// holdfast-explore: searches the states of a few real Raft cores for a broken promise.
#include <iostream>
#include <string>
#include <vector>

#include "tests/explore/report.h"
#include "tests/explore/search.h"
#include "tests/explore/searches.h"

namespace explore {
namespace {

constexpr char kUsage[] = R"(usage: holdfast-explore BOUND…                   search
       holdfast-explore BOUND… --replay STEPS    play a violation again
       holdfast-explore --list basic|paired      the searches of the tests, one a line

A bound is NAME=NUMBER, as in: holdfast-explore members=4 remove=1 lose=1 states=5000000

  members  the first voters (3)             terms    the highest term (2)
  spares   members that can be added (0)    states   end the search after so many (1000000)
  twin     an empty directory also runs     repeats  how many states are expanded that the
           under this id (none)                      search takes for alike (2)
  cold     1: begin before the first election, and not with n1 as the leader

These say how often something may happen (0):

  propose, read, transfer    a client or an operator asks for that
  add, remove, replace       the members change, as the server does it
  voters                     the voters change to any other set
  crash                      a member restarts, perhaps with an old state or none
  lose                       a member loses synced data, and notices that
  lie                        the same, and only its peers can notice
  slow                       a member's log writes wait, until it restarts
  compact                    a member compacts its log, so others may need a snapshot
  resign                     the leader steps down at once, and asks any voter to lead
  withdraw                   a follower withdraws its support from the leader

The exit code is 1 after a violation. A search that finds none is no proof.
)";

int refuse(const std::string& why) {
  std::cerr << "holdfast-explore: " << why << "\nTry `holdfast-explore --help`.\n";
  return 2;
}

int list(const std::string& which) {
  if (which != "basic" && which != "paired") return refuse("--list takes basic or paired");
  for (const std::string& each : which == "basic" ? basic_searches() : paired_searches())
    std::cout << each << "\n";
  return 0;
}

int run_replay(Model& model, const std::string& word) {
  const auto played = replay(model, word);
  if (!played) return refuse(played.status().detail());
  const bool holds = played->violation.empty();
  std::cout << played->steps << (holds ? "no violation" : "VIOLATION " + played->violation) << "\n";
  return holds ? 0 : 1;
}

int run_search(Model& model, const std::string& words) {
  const Result result = search(model);
  const std::string after = words + ": after " + std::to_string(result.states) + " states, ";
  if (result.end != Result::End::kViolation) {
    std::cout << after + "no violation" +
                     (result.end == Result::End::kNoStateLeft     ? ", and no state is left\n"
                      : result.end == Result::End::kAllMemoryUsed ? ", and no memory is left\n"
                                                                  : "\n");
    return 0;
  }
  // One write, because several searches may share the output.
  std::string text = after + "VIOLATION " + result.violation + "\n";
  if (result.trace.empty()) {
    text += "It happens in the first election. With cold=1 the search shows its steps.\n";
  } else {
    const Playback played = play(model, shrink(model, result.trace, result.violation));
    text += played.steps + "replay: holdfast-explore " + words + " --replay " + played.word + "\n";
  }
  std::cout << text;
  return 1;
}

int run(std::vector<std::string> arguments) {
  if (arguments.empty()) return refuse("name at least one bound");
  if (arguments[0] == "--help" || arguments[0] == "-h") {
    std::cout << kUsage;
    return 0;
  }
  if (arguments[0] == "--list") return list(arguments.size() == 2 ? arguments[1] : "");
  const bool replays = arguments.size() >= 2 && arguments[arguments.size() - 2] == "--replay";
  std::string words;
  for (std::size_t i = 0; i < arguments.size() - (replays ? 2 : 0); ++i)
    words += (i == 0 ? "" : " ") + arguments[i];
  const auto bounds = parse_bounds(words);
  if (!bounds) return refuse(bounds.status().detail());
  Model model(bounds.value());
  return replays ? run_replay(model, arguments.back()) : run_search(model, words);
}

}  // namespace
}  // namespace explore

int main(int argc, char** argv) {
  return explore::run({argv + 1, argv + argc});
}
