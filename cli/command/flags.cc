#include "cli/command/flags.h"

#include <CLI/CLI.hpp>
#include <utility>

#include "base/duration.h"
#include "base/size.h"
#include "base/text.h"
#include "cli/command/bad_argument.h"
#include "cli/command/escape.h"

namespace client::ctl {
namespace {

/// Adds an option whose text `convert` turns into the value of `to`.
template <class T, class Convert>
CLI::Option* add_converted(CLI::App& app, const std::string& name, T& to, Convert convert,
                           const std::string& text) {
  return app.add_option_function<std::string>(
      name,
      [&to, name, convert](const std::string& typed) {
        auto value = convert(typed);
        if (!value.is_ok()) throw CLI::ValidationError(name, value.status().detail());
        to = std::move(value).value();
      },
      text);
}

base::Result<base::LeaseId> parse_lease(const std::string& text) {
  std::uint64_t id = 0;
  if (!base::from_hex(std::string(base::trimmed(text)), &id) || id == 0)
    return bad("\"" + text + "\" is not a lease: up to 16 hex digits, as `lease grant` prints it");
  return base::LeaseId(id);
}

base::Result<Consistency> parse_consistency(const std::string& text) {
  if (text == "l") return Consistency::kLinearizable;
  if (text == "s") return Consistency::kSerializable;
  return bad("\"" + text + "\" is not l or s");
}

base::Result<kv::Fence> parse_fence(const std::string& text) {
  const std::size_t at = text.rfind(':');
  kv::Fence fence;
  if (at != std::string::npos && at > 0 && at + 1 < text.size() &&
      text.find_first_not_of("0123456789", at + 1) == std::string::npos && text.size() - at <= 19) {
    fence.name = text.substr(0, at);
    fence.token = kv::Revision(std::stoull(text.substr(at + 1)));
  }
  if (!fence.token) return bad("\"" + text + "\" is not NAME:TOKEN, such as backup:1234");
  return fence;
}

base::Status unescape_if(bool hex, std::string& text) {
  if (!hex) return {};
  auto bytes = unescape(text);
  if (!bytes.is_ok()) return bytes.status();
  text = std::move(bytes).value();
  return {};
}

}  // namespace

CLI::Option* add_duration(CLI::App& app, const std::string& name, std::uint32_t& ms,
                          const std::string& text) {
  return add_converted(app, name, ms, base::parse_duration_ms, text);
}

CLI::Option* add_age(CLI::App& app, const std::string& name, std::uint64_t& ms,
                     const std::string& text) {
  return add_converted(app, name, ms, base::parse_age_ms, text);
}

CLI::Option* add_age_with_unit(CLI::App& app, const std::string& name, std::uint64_t& ms,
                               const std::string& text) {
  const auto convert = [](const std::string& typed) -> base::Result<std::uint64_t> {
    auto age = base::parse_age_ms(typed);
    const std::string plain(base::trimmed(typed));
    if (!age.is_ok() || age.value() == 0 || (plain.back() >= 'a' && plain.back() <= 'z') ||
        (plain.back() >= 'A' && plain.back() <= 'Z'))
      return age;
    return bad(plain + " needs a unit: write " + plain + "h for hours, " + plain +
               "d for days or " + plain + "s for seconds");
  };
  return add_converted(app, name, ms, convert, text);
}

CLI::Option* add_size(CLI::App& app, const std::string& name, std::size_t& bytes, std::size_t most,
                      const std::string& text) {
  const auto convert = [most](const std::string& typed) -> base::Result<std::uint64_t> {
    auto size = base::parse_size(typed);
    if (size.is_ok() && size.value() > most)
      return bad(typed + " is more than " + std::to_string(most) + " bytes");
    return size;
  };
  return add_converted(app, name, bytes, convert, text);
}

CLI::Option* add_lease_id(CLI::App& app, const std::string& name, base::LeaseId& lease,
                          const std::string& text) {
  return add_converted(app, name, lease, parse_lease, text);
}

void add_consistency(CLI::App& app, Consistency& consistency, const std::string& text) {
  add_converted(app, "--consistency", consistency, parse_consistency, text);
}

void add_fences(CLI::App& app, std::vector<kv::Fence>& fences) {
  const std::string name = "--fence";
  app.add_option_function<std::vector<std::string>>(
      name,
      [&fences, name](const std::vector<std::string>& texts) {
        for (const std::string& text : texts) {
          auto fence = parse_fence(text);
          if (!fence.is_ok()) throw CLI::ValidationError(name, fence.status().detail());
          fences.push_back(std::move(fence).value());
        }
      },
      "NAME:TOKEN; write only while that lock is held with that token");
}

KeyFlags::KeyFlags(CLI::App& app, bool required) {
  app.add_option("KEY", words_.key, "the key, or the first key of a range")->required(required);
  app.add_option("END", words_.end, "the range ends before this key");
  app.add_flag("--prefix", words_.prefix, "all keys that begin with KEY");
  app.add_flag("--from-key", words_.from_key, "all keys from KEY on");
}

base::Status KeyFlags::prepare(const Global& global, bool may_be_empty) {
  if (words_.prefix + words_.from_key + !words_.end.empty() > 1)
    return bad("END, --prefix and --from-key exclude each other");
  // Every member would refuse an empty key, too, but could not tell the user which flag helps.
  if (words_.key.empty() && !is_range() && !may_be_empty)
    return bad("the key is empty; for all keys, write --prefix ''");
  const base::Status status = unescape_if(global.hex, words_.key);
  return status.is_ok() ? unescape_if(global.hex, words_.end) : status;
}

base::Status prepare_key(const Global& global, std::string& key) {
  if (key.empty()) return bad("the key is empty");
  return unescape_if(global.hex, key);
}

}  // namespace client::ctl
