#include "jepsen/report/report.h"

#include <algorithm>
#include <map>

#include "jepsen/report/logs.h"
#include "jepsen/report/page.h"
#include "jepsen/report/plots.h"
#include "jepsen/report/proof.h"
#include "jepsen/report/reigns.h"
#include "jepsen/report/timeline.h"

namespace jepsen {
namespace {

std::string about(const History& history, const std::string& key) {
  const auto found = history.about.find(key);
  return found == history.about.end() ? "" : found->second;
}

std::string title_of(const History& history) {
  const std::string workload = about(history, "workload");
  if (workload.empty()) return "A recorded history";
  return workload + " × " + about(history, "nemesis") + ", " + about(history, "nodes") + " nodes" +
         (about(history, "api") == "etcd" ? ", etcd's API" : "") +
         (history.about.contains("serializable_reads") ? ", serializable reads" : "");
}

std::string rerun(const History& history) {
  if (history.about.empty()) return "";
  std::string command = "holdfast-jepsen run";
  for (const auto& [flag, key] : {std::pair{"workload", "workload"},
                                  {"nemesis", "nemesis"},
                                  {"nodes", "nodes"},
                                  {"seed", "seed"},
                                  {"target", "target"},
                                  {"rate", "rate"},
                                  {"clients", "clients"},
                                  {"keys", "keys"},
                                  {"operations-a-key", "operations_a_key"},
                                  {"time-scale", "time_scale"}})
    command += std::string(" --") + flag + " " + about(history, key);
  if (about(history, "retries") == "0") command += " --no-retries";
  command += " --duration " + about(history, "duration_ms") + "ms";
  if (!about(history, "typed").empty()) command = "holdfast-jepsen" + about(history, "typed");
  return "<h2>Run it again</h2><pre>" + escaped(command) +
         "</pre><p class=faint>The seed gives the same plan of faults and calls; their timing "
         "differs each time.</p>\n";
}

std::string name_of_call(const History& history, const Operation& operation) {
  using Kind = Micro::Kind;
  if (operation.count == 0) return "nothing";
  if (operation.count > 1) return "transaction";
  switch (history.micros_of(operation).front().kind) {
    case Kind::kRead:
    case Kind::kUnread:
      return operation.stale ? "serializable read" : "read";
    case Kind::kWrite:
      return "write";
    case Kind::kCas:
    case Kind::kMiss:
      return "compare-and-swap";
    case Kind::kAppend:
      return "append";
    case Kind::kList:
      return operation.stale ? "serializable read of a list" : "read of a list";
    case Kind::kAdd:
      return "add";
    case Kind::kMembers:
      return operation.stale ? "serializable read of the set" : "read of the set";
    case Kind::kVersions:
      return "read of all versions";
    case Kind::kAcquire:
      return "acquire";
    case Kind::kRelease:
      return "release";
  }
  return "";
}

std::string calls(const History& history, const Judgement& judgement) {
  std::map<std::string, std::vector<double>> took_ms;
  for (const Operation& operation : history.operations) {
    if (operation.end == End::kOk && operation.returned_ns > operation.invoked_ns)
      took_ms[name_of_call(history, operation)].push_back(
          static_cast<double>(operation.returned_ns - operation.invoked_ns) / 1e6);
  }
  TableRows rows = {{"answered call", "median ms", "p99 ms", "max ms"}};
  for (auto& [name, took] : took_ms) {
    std::ranges::sort(took);
    const auto at = [&took = took](double part) {
      return short_number(
          took[static_cast<std::size_t>(static_cast<double>(took.size() - 1) * part)]);
    };
    rows.push_back({name, at(0.5), at(0.99), at(1)});
  }
  std::string html = "<h2>Calls</h2>\n";
  for (const std::string& each : judgement.calls) html += "<p>Calls of " + escaped(each) + "</p>\n";
  const Outcomes& outcomes = judgement.outcomes;
  const bool has_miss = std::ranges::count(history.micros, Micro::Kind::kMiss, &Micro::kind) > 0;
  return html + "<p class=faint>Indeterminate writes (info): " + std::to_string(outcomes.seen) +
         " read later, " + std::to_string(outcomes.resolved) + " resolved by the store, " +
         std::to_string(outcomes.open) + " unresolved." +
         (has_miss ? " A compare-and-swap that found another value counts as failed, and is "
                     "checked as a read."
                   : "") +
         "</p>\n" + (took_ms.empty() ? "" : html_table(rows));
}

/// On a narrow screen, people can scroll this sideways. Otherwise it would be too small to read.
std::string wide(const std::string& html) {
  return "<div class=wide>" + html + "</div>\n";
}

std::string anomalies(const History& history, const Judgement& judgement,
                      const std::vector<LogLine>& logs) {
  std::string html;
  for (const Finding& finding : judgement.findings) {
    if (finding.words.empty()) continue;
    html += std::string(finding.is_allowed ? "<h2>Allowed: " : "<h2>Anomaly: ") +
            escaped(finding.verdict == Verdict::kInvalid ? anomaly_of(finding) : finding.checker) +
            "</h2>\n<p>" + escaped(finding.why) + "</p>\n" + draw_proof(history, finding) + "<pre>";
    for (const std::string& words : finding.words) html += escaped(words) + "\n";
    html += "</pre>\n" + lines_around(logs, history, finding);
  }
  return html;
}

std::string checkers(const Judgement& judgement) {
  TableRows rows = {{"checker", "verdict", "why"}};
  for (const Finding& finding : judgement.findings)
    rows.push_back({finding.checker, Html{badge(verdict_of(finding))}, finding.why});
  std::string html = "<h2>Checkers</h2>\n" + html_table(rows);
  for (const std::string& remark : judgement.remarks)
    html += "<p class=faint>Note: " + escaped(remark) + "</p>\n";
  return html;
}

std::string faults(const Judgement& judgement) {
  if (judgement.episodes.empty()) return "";
  TableRows rows = {{"from s", "to s", "fault", "target", "longest write pause", "limit",
                     "first write after healing", "evidence"}};
  for (const Episode& episode : judgement.episodes) {
    std::string proofs;
    for (const std::string& proof : episode.proofs) proofs += escaped(proof) + "<br>";
    rows.push_back({short_number(static_cast<double>(episode.begin_ns) / 1e9),
                    short_number(static_cast<double>(episode.end_ns) / 1e9), episode.fault,
                    episode.targets, std::to_string(episode.longest_ms) + " ms",
                    episode.bound_ms == 0 ? "–" : std::to_string(episode.bound_ms) + " ms",
                    std::to_string(episode.recovery_ms) + " ms", Html{proofs}});
  }
  return "<h2>Faults</h2>\n" + html_table(rows);
}

/// The operations around the first contradiction, or else the first ones.
std::string timeline(const History& history, const Judgement& judgement) {
  constexpr std::uint32_t kShown = 200, kInView = 6, kBefore = 2;
  if (history.size() == 0) return "";
  std::vector<std::uint32_t> wrong, shown;
  for (const Finding& finding : judgement.findings)
    if (wrong.empty() && !finding.is_allowed) wrong = finding.culprits;
  const std::uint32_t first =
      wrong.empty() || wrong.back() < kInView
          ? 0
          : std::ranges::min(wrong) - std::min(std::ranges::min(wrong), kBefore);
  for (std::uint32_t i = first; i < history.size() && shown.size() < kShown; ++i)
    shown.push_back(i);
  return "<h2>Timeline</h2>\n<p class=faint>Operations " + std::to_string(first + 1) + " to " +
         std::to_string(first + shown.size()) + " of " + std::to_string(history.size()) +
         ", in the order of their events.</p>\n" + wide(draw_timeline(history, shown, wrong));
}

std::string body_of(const std::string& title, const History& history, const Judgement& judgement,
                    const std::vector<LogLine>& logs) {
  const std::uint64_t took_ns = history.end_ns - history.begin_ns();
  std::string body =
      "<h1>" + escaped(title) + ": " + badge(name_of(judgement.verdict)) + "</h1>\n<p>" +
      escaped(headline_of(judgement)) + "</p>\n<p class=faint>" + std::to_string(history.size()) +
      " operations" +
      (took_ns == 0 ? "" : " in " + short_number(static_cast<double>(took_ns) / 1e9) + " s") +
      (history.about.empty() ? "" : ", seed " + escaped(about(history, "seed"))) + ", model " +
      escaped(judgement.model) + "</p>\n";
  body += anomalies(history, judgement, logs) + checkers(judgement);
  const auto episodes =
      judgement.episodes.empty() ? foreign_episodes_of(history) : judgement.episodes;
  if (took_ns > 0) {
    body += "<h2>Throughput</h2>\n" + wide(draw_rate(history, episodes, judgement.findings));
    body += "<h2>Latency</h2>\n" + wide(draw_latency(history, episodes, judgement.findings));
  }
  const auto reigns =
      history.about.contains("own_store") ? std::vector<Reign>() : reigns_of(logs, history);
  if (!reigns.empty()) body += "<h2>Leaders</h2>\n" + wide(draw_leaders(history, episodes, reigns));
  return body + faults(judgement) + timeline(history, judgement) + calls(history, judgement);
}

}  // namespace

std::string page_of(const std::string& title, const History& history, const Judgement& judgement) {
  return page(title, body_of(title, history, judgement, {}));
}

base::Status write_report(const std::string& folder, const History& history,
                          const Judgement& judgement) {
  const std::string title = title_of(history);
  const auto logs = read_logs(folder, history);
  std::string body = body_of(title, history, judgement, logs) + rerun(history);
  body += "<h2>Files</h2>\n<p><a href=\"history.jsonl\">history.jsonl</a>: all that was recorded; ";
  body += history.about.contains("command")
              ? "<a href=\"command.jsonl\">command.jsonl</a> and <a "
                "href=\"command.log\">command.log</a>: what the command wrote.</p>\n"
              : "<a href=\"history.edn\">history.edn</a>: the same as EDN; "
                "<a href=\"calls.jsonl\">calls.jsonl</a>: a line for each call.</p>\n";
  body += links_to_logs(folder) + html_of(logs);
  return write_page(folder + "/index.html", page(title, body));
}

}  // namespace jepsen
