#include "jepsen/nodes/process_tree.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <set>
#include <sstream>

#include "jepsen/nodes/timed_log.h"

namespace jepsen {

ProcessTree::ProcessTree(const std::string& line, const std::vector<std::string>& variables,
                         const std::string& log_path, const Wiring& wiring)
    : log_path_(log_path),
      is_timed_(wiring.began_us != 0),
      keeper_(keeper_words(line, wiring), variables, log_path, /*is_bound=*/false,
              {wiring.input, wiring.output, wiring.disk}) {}

ProcessTree::~ProcessTree() {
  tell(kKillAll);
  while (!has_ended()) usleep(500);
}

void ProcessTree::tell(int signal) {
  if (const auto keeper = keeper_.pid()) ::kill(*keeper, signal);
}

std::vector<Descendant> ProcessTree::processes() {
  const auto keeper = keeper_.pid();
  return keeper ? descendants_of(*keeper) : std::vector<Descendant>();
}

std::size_t ProcessTree::pause() {
  const auto keeper = keeper_.pid();
  return keeper ? stop_descendants(*keeper) : 0;
}

bool ProcessTree::is_paused() {
  // A process waits in the state D if its child of vfork() was stopped.
  return !has_ended() && std::ranges::all_of(processes(), [](const Descendant& each) {
    return each.state == 'T' || each.state == 't' || each.state == 'D';
  });
}

bool ProcessTree::stands_still() {
  // The second look finds the child of a process that has forked during the first.
  const auto look = [this] { return std::ranges::all_of(processes(), jepsen::stands_still); };
  const bool first = look();
  return first && look();
}

void ProcessTree::resume() {
  if (const auto keeper = keeper_.pid()) signal_descendants(*keeper, SIGCONT);
}

bool ProcessTree::has_socket() {
  return std::ranges::any_of(processes(), [](const Descendant& each) {
    const auto is_socket = [](const auto& path) {
      std::error_code gone;
      return std::filesystem::is_socket(path, gone);
    };
    return hides_descriptors(each) ||
           std::ranges::any_of(entries_of(each.folder() / "fd"), is_socket);
  });
}

bool ProcessTree::listens() {
  constexpr std::size_t kState = 3, kInode = 9;
  for (const Descendant& each : processes()) {
    std::set<std::string> own;
    std::error_code gone;
    for (const auto& path : entries_of(each.folder() / "fd"))
      own.insert(std::filesystem::read_symlink(path, gone));
    for (const char* table : {"net/tcp", "net/tcp6"}) {
      std::ifstream sockets(each.folder() / table);
      for (std::string line; std::getline(sockets, line);) {
        std::istringstream words(line);
        const std::vector<std::string> fields(std::istream_iterator<std::string>(words), {});
        if (fields.size() > kInode && fields[kState] == "0A" &&
            own.contains("socket:[" + fields[kInode] + "]"))
          return true;
      }
    }
  }
  return false;
}

std::optional<std::vector<std::filesystem::path>> ProcessTree::synchronous_files() {
  constexpr std::string_view kField = "\nflags:";
  std::vector<std::filesystem::path> files;
  for (const Descendant& each : processes()) {
    if (hides_descriptors(each)) return std::nullopt;
    for (const auto& path : entries_of(each.folder() / "fd")) {
      const auto info = lab::read_file(each.folder() / "fdinfo" / path.filename());
      const std::size_t at = info ? info->find(kField) : std::string::npos;
      std::error_code gone;
      if (at != std::string::npos &&
          (std::strtol(info->c_str() + at + kField.size(), nullptr, 8) & O_SYNC) != 0 &&
          std::filesystem::is_regular_file(path, gone))
        files.push_back(path);
    }
  }
  return files;
}

std::string ProcessTree::ending() {
  const std::string failure = keeper_.failure([this](std::string_view& line) {
    if (is_timed_) (void)take_time(line);
  });
  return failure.empty() ? "exited with code 0; read " + log_path_ : failure;
}

}  // namespace jepsen
