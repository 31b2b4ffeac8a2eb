#include "lab/scenario.h"

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <sstream>

#include "base/check.h"
#include "base/duration.h"
#include "base/text.h"
#include "base/wire_names.h"
#include "health/condition.h"
#include "lab/offer.h"
#include "lab/process.h"

namespace lab {
namespace {

using Words = std::vector<std::string>;

base::Status wrong(const std::string& why) {
  return {base::Code::kInvalidArgument, why};
}

/// The words of a line, up to a comment.
Words words_before_comment(const std::string& line) {
  std::istringstream stream(line);
  Words words;
  for (std::string word; stream >> word && !word.starts_with('#');) words.push_back(word);
  return words;
}

bool is_unit(const std::string& word) {
  return word == "ms" || word == "s" || word == "m" || word == "h";
}

/// The text as it looks: a no-break space, as in what is copied from a page, is a space.
std::string as_it_looks(std::string text) {
  constexpr std::string_view kNoBreakSpace = "\u00a0";
  for (std::size_t at = 0; (at = text.find(kNoBreakSpace, at)) != std::string::npos;)
    text.replace(at, kNoBreakSpace.size(), " ");
  return text;
}

/// A step may happen at once. Elsewhere a duration of 0 makes no sense, so parse_duration_ms()
/// refuses it.
base::Result<std::uint32_t> time_of(const std::string& word) {
  const std::string unit = word.substr(std::min(word.find_first_not_of("0."), word.size()));
  if (word.starts_with('0') && (unit.empty() || is_unit(unit))) return std::uint32_t{0};
  return base::parse_duration_ms(word);
}

class ScenarioParser {
 public:
  base::Status take(const std::string& line) {
    if (line.find('\0') != std::string::npos)
      return wrong("a zero byte: the file is no text, or UTF-16 without a byte order mark");
    const std::size_t text = line.find_first_not_of(" \t");
    if (text != std::string::npos && line[text] == '#' && scenario_.about.empty()) {
      const std::size_t about = line.find_first_not_of("# \t");
      if (about != std::string::npos)
        scenario_.about = base::printable(base::trimmed(line.substr(about)));
    }
    const Words words = words_before_comment(line);
    if (words.empty()) return base::Status::ok();
    if (words.front() == "nodes") return nodes(words);
    if (words.front() == "expect") return expect(words);
    return at_time(words);
  }

  base::Result<Scenario> end() {
    if (scenario_.steps.empty()) return wrong("nothing is to happen: there is no line TIME ACT …");
    scenario_.end_ms =
        std::max({scenario_.end_ms, scenario_.steps.back().at_ms, offered_until_ms_});
    for (const Goodput& each : scenario_.goodput) {
      if (each.after_ms + 1000 > offered_until_ms_)
        return wrong("expect goodput: no `load` offers puts for a whole second after that time");
    }
    if (scenario_.pause_ms && scenario_.end_ms - scenario_.first_fault_ms() <= *scenario_.pause_ms)
      return wrong("it ends before writes could pause for so long: add a later `end`");
    return std::move(scenario_);
  }

 private:
  base::Status nodes(const Words& words) {
    for (std::size_t i = 1; i < words.size(); ++i) {
      if (words[i] != "3" && words[i] != "5") return wrong("nodes: 3 or 5, not " + words[i]);
      scenario_.nodes.push_back(words[i] == "3" ? 3 : 5);
    }
    return words.size() > 1 ? base::Status::ok() : wrong("nodes: 3 or 5");
  }

  base::Status expect(const Words& words) {
    const Words said(words.begin() + 1, words.end());
    if (said == Words{"leader", "stays"}) return expect(Leadership::kStays, 0);
    if (said == Words{"no", "write", "is", "lost"}) {
      scenario_.loses_nothing = true;
      return base::Status::ok();
    }
    if (!said.empty() && said[0] == "goodput") return expect_goodput(said);
    const bool moves = said == Words{"leader", "moves", "within", words.back()};
    const bool pauses = said == Words{"writes", "pause", "at", "most", words.back()};
    if (!moves && !pauses && (said.size() != 3 || said[1] != "within")) {
      return wrong(
          "expect: write `leader moves within TIME` or `leader stays`, `CONDITION within TIME`, "
          "`healthy within TIME`, `writes pause at most TIME`, `no write is lost`, or `goodput at "
          "least 70% after TIME`");
    }
    const auto ms = base::parse_duration_ms(words.back());
    if (!ms.is_ok()) return ms.status();
    if (moves) return expect(Leadership::kMoves, ms.value());
    if (pauses || said[0] == "healthy") {
      auto& limit_ms = pauses ? scenario_.pause_ms : scenario_.healthy_ms;
      limit_ms = std::min(limit_ms.value_or(ms.value()), ms.value());
      return base::Status::ok();
    }
    if (!health::kind_of(said[0]))
      return wrong("expect: " + said[0] + " is no condition; docs/reference.md lists them");
    std::uint32_t& within_ms = scenario_.conditions_ms.emplace(said[0], ms.value()).first->second;
    within_ms = std::min(within_ms, ms.value());
    return base::Status::ok();
  }

  base::Status expect_goodput(const Words& said) {
    std::uint32_t percent = 0;
    if (said.size() == 6) std::from_chars(said[3].data(), said[3].data() + said[3].size(), percent);
    const Words form{"goodput", "at", "least", std::to_string(percent) + "%", "after", said.back()};
    if (said != form || percent < 1 || percent > 100)
      return wrong("expect: write `goodput at least 70% after TIME`, with 1% to 100%");
    const auto after_ms = time_of(said.back());
    if (after_ms.is_ok()) scenario_.goodput.push_back({percent, after_ms.value()});
    return after_ms.status();
  }

  /// Each expectation must hold, so of two times the shorter one counts.
  base::Status expect(Leadership leadership, std::uint32_t within_ms) {
    const bool first = scenario_.leadership == Leadership::kUnsaid;
    if (!first && scenario_.leadership != leadership)
      return wrong("expect: the leader cannot both move and stay; remove one of the two lines");
    scenario_.leadership = leadership;
    scenario_.within_ms = first ? within_ms : std::min(scenario_.within_ms, within_ms);
    return base::Status::ok();
  }

  base::Status at_time(const Words& words) {
    if (words.size() < 2) return wrong("write TIME ACT …");
    if (ended_) return wrong("nothing happens after `end`");
    if (is_unit(words[1])) return wrong("write " + words[0] + words[1] + ", without a space");
    const auto at = time_of(words.front());
    if (!at.is_ok()) return at.status();
    if (at.value() < last_ms_) return wrong("it is to happen before the line above it");
    last_ms_ = at.value();
    if (words[1] == "end" && words.size() == 2) {
      scenario_.end_ms = last_ms_;
      ended_ = true;
      return base::Status::ok();
    }
    auto order = parse_order(Words(words.begin() + 1, words.end()));
    if (!order.is_ok()) return order.status();
    if (order->act == &offer_act()) {
      const std::uint32_t until_ms = last_ms_ + offer_of(order.value())->seconds() * 1000;
      offered_until_ms_ = std::max(offered_until_ms_, until_ms);
    }
    scenario_.steps.push_back({last_ms_, std::move(order).value()});
    return base::Status::ok();
  }

  Scenario scenario_;
  std::uint32_t last_ms_ = 0, offered_until_ms_ = 0;
  bool ended_ = false;
};

}  // namespace

bool Scenario::fits(std::size_t size) const {
  return nodes.empty() || std::find(nodes.begin(), nodes.end(), size) != nodes.end();
}

std::uint32_t Scenario::first_fault_ms() const {
  const auto fault =
      std::ranges::find_if(steps, [](const Step& step) { return !step.order.is_load(); });
  return (fault == steps.end() ? steps.front() : *fault).at_ms;
}

std::uint64_t Scenario::watched_ms() const {
  std::uint64_t until_ms = std::uint64_t{steps.back().at_ms} + healthy_ms.value_or(0);
  for (const auto& [condition, ms] : conditions_ms)
    until_ms = std::max(until_ms, std::uint64_t{first_fault_ms()} + ms);
  return std::max<std::uint64_t>(until_ms, end_ms);
}

std::uint32_t Scenario::lasts_ms() const {
  CHECK(!steps.empty());
  for (const Step& step : steps) {
    if (step.order.act->is("heal")) return step.at_ms - steps.front().at_ms;
  }
  return end_ms - steps.front().at_ms;
}

bool tells_of_a_fault(std::string_view event) {
  for (const char* each : {base::event::kCondition, base::event::kStalled,
                           base::event::kSteppedDown, base::event::kBecamePreCandidate,
                           base::event::kBecameCandidate, base::event::kSupportWithdrawn}) {
    if (event == each) return true;
  }
  return false;
}

base::Result<Scenario> parse_scenario(const std::string& text) {
  ScenarioParser parser;
  auto plain = base::plain_text(text);
  if (!plain) return plain.status();
  std::istringstream lines(as_it_looks(std::move(plain).value()));
  std::size_t number = 0;
  for (std::string line; std::getline(lines, line);) {
    ++number;
    const base::Status status = parser.take(line);
    if (!status.is_ok())
      return wrong("line " + std::to_string(number) + ": " + base::printable(status.detail()));
  }
  return parser.end();
}

base::Result<Scenario> read_scenario(const std::string& path) {
  if (std::error_code error; std::filesystem::is_directory(path, error))
    return base::Status(base::Code::kIo, path + " is a folder; name a scenario file");
  constexpr std::size_t kMostBytes = 16 << 20;
  auto text = read_file(path, kMostBytes + 1);
  if (!text.is_ok()) return text.status();
  if (text->size() > kMostBytes)
    return wrong(path + " has more than 16 MiB, and so is no scenario; name a scenario file");
  auto scenario = parse_scenario(text.value());
  if (!scenario.is_ok()) return wrong(path + ": " + scenario.status().detail());
  return scenario;
}

}  // namespace lab
