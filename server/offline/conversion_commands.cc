// The flags and the words of `snapshot from-etcd`, `to-etcd` and `rewind`.
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "base/clock.h"
#include "base/duration.h"
#include "base/natural_order.h"
#include "base/size.h"
#include "server/offline/command.h"
#include "server/offline/conversions.h"

namespace server {
namespace {

/// On a terminal it is drawn in one place, and elsewhere as a line a second. A short run shows
/// none.
class ProgressBar {
 public:
  explicit ProgressBar(bool is_shown) : is_shown_(is_shown) {}
  void operator()(const char* step, std::uint64_t done, std::uint64_t all) {
    constexpr std::uint64_t kWidth = 30;
    if (!is_shown_ || base::boot_ms() < next_ms_) return;
    next_ms_ = base::boot_ms() + (is_terminal_ ? 200 : 1000);
    const std::uint64_t percent =
        std::min<std::uint64_t>(100, 100 * done / std::max<std::uint64_t>(all, 1));
    std::string bar(percent * kWidth / 100, '#');
    bar.resize(kWidth, ' ');
    std::fprintf(stderr, "%-8s [%s] %3d%%%c", step, bar.c_str(), static_cast<int>(percent),
                 is_terminal_ ? '\r' : '\n');
  }
  void clear() const {
    if (is_shown_ && is_terminal_) std::fputs("\033[K", stderr);
  }

 private:
  bool is_shown_;
  bool is_terminal_ = ::isatty(STDERR_FILENO) != 0;
  std::uint64_t next_ms_ = base::boot_ms() + 1000;
};

class ConversionLine : public OfflineCommandLine {
 public:
  ConversionLine(const char* name, const char* text, const char* input)
      : OfflineCommandLine(name, text) {
    app().add_option("FILE", in, input)->required();
    app()
        .add_option("OUT", out, "the new file; as much space again is needed beside it")
        ->required();
  }
  template <class Convert>
  auto run(Convert convert) const -> decltype(convert("", "", Progress())) {
    if (std::error_code unknown; std::filesystem::equivalent(in, out + ".partial", unknown))
      return base::Status(base::Code::kInvalidArgument,
                          "the output would be written to " + in + " first: name another one");
    const ProgressBar bar(!json());
    auto result = convert(in, out, bar);
    bar.clear();
    return result;
  }

  std::string in, out;
};

/// The names of the codes speak of members, and here there are only files.
int fail_to_convert(bool json, const char* what, const base::Status& status) {
  return fail(json, what,
              status.code() == base::Code::kDiskFull
                  ? status
                  : base::Status(base::Code::kIo, status.detail()));
}

std::string counted(std::uint64_t count, const std::string& thing) {
  return std::to_string(count) + " " + thing + (count == 1 ? "" : "s");
}

ordered_json json_of_state(const std::string& file, const BuiltState& state) {
  return {{"file", file},
          {"revision", state.position.revision.value},
          {"keys", state.keys},
          {"leases", state.leases},
          {"missing_leases", state.made_up_leases},
          {"digest", base::to_hex(state.position.digest)}};
}

std::string words_of_state(const std::string& file, const BuiltState& state) {
  std::string text = "wrote " + file + ": " + counted(state.keys, "key") + " and " +
                     counted(state.leases, "lease") + ", digest " +
                     base::to_hex(state.position.digest) + "\n";
  if (state.made_up_leases == 0) return text;
  return text + counted(state.made_up_leases, "lease") + " had ended; each gets " +
         base::format_duration(StateBuilder::kMadeUpLeaseMs) + " for its keys\n";
}

constexpr char kThenRestore[] =
    "next, run `holdfast snapshot restore` with this one file for each member\n";

}  // namespace

int snapshot_from_etcd(int argc, const char* const* argv) {
  ConversionLine line(
      "holdfast snapshot from-etcd",
      "Makes a snapshot file from one of etcd 3.4 to 3.7. Keys keep their revisions, versions\n"
      "and leases, and users their roles and passwords. Old values are not kept.",
      "of `etcdctl snapshot save`, or the member/snap/db of a member that has ended");
  if (const auto ended = line.parse(argc, argv)) return *ended;
  const auto made = line.run(from_etcd);
  if (!made) return fail_to_convert(line.json(), "snapshot from-etcd", made.status());
  const kv::Position& position = made->state.position;
  if (line.json()) {
    ordered_json json = json_of_state(line.out, made->state);
    json.update(ordered_json{{"index", position.applied.value},
                             {"users", made->users},
                             {"roles", made->roles},
                             {"auth_enabled", made->checks_rights},
                             {"had_checksum", made->had_digest},
                             {"void_permissions", made->void_permissions}});
    return print(text_of(json));
  }
  return print(
      "read etcd at revision " + std::to_string(position.revision.value) + ", index " +
      std::to_string(position.applied.value) + ", with " + counted(made->users, "user") + " and " +
      counted(made->roles, "role") + "; authentication is " + (made->checks_rights ? "on" : "off") +
      "\n" +
      (made->had_digest
           ? ""
           : line.in + " has no checksum, and may lack writes that are only in etcd's log\n") +
      (made->void_permissions.empty()
           ? ""
           : "a permission with an empty key grants nothing in etcd, and is left out of these "
             "roles: " +
                 base::printable(base::list_of_names(made->void_permissions)) + "\n") +
      words_of_state(line.out, made->state) + kThenRestore);
}

int snapshot_to_etcd(int argc, const char* const* argv) {
  ConversionLine line(
      "holdfast snapshot to-etcd",
      "Makes a snapshot of etcd from one of Holdfast, for `etcdutl snapshot restore`. Keys keep\n"
      "their revisions, versions and leases. Old values are not kept.",
      "of `holdfast snapshot save`");
  if (const auto ended = line.parse(argc, argv)) return *ended;
  const auto made = line.run(to_etcd);
  if (!made) return fail_to_convert(line.json(), "snapshot to-etcd", made.status());
  const std::uint64_t next = made->next_revision.value;
  if (line.json()) {
    return print(text_of({{"file", line.out},
                          {"revision", made->revision.value},
                          {"next_revision", next},
                          {"keys", made->keys},
                          {"leases", made->leases},
                          {"users", made->users},
                          {"roles", made->roles},
                          {"lost_passwords", made->lost_passwords},
                          {"lost_rights", made->lost_rights}}));
  }
  std::string text = "wrote " + line.out + ": " + counted(made->keys, "key") + ", " +
                     counted(made->leases, "lease") + " and " + counted(made->users, "user") +
                     " of revision " + std::to_string(made->revision.value) +
                     "; etcd goes on from " + std::to_string(next) + "\n";
  if (!made->lost_passwords.empty())
    text += "these users need `etcdctl user passwd`, since their passwords were set in Holdfast: " +
            base::list_of_names(made->lost_passwords) + "\n";
  if (!made->lost_rights.empty())
    text += "these roles keep only their permissions for keys: " +
            base::list_of_names(made->lost_rights) + "\n";
  return print(text + "next, run `etcdutl snapshot restore` with this file for each member\n");
}

int snapshot_rewind(int argc, const char* const* argv) {
  ConversionLine line(
      "holdfast snapshot rewind",
      "Makes a snapshot file with the keys as they were at an earlier point of the file's\n"
      "history. Users, roles and revoked certificates stay as they are at its end.",
      "of `holdfast snapshot save`");
  std::string time;
  std::uint64_t revision = 0;
  CLI::Option* by_time =
      line.app().add_option("--to", time, "a time: 2026-11-30T05:00:00Z, or -5m");
  CLI::Option* by_revision = line.app()
                                 .add_option("--to-rev", revision, "a revision")
                                 ->transform(CLI::Validator(base::tidy_unsigned, ""))
                                 ->excludes(by_time);
  if (const auto ended = line.parse(argc, argv)) return *ended;
  RewindPoint point;
  if (by_revision->count() > 0) {
    point.revision = base::Revision(revision);
  } else {
    if (by_time->count() == 0) return line.refuse("--to or --to-rev is required");
    const auto moment = base::parse_moment_ms(time, base::wall_ms());
    if (!moment) return line.refuse("--to: " + moment.status().detail());
    point.time_ms = moment.value();
  }
  const auto made = line.run([&](const auto& in, const auto& out, const Progress& progress) {
    return rewind_snapshot(in, out, point, progress);
  });
  if (!made) return fail_to_convert(line.json(), "snapshot rewind", made.status());
  if (line.json()) {
    ordered_json json = json_of_state(line.out, made->state);
    json.update(ordered_json{{"keys_of_revision", made->to.value}, {"undone", made->undone}});
    return print(text_of(json));
  }
  return print("the keys are those of revision " + std::to_string(made->to.value) + ", without " +
               counted(made->undone, "later change") +
               "; users, roles and revoked certificates are those of revision " +
               std::to_string(made->state.position.revision.value) + "\n" +
               words_of_state(line.out, made->state) + kThenRestore);
}

}  // namespace server
