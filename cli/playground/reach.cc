#include "cli/playground/reach.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>

#include "cli/playground/playground.h"

namespace client::ctl::playground {

namespace {

/// `holdfastd` reads HOLDFAST_TIME_SCALE, too. The second variable says that `env` has set it.
constexpr char kTimeScaleVariable[] = "HOLDFAST_TIME_SCALE", kSlowMark[] = "PLAYGROUND_SLOW_MOTION";

}  // namespace

void forget_slow_motion() {
  if (std::getenv(kSlowMark) == nullptr) return;
  ::unsetenv(kSlowMark);
  ::unsetenv(kTimeScaleVariable);
}

Variables variables_of(const State& state) {
  std::string ours, etcd;
  for (const auto& node : state.nodes) {
    ours += (ours.empty() ? "" : ",") + node.endpoint();
    etcd += (etcd.empty() ? "" : ",") + node.etcd_endpoint();
  }
  const auto in_certs = [&](const char* file) {
    return state.certs.empty() ? "" : lab::certificates_of_user(state.certs) + file;
  };
  Variables all = {{"HOLDFAST_ENDPOINTS", ours},           {"ETCDCTL_ENDPOINTS", etcd},
                   {"HOLDFAST_CERTS", in_certs("")},       {"ETCDCTL_CACERT", in_certs("/ca.crt")},
                   {"ETCDCTL_CERT", in_certs("/tls.crt")}, {"ETCDCTL_KEY", in_certs("/tls.key")}};
  if (const bool is_slow = state.time_scale != 1; is_slow || std::getenv(kSlowMark) != nullptr) {
    all.emplace_back(kTimeScaleVariable, is_slow ? std::to_string(state.time_scale) : "");
    all.emplace_back(kSlowMark, is_slow ? "1" : "");
  }
  if (std::getenv("HOLDFAST_CLUSTER_ID") != nullptr) all.emplace_back("HOLDFAST_CLUSTER_ID", "");
  return all;
}

Options slowed_options(std::uint32_t time_scale) {
  Options options;
  options.timeout_ms *= time_scale;
  options.silence_ms *= time_scale;
  options.leaderless_ms *= time_scale;
  return options;
}

std::string flag_for(const std::string& tag) {
  return tag == "default" ? "--playground" : "--playground-tag " + tag;
}

std::vector<std::string> running_tags() {
  std::vector<std::string> tags;
  const auto any = directory_of("default");
  if (!any.is_ok()) return tags;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(
           std::filesystem::path(any.value()).parent_path(), error)) {
    const auto state = load(entry.path());
    if (state.is_ok() && lab::is_alive(state->supervisor)) tags.push_back(state->tag);
  }
  std::ranges::sort(tags);
  return tags;
}

base::Status reach(Global& global) {
  const auto directory = directory_of(global.playground);
  if (!directory.is_ok()) return directory.status();
  const auto state = load(directory.value());
  // The ports of a dead playground may belong to another cluster by now.
  if (!state.is_ok() || !lab::is_alive(state->supervisor))
    return not_up(global.playground, directory.value());
  global.client.endpoints = state->endpoints();
  const Options slowed = slowed_options(state->time_scale);
  global.client.silence_ms = std::max(global.client.silence_ms, slowed.silence_ms);
  global.client.leaderless_ms = std::max(global.client.leaderless_ms, slowed.leaderless_ms);
  if (global.certs.empty() && !state->certs.empty())
    global.certs = lab::certificates_of_user(state->certs);
  for (const auto& [name, value] : variables_of(state.value())) {
    ::unsetenv(name.c_str());
    if (!value.empty()) ::setenv(name.c_str(), value.c_str(), 1);
  }
  return {};
}

}  // namespace client::ctl::playground
