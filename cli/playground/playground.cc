#include "cli/playground/playground.h"

#include <signal.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/clock.h"
#include "base/text.h"
#include "cli/command/ask_members.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/playground/control.h"
#include "cli/playground/reach.h"
#include "client/client.h"
#include "lab/act.h"

namespace client::ctl::playground {
namespace {

/// A command that needs a playground which is up.
class PlaygroundShowVerb : public PlaygroundVerb {
 public:
  using PlaygroundVerb::PlaygroundVerb;

 protected:
  int run_at(const Global& global, const std::string& directory) final {
    const auto state = ask_state(tag(), directory);
    if (state.is_ok()) return show(state.value(), global);
    return fail_with(kExitFailure, "playground", state.status(), global.format);
  }
  virtual int show(const State& state, const Global& global) = 0;
};

class PlaygroundStatusVerb final : public PlaygroundShowVerb {
 public:
  using PlaygroundShowVerb::PlaygroundShowVerb;

 private:
  int show(const State& state, const Global& global) override {
    net::Loop loop;
    const auto cluster = combine(ask_members(loop, state.endpoints(), kMemberMs));
    const bool json = global.format == Format::kJson;
    return print(stdout, json ? json_of(state, cluster) : simple_of(state, cluster), kExitOk);
  }
};

class PlaygroundEnvVerb final : public PlaygroundShowVerb {
 public:
  using PlaygroundShowVerb::PlaygroundShowVerb;

 private:
  int show(const State& state, const Global& global) override {
    nlohmann::ordered_json json;
    std::string text;
    for (const auto& [name, value] : variables_of(state)) {
      if (!value.empty()) {
        json[name] = value;
        text += "export " + name + "=" + base::shell_word(value) + "\n";
      } else if (had_certs_ || !(name.starts_with("ETCDCTL_") || name == "HOLDFAST_CERTS")) {
        text += "unset " + name + "\n";
      }
    }
    return print(stdout, global.json_is_typed ? json_line(json) : text, kExitOk);
  }

  const bool had_certs_ = std::getenv("HOLDFAST_CERTS") != nullptr;  // before take_control()
};

class PlaygroundAddressVerb final : public PlaygroundShowVerb {
 public:
  explicit PlaygroundAddressVerb(CLI::App& app) : PlaygroundShowVerb(app) {
    app.add_option("NODE", node_, "n1, 1, leader or follower")->required();
    app.add_option("--port", port_, "client (default), etcd or http")
        ->check(CLI::IsMember({"client", "etcd", "http"}));
    app.footer("holdfast get KEY --pinned --endpoints $(holdfast playground address follower)");
  }

 private:
  int show(const State& state, const Global& global) override {
    net::Loop loop;
    const auto cluster = combine(ask_members(loop, state.endpoints(), kMemberMs));
    const auto found = lab::resolve_node(node_, state.names(), cluster.leader);
    if (!found.is_ok()) return report("playground address", found.status(), global.format);
    const auto node = nlohmann::json::parse(json_of(state, cluster))["nodes"][found.value()];
    return answer(global, "address", node.value(port_ == "client" ? "endpoint" : port_, ""));
  }

  std::string node_, port_ = "client";
};

class PlaygroundPageVerb final : public PlaygroundShowVerb {
 public:
  explicit PlaygroundPageVerb(CLI::App& app) : PlaygroundShowVerb(app) {
    app.footer(
        "Whoever has the address can break the cluster. No other web page can.\n"
        "While the page is open, 16 clients write to keys below " +
        kOwnPrefix + ".");
  }

 private:
  int show(const State& state, const Global& global) override {
    const auto address = request(state.directory, "page", kOrderSeconds);
    if (!address.is_ok()) return report("playground page", address.status(), global.format);
    return answer(global, "page", address.value());
  }
};

}  // namespace

PlaygroundVerb::PlaygroundVerb(CLI::App& app) {
  app.add_option_function<std::string>(
      "--tag",
      [this](const std::string& tag) {
        tag_ = tag;
        is_tagged_ = true;
      },
      "which playground (default: default)");
}

std::string PlaygroundVerb::doubt_of_tag(const Global& global) const {
  if (is_tagged_ || global.has_default_endpoint) return "";
  for (const std::string& other : running_tags()) {
    const auto directory = directory_of(other);
    const auto state = directory.is_ok() ? load(directory.value()) : directory.status();
    if (other != tag_ && state.is_ok() && state->endpoints() == global.client.endpoints)
      return "this shell's endpoints are those of --tag " + other;
  }
  return "";
}

int PlaygroundVerb::run(const Global& global) {
  if (!global.playground.empty() && std::exchange(tag_, global.playground) != global.playground &&
      is_tagged_)
    return fail_with(kExitUsage, "playground",
                     {base::Code::kInvalidArgument, "two playgrounds are named: give only --tag"},
                     global.format);
  const auto directory = directory_of(tag_);
  if (!directory.is_ok()) return report("playground", directory.status(), global.format);
  if (const std::string doubt = doubt_of_tag(global); !doubt.empty())
    hint("playground: without --tag this means \"default\", but " + doubt, global.format);
  return run_at(global, directory.value());
}

void add_playground(Verbs& to) {
  to.title("Diagnose");
  add_page(to);
  to.title("Try and test");
  Verbs playground =
      to.add_group("playground", "run a cluster on this machine, to try out failures");
  playground.title("Run the cluster");
  add_up(playground);
  playground.add<PlaygroundStatusVerb>("status", "processes, roles and endpoints");
  playground.add<PlaygroundEnvVerb>("env",
                                    "print shell variables that lead holdfast to this cluster");
  playground.add<PlaygroundAddressVerb>("address", "print the address of one member");
  playground.add<PlaygroundPageVerb>(
      "page", "serve a page that shows this cluster, where a click breaks it; print its address");
  add_down(playground);
  add_run(playground);
  add_load(playground);
  add_share(playground);
  add_logs(playground);
  add_acts(playground);
}

bool wait_until(std::uint32_t timeout_ms, const std::function<bool()>& holds) {
  const std::uint64_t end = base::boot_ms() + timeout_ms;
  while (!holds()) {
    if (base::boot_ms() >= end) return false;
    usleep(20'000);
  }
  return true;
}

base::Status not_up(const std::string& tag, const std::string& directory) {
  const auto kept = load_kept(data_of(directory));
  const std::string up = "`" + command_for("up", tag) + "` starts ";
  std::string text = kept.is_ok() && kept->value_or(State()).keep_data
                         ? "the playground \"" + tag + "\" is down; " + up + "it with its kept data"
                         : "there is no playground \"" + tag + "\"; " + up + "one";
  if (const auto others = running_tags(); !others.empty())
    text += ". Tags that are up: " + CLI::detail::join(others, ", ");
  return {base::Code::kUnavailable, text};
}

std::string farewell(const State& state) {
  const std::string text = state.tag + " is down; its data ";
  if (!state.keep_data) return text + "and logs in " + state.data + " were deleted";
  return text + "is kept in " + state.data +
         (state.is_users_folder ? ", for an `up` with that --data; only you can delete it"
                                : ", until `" + command_for("down --delete", state.tag) + "`");
}

base::Result<State> ask_state(const std::string& tag, const std::string& directory) {
  auto answer = request(directory, "list");
  if (answer.is_ok()) {
    auto state = from_json(answer.value());
    if (!state.is_ok()) return state;
    const base::Status controls = take_control(state.value());
    return controls.is_ok() ? state : base::Result<State>(controls);
  }
  if (!std::filesystem::exists(directory + "/state.json")) return not_up(tag, directory);
  return base::Status(base::Code::kUnavailable,
                      answer.status().detail() + "; `" + command_for("down", tag) + "` cleans up");
}

base::Result<std::string> carry_out(const State& at, const std::string& order) {
  constexpr std::uint32_t kUpMs = 20'000;
  const auto before = ask_state(at.tag, at.directory);
  if (!before.is_ok()) return before.status();
  auto done = request(at.directory, order, kOrderSeconds);
  if (!done.is_ok()) return done;
  const auto now = ask_state(at.tag, at.directory);
  if (!now.is_ok()) return now.status();
  // The next command may talk to a member that this one has started, so wait until that member
  // answers.
  for (std::size_t i = 0; i < now.value().nodes.size(); ++i) {
    const lab::Node& node = now.value().nodes[i];
    if (!node.process || node.process == before.value().nodes[i].process) continue;
    const auto answers = [&] {
      net::Loop loop;
      return ask_members(loop, {node.endpoint()}, kMemberMs).at(node.endpoint()).is_ok();
    };
    if (!wait_until(kUpMs, answers))
      return base::Status(base::Code::kTimeout,
                          node.name + " does not answer yet; read " + at.log_path(node.name));
  }
  return done;
}

int report(const std::string& what, const base::Status& status, Format format) {
  return fail_with(base::traits(status.code()).exit_code, what, status, format);
}

int answer(const Global& global, const char* field, const std::string& text) {
  return print(stdout, global.json_is_typed ? json_line({{field, text}}) : text + "\n", kExitOk);
}

void remove_if_empty(const std::string& directory) {
  std::error_code error;
  std::size_t files = 0;
  for (const auto& entry : std::filesystem::directory_iterator(directory, error))
    files += entry.path().filename() == "lock" ? 0 : 1;
  if (error || files > 0) return;
  unlink((directory + "/lock").c_str());
  std::filesystem::remove(directory, error);
}

void clear_stale(const std::string& directory) {
  auto state = load(directory);
  std::error_code error;
  if (state.is_ok()) {
    for (const auto& node : state.value().nodes) lab::send_signal(node.process, SIGKILL);
    const auto& data = state.value().data;
    if (!state.value().keep_data && data.starts_with(directory + "/"))
      std::filesystem::remove_all(data, error);
  }
  unlink((directory + "/state.json").c_str());
  unlink((directory + "/control.sock").c_str());
}

}  // namespace client::ctl::playground
