#include "cli/command/password.h"

#include <termios.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <optional>

#include "base/text.h"
#include "cli/command/bad_argument.h"

namespace client::ctl {
namespace {

/// Reads no further than it must, since the value of `put` may follow on stdin.
base::Result<std::string> first_line(std::istream& from, const std::string& name) {
  constexpr std::size_t kMostBytes = 64 << 10;
  std::string text;
  for (char byte = 0; text.size() <= kMostBytes && from.get(byte) && byte != '\n';) text += byte;
  if (text.size() > kMostBytes)
    return bad("the first line of " + name +
               " has more than 64 KiB; name the file with the password");
  const auto lines = base::plain_text(text);
  if (!lines) return bad(name + ": " + lines.status().detail());
  std::string plain = lines->substr(0, lines->find('\n'));
  if (plain.empty()) return bad(name + " holds no password in its first line");
  return plain;
}

/// Shows nothing of what is typed. Ctrl-C takes effect only once the echo is on again.
base::Result<std::string> ask(const std::string& question) {
  std::FILE* terminal = std::fopen("/dev/tty", "r+");
  if (terminal == nullptr) return bad("there is no terminal to ask for a password");
  const int descriptor = ::fileno(terminal);
  termios before{};
  const bool known = ::tcgetattr(descriptor, &before) == 0;
  termios silent = before;
  silent.c_lflag &= ~static_cast<tcflag_t>(ECHO);
  static volatile std::sig_atomic_t interrupted = 0;
  struct sigaction interrupt {
  }, usual{};
  interrupt.sa_handler = [](int) { interrupted = 1; };  // without SA_RESTART, this ends the read
  ::sigaction(SIGINT, &interrupt, &usual);
  if (known) ::tcsetattr(descriptor, TCSAFLUSH, &silent);
  std::fprintf(terminal, "%s: ", base::printable(question).c_str());
  std::fflush(terminal);
  char typed[1024] = "";
  const bool read = interrupted == 0 && std::fgets(typed, sizeof typed, terminal) != nullptr;
  if (known) ::tcsetattr(descriptor, TCSAFLUSH, &before);
  std::fputs("\n", terminal);
  std::fclose(terminal);
  ::sigaction(SIGINT, &usual, nullptr);
  if (interrupted != 0) std::raise(SIGINT);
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
  if (set == nullptr || *set == '\0') return std::nullopt;
  return std::string(set);
}

}  // namespace

base::Result<std::string> read_password(const std::string& question, const std::string& file,
                                        const char* variable) {
  if (auto told = told_password(file, variable)) return *std::move(told);
  auto typed = ask(question);
  if (typed.is_ok()) return typed;
  return bad(typed.status().detail() + ": pass it in a file, or in " + variable);
}

bool may_hold_password(const std::string& name, const std::string& file, const char* variable) {
  const char* set = std::getenv(variable);
  return name.find(':') != std::string::npos && file.empty() && (set == nullptr || *set == '\0');
}

std::string oddity_of(const std::string& password) {
  if (password.find('\0') != std::string::npos)
    return "has bytes of 0, as UTF-16 without a byte order mark has";
  if (password.starts_with("\xef\xbb\xbf")) return "begins with a byte order mark";
  if (!base::is_utf8(password)) return "is not UTF-8";
  return base::trimmed(password) == password ? "" : "begins or ends with white space";
}

base::Result<std::string> read_new_password(const std::string& user, const std::string& file,
                                            const char* variable) {
  auto told = told_password(file, variable);
  auto password = told ? *told : read_password("New password of " + user, file, variable);
  if (!password.is_ok() || told) return password;
  const auto again = ask("The same again");
  if (!again.is_ok() || again.value() != password.value())
    return bad("the two passwords differ: nothing was changed");
  return password;
}

}  // namespace client::ctl
