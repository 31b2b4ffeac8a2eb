#include "cli/password.h"

#include <termios.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <optional>

#include "cli/bad_argument.h"

namespace client::ctl {
namespace {

base::Result<std::string> first_line(std::istream& from, const std::string& name) {
  std::string line;
  if (!std::getline(from, line) || line.empty()) return bad(name + " holds no password");
  return line;
}

/// Shows nothing of what is typed.
base::Result<std::string> ask(const std::string& question) {
  std::FILE* terminal = std::fopen("/dev/tty", "r+");
  if (terminal == nullptr) return bad("there is no terminal to ask for a password");
  const int descriptor = ::fileno(terminal);
  termios before{};
  const bool known = ::tcgetattr(descriptor, &before) == 0;
  termios silent = before;
  silent.c_lflag &= ~static_cast<tcflag_t>(ECHO);
  if (known) ::tcsetattr(descriptor, TCSAFLUSH, &silent);
  std::fprintf(terminal, "%s: ", question.c_str());
  std::fflush(terminal);
  char typed[1024] = "";
  const bool read = std::fgets(typed, sizeof typed, terminal) != nullptr;
  if (known) ::tcsetattr(descriptor, TCSAFLUSH, &before);
  std::fputs("\n", terminal);
  std::fclose(terminal);
  std::string line(read ? typed : "");
  while (!line.empty() && (line.back() == '\n' || line.back() == '\r')) line.pop_back();
  if (line.empty()) return bad("no password was given");
  return line;
}

/// The password, if somebody has passed it without being asked.
std::optional<base::Result<std::string>> told_password(const std::string& file,
                                                       const char* variable) {
  if (file == "-") return first_line(std::cin, "stdin");
  if (!file.empty()) {
    std::ifstream from(file);
    if (!from) return bad("the file " + file + " cannot be read");
    return first_line(from, file);
  }
  const char* set = std::getenv(variable);
  if (set != nullptr && *set != '\0') return std::string(set);
  return std::nullopt;
}

}  // namespace

base::Result<std::string> read_password(const std::string& question, const std::string& file,
                                        const char* variable) {
  if (auto told = told_password(file, variable)) return *std::move(told);
  auto typed = ask(question);
  if (typed.is_ok()) return typed;
  return bad(typed.status().detail() + ": pass it in a file, or in " + variable);
}

base::Result<std::string> read_new_password(const std::string& user, const std::string& file,
                                            const char* variable) {
  if (auto told = told_password(file, variable)) return *std::move(told);
  auto typed = read_password("New password of " + user, file, variable);
  if (!typed.is_ok()) return typed;
  const auto again = ask("The same again");
  if (!again.is_ok() || again.value() != typed.value())
    return bad("the two passwords differ: nothing was changed");
  return typed;
}

}  // namespace client::ctl
