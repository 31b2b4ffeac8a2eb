#include "cli/playground/state.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "base/partial_file.h"
#include "client/identity.h"

namespace client::ctl::playground {
namespace {

using nlohmann::ordered_json;

base::Status io_error(const std::string& what) {
  return {base::Code::kIo, what + ": " + std::strerror(errno)};
}

ordered_json process_json(const lab::ProcessId& process) {
  return {{"pid", process.pid}, {"start_time", process.start_time}};
}

lab::ProcessId process_of(const ordered_json& json) {
  return {json.at("pid").get<pid_t>(), json.at("start_time").get<std::uint64_t>()};
}

ordered_json node_json(const lab::Node& node) {
  return {{"name", node.name},
          {"state", node.state},
          {"process", process_json(node.process)},
          {"client_port", node.client_port},
          {"peer_port", node.peer_port},
          {"http_port", node.http_port},
          {"etcd_port", node.etcd_port},
          {"joins", node.joins},
          {"knows", node.knows},
          {"restarts", node.restarts},
          {"last_exit", node.last_exit},
          {"last_error", node.last_error}};
}

lab::Node node_of(const ordered_json& json) {
  lab::Node node;
  json.at("name").get_to(node.name);
  json.at("state").get_to(node.state);
  node.process = process_of(json.at("process"));
  json.at("client_port").get_to(node.client_port);
  json.at("peer_port").get_to(node.peer_port);
  json.at("http_port").get_to(node.http_port);
  json.at("etcd_port").get_to(node.etcd_port);
  node.joins = json.value("joins", node.joins);
  node.knows = json.value("knows", node.knows);
  json.at("restarts").get_to(node.restarts);
  json.at("last_exit").get_to(node.last_exit);
  node.last_error = json.value("last_error", "");
  return node;
}

}  // namespace

std::vector<std::string> State::names() const {
  std::vector<std::string> names;
  for (const auto& node : nodes) names.push_back(node.name);
  return names;
}

std::vector<std::string> State::endpoints() const {
  std::vector<std::string> endpoints;
  for (const auto& node : nodes) endpoints.push_back(node.endpoint());
  return endpoints;
}

base::Result<std::string> directory_of(const std::string& tag) {
  constexpr char kAllowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";
  if (tag.empty() || tag.size() > 64 || tag.front() == '.' ||
      tag.find_first_not_of(kAllowed) != std::string::npos)
    return base::Status(base::Code::kInvalidArgument,
                        "a tag has 1 to 64 letters, digits, '-', '_' and '.', not \"" + tag + "\"");
  std::string root;
  if (const char* state = std::getenv("XDG_STATE_HOME"); state != nullptr && *state == '/')
    root = state;
  else if (const char* home = std::getenv("HOME"); home != nullptr && *home == '/')
    root = std::string(home) + "/.local/state";
  else
    return base::Status(base::Code::kInvalidArgument,
                        "neither XDG_STATE_HOME nor HOME says where to keep a playground");
  return root + "/holdfast/playground/" + tag;
}

std::string command_for(const std::string& verb, const std::string& tag) {
  return "holdfast playground " + verb + (tag == "default" ? "" : " --tag " + tag);
}

base::Status take_control(const State& state) {
  // Only once, since another thread may read the environment by now.
  static std::optional<std::string> controlled;
  if (controlled == state.root_token + state.certs) return base::Status::ok();
  ::setenv(kRootTokenVariable, state.root_token.c_str(), 1);
  ::unsetenv("HOLDFAST_USER");
  ::unsetenv("HOLDFAST_CERTS");  // members would take a client's for their own
  base::Status status =
      state.certs.empty() ? base::Status::ok() : lab::use_certificates(state.certs, state.token);
  if (status.is_ok()) controlled = state.root_token + state.certs;
  return status;
}

std::string to_json(const State& state) {
  ordered_json nodes = ordered_json::array();
  for (const auto& node : state.nodes) nodes.push_back(node_json(node));
  const ordered_json json = {{"tag", state.tag},
                             {"token", state.token},
                             {"directory", state.directory},
                             {"data", state.data},
                             {"keep_data", state.keep_data},
                             {"is_users_folder", state.is_users_folder},
                             {"serves_page", state.serves_page},
                             {"is_shared", state.is_shared},
                             {"certs", state.certs},
                             {"root_token", state.root_token},
                             {"server", state.server},
                             {"server_flags", state.server_flags},
                             {"time_scale", state.time_scale},
                             {"etcd", state.etcd},
                             {"supervisor", process_json(state.supervisor)},
                             {"nodes", nodes},
                             {"faults", state.faults}};
  return json.dump() + "\n";
}

base::Result<State> from_json(const std::string& text) {
  try {
    const auto json = ordered_json::parse(text);
    State state;
    json.at("tag").get_to(state.tag);
    state.faults = json.value("faults", state.faults);
    json.at("token").get_to(state.token);
    json.at("directory").get_to(state.directory);
    json.at("data").get_to(state.data);
    json.at("keep_data").get_to(state.keep_data);
    state.is_users_folder = json.value("is_users_folder", state.data != state.directory + "/data");
    state.serves_page = json.value("serves_page", false);
    state.is_shared = json.value("is_shared", false);
    state.certs = json.value("certs", "");  // older versions did not write these two
    state.root_token = json.value("root_token", "");
    json.at("server").get_to(state.server);
    json.at("server_flags").get_to(state.server_flags);
    state.time_scale = json.value("time_scale", state.time_scale);
    state.etcd = json.value("etcd", "");  // older playgrounds have none
    state.supervisor = process_of(json.at("supervisor"));
    for (const auto& node : json.at("nodes")) state.nodes.push_back(node_of(node));
    return state;
  } catch (const nlohmann::json::exception& error) {
    return base::Status(base::Code::kCorrupt,
                        std::string("the state of the playground: ") + error.what());
  }
}

base::Status write_file(const std::string& path, const std::string& text) {
  return base::write_file(path, text, base::PartialFile::Kind::kUnsynced);
}

base::Result<State> load(const std::string& directory) {
  auto text = lab::read_file(directory + "/state.json");
  if (!text.is_ok()) return text.status();
  return from_json(text.value());
}

std::string data_of(const std::string& directory) {
  const auto named = lab::read_file(directory + "/kept-in");
  const auto has_cluster = [](const std::string& data) {
    return access((data + "/cluster.json").c_str(), F_OK) == 0;
  };
  return named.is_ok() && has_cluster(named.value()) && !has_cluster(directory + "/data")
             ? named.value()
             : directory + "/data";
}

base::Result<std::optional<State>> load_kept(const std::string& data) {
  const std::string path = data + "/cluster.json";
  if (access(path.c_str(), F_OK) != 0) return std::optional<State>();
  const auto text = lab::read_file(path);
  if (!text.is_ok()) return text.status();
  auto state = from_json(text.value());
  if (!state.is_ok())
    return base::Status(base::Code::kCorrupt,
                        path + " is damaged. Restore it, or remove its folder to begin anew");
  state->data = data;  // the folder may have been moved
  return std::optional<State>(std::move(state).value());
}

base::Result<std::optional<Lock>> Lock::take(const std::string& directory) {
  const std::string path = directory + "/lock";
  while (true) {
    std::error_code error;
    std::filesystem::create_directories(directory, error);
    if (!error) std::filesystem::permissions(directory, std::filesystem::perms::owner_all, error);
    if (error) return base::Status(base::Code::kIo, directory + ": " + error.message());
    const int fd = open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0) return io_error(path + " cannot be opened");
    Lock lock(fd);
    if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
      if (errno == EWOULDBLOCK) return std::optional<Lock>();
      return io_error(path + " cannot be locked");
    }
    // Between opening and locking, a `down` may have removed the file. Then others would not see
    // this lock.
    struct stat held {
    }, now{};
    if (fstat(fd, &held) == 0 && stat(path.c_str(), &now) == 0 && held.st_ino == now.st_ino)
      return std::optional<Lock>(std::move(lock));
  }
}

Lock::Lock(Lock&& other) noexcept : fd_(other.fd_) {
  other.fd_ = -1;
}
Lock::~Lock() {
  if (fd_ >= 0) close(fd_);
}
void Lock::inherit() const {
  fcntl(fd_, F_SETFD, 0);
}

bool is_locked(const std::string& directory) {
  const int fd = open((directory + "/lock").c_str(), O_RDWR | O_CLOEXEC);
  if (fd < 0) return false;
  const bool locked = flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;
  close(fd);
  return locked;
}

}  // namespace client::ctl::playground
