#include "cli/command/global.h"

#include <CLI/CLI.hpp>
#include <algorithm>

#include "base/cluster_pin.h"
#include "base/duration.h"
#include "base/text.h"
#include "cli/command/bad_argument.h"
#include "cli/command/password.h"
#include "net/connection.h"

namespace client::ctl {

GlobalFlags::GlobalFlags(CLI::App& app) : app_(app) {
  app.add_option("--endpoints", endpoints_, "members to ask first, HOST:PORT[,HOST:PORT…]")
      ->envname("HOLDFAST_ENDPOINTS");
  app.add_option("--cluster-id", cluster_id_,
                 "read and write no other cluster than the one with this id")
      ->envname("HOLDFAST_CLUSTER_ID");
  app.add_flag("--pinned", pinned_,
               "send reads and writes only to --endpoints, even if they cannot serve")
      ->disable_flag_override();
  app.add_flag("--playground", playground_, "call the cluster of `holdfast playground up`")
      ->disable_flag_override();
  app.add_option("--playground-tag", tag_, "call the playground that has this --tag");
  app.add_option("--timeout", timeout_,
                 "how long a call may take, with all attempts (default 5s); for a lock, see --wait")
      ->envname("HOLDFAST_TIMEOUT");
  app.add_option("--dial-timeout", dial_timeout_,
                 "how long it may take to connect to a member (default 500ms)")
      ->envname("HOLDFAST_DIAL_TIMEOUT");
  app.add_option("--certs", certs_,
                 "the folder with ca.crt, tls.crt and tls.key, if the members use TLS; with "
                 "--user, ca.crt may be enough")
      ->envname("HOLDFAST_CERTS");
  app.add_option("--user", user_,
                 "who you are; you are asked for the password, unless HOLDFAST_PASSWORD has it")
      ->envname("HOLDFAST_USER");
  app.add_option("--password-file", password_file_, "the file with the password of --user")
      ->envname("HOLDFAST_PASSWORD_FILE");
  app.add_option("-w,--write-out", format_, "simple or json")->envname("HOLDFAST_WRITE_OUT");
  app.add_option("--time-scale", time_scale_, "the members' --time-scale, for slow builds")
      ->envname("HOLDFAST_TIME_SCALE")
      ->check(CLI::Range(1, 100));
  app.add_flag("--hex", hex_, "keys and values are written with \\xNN escapes");
}

bool GlobalFlags::is_typed(const std::string& flag) const {
  return std::ranges::count(app_.parse_order(), app_.get_option(flag)) > 0;
}

bool GlobalFlags::json_is_typed() const {
  return is_typed("-w") && base::lower_case(format_) == "json";
}

base::Result<Global> GlobalFlags::convert() const {
  Global global;
  const auto timeout = base::parse_duration_ms(timeout_);
  if (!timeout.is_ok()) return bad("--timeout: " + timeout.status().detail());
  const auto dial = base::parse_duration_ms(dial_timeout_);
  if (!dial.is_ok()) return bad("--dial-timeout: " + dial.status().detail());
  global.client.timeout_ms = timeout.value();
  global.client.session_extends_timeout = true;
  global.has_timeout = app_.count("--timeout") > 0;
  if (global.has_timeout) global.client.choose_timeout(timeout.value());
  global.client.dial_timeout_ms = dial.value();
  global.client.pinned = global.client.pinned_forwards = pinned_;
  global.client.silence_ms *= time_scale_;
  global.client.leaderless_ms *= time_scale_;
  const std::string format = base::lower_case(base::trimmed(format_));
  if (format != "simple" && format != "json")
    return bad("--write-out: \"" + format_ + "\" is not simple or json");
  global.format = format == "json" ? Format::kJson : Format::kSimple;
  global.json_is_typed = json_is_typed();
  global.hex = hex_;
  if (may_hold_password(user_, password_file_, "HOLDFAST_PASSWORD"))
    return bad(
        "--user: everybody on this machine can read a password that is an argument: give only "
        "the name; you are asked for the password, or set HOLDFAST_PASSWORD or "
        "--password-file. With one of these, the name may have a colon");
  global.user = user_;
  global.password_file = password_file_;
  if (base::Status status = convert_cluster(global); !status.is_ok()) return status;
  if (playground_) global.words = " --playground";
  if (pinned_) global.words += " --pinned";
  for (const CLI::Option* option : app_.get_options()) {
    const std::string name = option->get_name();
    const bool is_replaced =
        !global.playground.empty() &&
        (name == "--endpoints" || name == "--certs" || name == "--cluster-id") && !is_typed(name);
    if (option->get_expected_min() == 0 || is_replaced) continue;
    for (const std::string& value : option->results())
      global.words += " " + name + " " + base::shell_word(value);
  }
  return global;
}

base::Status GlobalFlags::convert_cluster(Global& global) const {
  const bool calls_playground = playground_ || is_typed("--playground-tag");
  // An empty flag is an unset variable of a script, which must not run without its pin.
  if (is_typed("--cluster-id") || (!cluster_id_.empty() && !calls_playground)) {
    const auto id = base::parse_cluster_pin(cluster_id_);
    if (!id.is_ok()) return bad("--cluster-id: " + id.status().detail());
    global.client.cluster = id.value();
  }
  if (calls_playground) {
    if (is_typed("--endpoints")) return bad("--endpoints and --playground exclude each other");
    if (tag_.empty()) return bad("--playground-tag is empty");
    global.playground = tag_;
    if (is_typed("--certs")) global.certs = certs_;
    return {};
  }
  global.certs = certs_;
  for (const std::string& list : endpoints_) {
    for (const std::string& endpoint : base::split_list(list)) {
      const auto address = net::parse_typed_address(endpoint, !certs_.empty());
      if (!address.is_ok()) return bad("--endpoints: " + address.status().detail());
      global.client.endpoints.push_back(address->to_string());
    }
  }
  global.has_default_endpoint = endpoints_.empty();
  if (endpoints_.empty()) global.client.endpoints = {"127.0.0.1:7400"};
  if (global.client.endpoints.empty()) return bad("--endpoints: the list has no HOST:PORT");
  return {};
}

}  // namespace client::ctl
