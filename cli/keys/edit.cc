// `holdfast edit`: changes a value in the user's editor.
#include <kj/io.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "base/text.h"
#include "cli/command/bad_argument.h"
#include "cli/command/blocking_client.h"
#include "cli/command/child.h"
#include "cli/command/escape.h"
#include "cli/command/flags.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/signals.h"
#include "cli/command/verb.h"
#include "cli/keys/precondition.h"
#include "lab/process.h"
#include "schema/dump/sorted_keys.h"

namespace client::ctl {
namespace {

std::string variable_or(const char* name, const std::string& otherwise) {
  const char* value = std::getenv(name);
  return value == nullptr || *value == '\0' ? otherwise : value;
}

/// Returns the path of a new file that only this user may read. It ends as the key does, so that
/// the editor knows the syntax.
base::Result<std::string> write_draft(const kv::KeyValue& item) {
  std::string ending = std::filesystem::path(item.key).extension();
  if (ending.size() > 12 || base::shell_word(ending) != ending) ending.clear();
  const std::string folder = schema::temporary_folder();
  std::string path = folder + "/holdfast-edit-XXXXXX" + ending;
  const kj::AutoCloseFd file(::mkstemps(path.data(), static_cast<int>(ending.size())));
  if (file.get() < 0)
    return bad(folder + ": " + std::strerror(errno) + "; set TMPDIR to another folder");
  if (::write(file.get(), item.value.data(), item.value.size()) == std::ssize(item.value))
    return path;
  ::unlink(path.c_str());
  return bad("the value cannot be written to " + folder + "; set TMPDIR to another folder");
}

base::Status run_editor(const std::string& path) {
  const std::string editor = variable_or("VISUAL", variable_or("EDITOR", "vi"));
  // Ctrl-C is a key of the editor meanwhile, so neither this process nor the shell ends by it.
  (void)std::signal(SIGINT, SIG_IGN);
  Child child;
  base::Status started =
      child.start({"/bin/sh", "-c", "trap : INT; " + editor + " \"$1\"", "sh", path}, {});
  const int code = child.wait();
  if (!started.is_ok() || code == 0) return started;
  return bad("the editor `" + editor + "` exited with " + std::to_string(code) +
             ", so nothing was stored; VISUAL or EDITOR names the editor");
}

/// Editors end the last line. That alone is no change, and no part of a value such as `blue`.
std::string without_added_line_end(std::string text, const kv::KeyValue& before) {
  const bool was_one_line = !before.value.empty() && before.value.find('\n') == std::string::npos;
  const bool is_one_line = text.ends_with('\n') && std::ranges::count(text, '\n') == 1;
  if ((was_one_line && is_one_line) ||
      (!before.value.ends_with('\n') && text == before.value + "\n"))
    text.pop_back();
  return text;
}

class EditVerb final : public Verb {
 public:
  explicit EditVerb(CLI::App& app) {
    app.add_option("KEY", item_.key, "the key; it is created if it is missing")->required();
    app.footer(
        "Runs $VISUAL, $EDITOR or vi. The key keeps its lease. If it has changed meanwhile, the "
        "exit\n"
        "code is 3. Text that was not stored stays in a file, which the error names. A value\n"
        "without any line end does not get the one that editors add.");
  }

  base::Status prepare(const Global& global) override { return prepare_key(global, item_.key); }

  int run(const Global& global) override {
    if (const Outcome found = read(global); !found.status.is_ok())
      return fail("edit", found, global.format);
    const auto path = write_draft(item_);
    if (!path.is_ok()) return fail("edit", path.status(), global.format);
    path_ = path.value();
    Outcome outcome;
    outcome.status = run_editor(path_);
    const auto text = lab::read_file(path_);
    if (!text.is_ok()) return fail_with(kExitFailure, "edit", text.status(), global.format, "no");
    const std::string value = without_added_line_end(text.value(), item_);
    if (value == item_.value) {
      ::unlink(path_.c_str());
      if (!outcome.status.is_ok()) return fail("edit", outcome, global.format);
      hint(
          "edit: the file was not changed. An editor with a window must wait, as `code --wait` "
          "does",
          global.format);
      return print(stdout, global.format == Format::kJson ? "{\"changed\":false}\n" : "unchanged\n",
                   kExitOk);
    }
    if (value.empty()) {
      ::unlink(path_.c_str());
      return fail("edit",
                  bad("the file is empty, so nothing was stored; `holdfast put KEY ''` stores an "
                      "empty value"),
                  global.format);
    }
    if (outcome.status.is_ok()) outcome = write(value, global);
    if (!outcome.status.is_ok() || !outcome.result.succeeded) {
      std::error_code ignored;
      std::filesystem::resize_file(path_, value.size(), ignored);  // as it would have been stored
      return keep_draft(outcome, global);
    }
    ::unlink(path_.c_str());
    const std::string json =
        json_line({{"changed", true}, {"revision", outcome.result.revision.value}});
    return print(stdout, global.format == Format::kJson ? json : "OK\n", kExitOk);
  }

 private:
  /// The editor may stay open for hours, so this and write() each have a client of their own.
  Outcome read(const Global& global) {
    const auto client = BlockingClient::open(global);
    Outcome outcome;
    outcome.status = client.status();
    if (client.is_ok())
      outcome = read_range(client.value()->reader(Consistency::kLinearizable), {{item_.key, ""}});
    const auto* range = only<kv::RangeResult>(outcome);
    if (range != nullptr && !range->items.empty()) item_ = range->items.front();
    return outcome;
  }

  Outcome write(const std::string& value, const Global& global) const {
    const auto client = BlockingClient::open(global);
    Outcome outcome;
    outcome.status = client.status();
    if (!client.is_ok()) return outcome;
    const Signals signals(client.value()->loop());  // the user must learn where the text is
    kv::Transaction transaction;
    require_revision(transaction, item_.key, item_.modify_revision.value);
    transaction.then.emplace_back(kv::PutOperation{item_.key, value, false, item_.lease});
    outcome = client.value()->write(std::move(transaction));
    if (signals.caught() != 0 && !outcome.status.is_ok())
      outcome.status = {base::Code::kIo, "the write was interrupted"};
    return outcome;
  }

  int keep_draft(const Outcome& outcome, const Global& global) const {
    const bool is_conflict = outcome.status.is_ok();
    const int exit_code =
        is_conflict ? kExitNotFound : base::traits(outcome.status.code()).exit_code;
    if (global.format == Format::kJson) {
      if (!is_conflict) fail("edit", outcome, global.format);
      return print(stdout, json_line({{"conflict", is_conflict}, {"file", path_}}), exit_code);
    }
    if (is_conflict) {
      note("edit: the key was written or deleted meanwhile, so nothing was stored");
    } else {
      fail("edit", outcome, global.format);
    }
    const bool plain = base::printable(item_.key) == item_.key;
    const std::string lease = item_.lease ? " --lease " + base::to_hex(item_.lease.value) : "";
    return print(stderr,
                 "Your text is in " + path_ +
                     "\nTo store it in place of the present value: holdfast" + global.words +
                     (plain ? "" : " --hex") + " put" + lease +
                     (item_.key.starts_with('-') ? " -- " : " ") +
                     base::shell_word(plain ? item_.key : escape(item_.key)) + " < " +
                     base::shell_word(path_) + "\n",
                 exit_code);
  }

  kv::KeyValue item_;  // as it was read; its revision is 0 if the key was missing
  std::string path_;
};

}  // namespace

void add_edit(Verbs& to) {
  to.add<EditVerb>("edit", "change a value in your editor, unless somebody else writes it first");
}

}  // namespace client::ctl
