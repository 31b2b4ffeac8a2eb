#include "cli/playground/page_feed.h"

#include <algorithm>

#include "base/clock.h"
#include "cli/command/print.h"
#include "cli/playground/etcd_load.h"
#include "cli/playground/open_loop.h"
#include "cli/playground/page_verdict.h"
#include "cli/playground/reach.h"
#include "client/client.h"
#include "client/identity.h"

namespace client::ctl::playground {
namespace {

using nlohmann::ordered_json;

struct Pace {
  std::uint64_t frame_ms, between_questions_ms;
  /// Everything is shown so much later. By then the journals of all members have been read, and
  /// causes come before their effects.
  std::uint64_t late_ms;
};
constexpr Pace kWatchedPace{50, 100, 250}, kUnwatchedPace{500, 1000, 1500};
/// The first frame waits until all members have answered, but not longer than this.
constexpr std::uint64_t kFirstFrameMs = 700;
/// A page that is loaded anew is away for a moment.
constexpr std::uint64_t kUnwatchedMs = 5000;
constexpr std::size_t kMostLessons = 32;

Options page_client_options(const lab::Cluster& cluster) {
  Options options = slowed_options(cluster.time_scale());
  options.endpoints = cluster.endpoints();
  options.identity = identity_of_environment();
  return options;
}

/// Takes out the writes that are due.
ordered_json writes_json(std::deque<PageLoad::Written>& waiting, std::uint64_t until_ms) {
  ordered_json writes = ordered_json::array();
  for (; !waiting.empty() && waiting.front().at_us <= until_ms * 1000; waiting.pop_front())
    writes.push_back({waiting.front().at_us, waiting.front().took_us});
  return writes;
}

}  // namespace

/// Everything that exists only while somebody watches.
struct PageFeed::Watch {
  Watch(net::Loop& loop, const lab::Cluster& cluster, std::size_t clients)
      : load(loop, page_client_options(cluster), clients, cluster.time_scale()),
        key(loop, page_client_options(cluster)) {}

  PageLoad load;
  PageKey key;
  std::unique_ptr<EtcdLoad> etcd;       // null: there is no etcd cluster
  std::unique_ptr<OpenLoop> open_loop;  // null: no open load is under way
  /// The members and the verdict as they were at these times, from the moment of the newest frame
  /// on.
  std::deque<std::pair<std::uint64_t, ordered_json>> seen;
  std::deque<PageLoad::Written> written, written_beside;  // and not shown yet
};

PageFeed::PageFeed(net::Loop& loop, const lab::Cluster& cluster, const lab::Troubles& troubles)
    : loop_(loop),
      cluster_(cluster),
      troubles_(troubles),
      story_(cluster.names(), cluster.time_scale(), PageLoad::kClients) {}
PageFeed::~PageFeed() = default;

void PageFeed::open() {
  story_.begin(base::wall_ms());
  members_.emplace(loop_, cluster_, story_);
  fresh_ms_ = base::boot_ms();
}

void PageFeed::watched() {
  watched_ms_ = base::boot_ms();
  if (watch_ != nullptr) return;
  watch_ = std::make_unique<Watch>(loop_, cluster_, clients_);
  if (!etcd_ports_.empty()) watch_->etcd = std::make_unique<EtcdLoad>(loop_, etcd_ports_, clients_);
  fresh_ms_ = watched_ms_;
  next_ms_ = watched_ms_ + kWatchedPace.late_ms;
}

void PageFeed::turn() {
  if (!members_) return;
  const std::uint64_t now_ms = base::boot_ms();
  if (watch_ != nullptr && now_ms > watched_ms_ + kUnwatchedMs) {
    stop_load();
    watch_ = nullptr;
    frames_.clear_frames();
  }
  const Pace& pace = watch_ != nullptr ? kWatchedPace : kUnwatchedPace;
  members_->turn(pace.between_questions_ms);
  if (watch_ != nullptr) take_writes();
  const bool has_answers =
      members_->have_answered_since(fresh_ms_) || now_ms >= fresh_ms_ + kFirstFrameMs;
  if (now_ms < next_ms_ || !has_answers) return;
  next_ms_ = now_ms + pace.frame_ms;
  const ClusterStatus verdict = members_->verdict();
  const std::uint64_t at_ms = base::wall_ms() - pace.late_ms;
  tell_story(verdict, at_ms);
  if (watch_ != nullptr) frames_.add(frame(verdict, at_ms));
}

void PageFeed::take_writes() {
  const auto take = [this](const std::vector<PageLoad::Written>& writes, bool is_beside) {
    for (const PageLoad::Written& each : writes) {
      story_.answered(each.at_us / 1000, is_beside);
      (is_beside ? watch_->written_beside : watch_->written).push_back(each);
    }
  };
  take(watch_->load.take(), false);
  if (watch_->etcd != nullptr) take(watch_->etcd->take(), true);
  std::unique_ptr<OpenLoop>& offer = watch_->open_loop;
  const auto second = offer != nullptr ? offer->turn() : std::nullopt;
  if (!second) return;
  story_.offered(base::wall_ms(), *second, offer->has_ended());
  if (offer->has_ended()) offer = nullptr;
}

void PageFeed::tell_story(const ClusterStatus& verdict, std::uint64_t until_ms) {
  if (const auto happenings = members_->read_journals()) frames_.set_last_day(*happenings);
  if (order_ms_ == 0) {
    story_.saw(base::wall_ms(), {troubles_.standing(), watch_ != nullptr && clients_ > 0,
                                 verdict.writes == Writes::kGoOn, verdict.healthy()});
  } else {
    until_ms = std::min(until_ms, order_ms_ - 1);
  }
  for (const Entry& entry : story_.tell_until(until_ms)) frames_.tell(entry);
}

std::string PageFeed::frame(const ClusterStatus& verdict, std::uint64_t at_ms) {
  auto& seen = watch_->seen;
  seen.emplace_back(base::wall_ms(), ordered_json{{"members", members_->json()},
                                                  {"verdict", verdict_json(verdict)}});
  while (seen.size() > 1 && seen[1].first <= at_ms) seen.pop_front();
  ordered_json json = {{"at_ms", at_ms},
                       {"clients", clients_},
                       {"is_busy", player_.plays() || watch_->open_loop != nullptr},
                       {"lessons", lessons_},
                       {"writes", writes_json(watch_->written, at_ms)},
                       {"wrong", watch_->load.wrong()}};
  if (watch_->etcd != nullptr) json["beside"] = writes_json(watch_->written_beside, at_ms);
  json.update(seen.front().second);
  json.update(story_.json());
  // A healing is told as of its beginning, and the process comes a moment later.
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    const auto is_its = [&](const ordered_json& fault) {
      return fault.value("member", "") == cluster_.name(i);
    };
    if (cluster_.node(i).process &&
        std::none_of(json["faults"].begin(), json["faults"].end(), is_its))
      json["members"][i]["runs"] = true;
  }
  return json_line(json);
}

void PageFeed::begin_order() {
  order_ms_ = base::wall_ms();
}

void PageFeed::end_order(std::optional<Wish> wish, std::string wrong) {
  const std::uint64_t began_ms = std::exchange(order_ms_, 0);
  if (wish)
    story_.did(
        {std::move(*wish), began_ms, base::wall_ms(), troubles_.standing(), std::move(wrong)});
  // Orders wait for the journals, which hold one day.
  constexpr std::uint64_t kJournalMs = 24 * 3'600'000;
  for (const Entry& entry : story_.tell_until(began_ms - kJournalMs)) frames_.tell(entry);
}

void PageFeed::set_clients(std::size_t count) {
  clients_ = count;
  if (watch_ == nullptr) return;
  watch_->load.set_clients(count);
  if (watch_->etcd != nullptr) watch_->etcd->set_clients(count);
}

base::Status PageFeed::offer(const lab::Order& order) {
  if (watch_ == nullptr) return {base::Code::kUnavailable, "nobody watches the page"};
  watch_->open_loop =
      std::make_unique<OpenLoop>(loop_, lab::offer_of(order).value(), cluster_.endpoints());
  return {};
}

void PageFeed::play(const std::string& name, bool is_lesson, const std::string& text) {
  auto scenario = lab::parse_scenario(text);
  if (text.size() > kMostScenarioBytes)
    scenario =
        base::Status(base::Code::kTooLarge, "it has over 4 MiB; use `holdfast playground run`");
  if (!scenario.is_ok()) {
    return story_.note({base::wall_ms(), Entry::Kind::kFound, name + " cannot be played",
                        scenario.status().detail()});
  }
  if (is_lesson && lessons_.size() < kMostLessons) lessons_.insert(name);
  player_.play(std::move(scenario).value(), base::boot_ms());
}

void PageFeed::stop() {
  player_.stop();
  if (watch_ != nullptr) stop_load();
}

void PageFeed::stop_load() {
  if (std::exchange(watch_->open_loop, nullptr) != nullptr) story_.stopped_load(base::wall_ms());
}

std::optional<Wish> PageFeed::take_step() {
  return player_.take(base::boot_ms());
}

kj::Promise<std::string> PageFeed::call_key(const KeyCall& call) {
  watched();
  return watch_->key.call(call);
}

}  // namespace client::ctl::playground
