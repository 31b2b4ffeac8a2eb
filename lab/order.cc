// Turns words into an order, and an order into faults of certain members (act.h).
#include <algorithm>
#include <array>
#include <charconv>
#include <set>
#include <sstream>

#include "lab/act.h"
#include "lab/offer.h"

namespace lab {
namespace {

using base::Status;

constexpr std::uint32_t kClientsMax = 4096;

Status bad(const std::string& why) {
  return {base::Code::kInvalidArgument, why};
}

std::vector<std::string> split(const std::string& text, char by) {
  std::vector<std::string> parts;
  std::istringstream stream(text);
  for (std::string part; std::getline(stream, part, by);) parts.push_back(part);
  return parts;
}

std::vector<std::string> words_of(const std::string& line) {
  std::istringstream stream(line);
  std::vector<std::string> words;
  for (std::string word; stream >> word;) words.push_back(word);
  return words;
}

std::string join(const std::vector<std::string>& names) {
  std::string text;
  for (const std::string& name : names) text += (text.empty() ? "" : ", ") + name;
  return text;
}

/// Takes the words of an order, one after the other.
class OrderParser {
 public:
  explicit OrderParser(const Act& act) : options_(act.options()) { order_.act = &act; }

  /// `next` is the word after `word`, or null at the end. Returns how many of the two it has taken.
  base::Result<int> take(const std::string& word, const std::string* next) {
    if (!word.starts_with("--")) return take_placed(word);
    const std::size_t equals = word.find('=');
    const Option* option = find(word.substr(0, equals));
    if (option == nullptr) return bad("it has no " + word + "; write " + order_.act->usage());
    // A flag gets its name as its value, since an empty value means that it was not given.
    if (option->kind == Option::Kind::kFlag) return add(*option, option->name, 1);
    if (equals != std::string::npos) return add(*option, word.substr(equals + 1), 1);
    if (next == nullptr) return bad(word + " needs a value");
    return add(*option, *next, 2);
  }

  base::Result<Order> end() {
    for (const Option& option : options_) {
      if (option.is_required() && order_.value(option.name).empty())
        return bad("write " + order_.act->usage());
    }
    const bool is_count =
        order_.clients() == 0 ? order_.value("COUNT") == "0" : order_.clients() <= kClientsMax;
    if (order_.sets_clients() && !is_count)
      return bad("write a number from 0 to " + std::to_string(kClientsMax));
    if (order_.act == &offer_act()) {
      if (const auto offer = offer_of(order_); !offer.is_ok()) return offer.status();
    }
    return std::move(order_);
  }

 private:
  const Option* find(const std::string& name) const {
    for (const Option& option : options_)
      if (name == option.name) return &option;
    return nullptr;
  }
  bool is_said(const Option& option) const {
    return std::any_of(order_.said.begin(), order_.said.end(),
                       [&](const auto& each) { return each.first == option.name; });
  }
  /// In `slow-disk n1 2`, the number may be meant as the delay.
  bool is_further_member(const std::string& word) const {
    if (words_of(word) != std::vector{word}) return false;
    const std::size_t from = word.starts_with('n') ? 1 : 0;
    if (from < word.size() && word[from] >= '0' && word[from] <= '9')
      return from == 1 || order_.act->more.empty();
    return names_by_leader(word) || word.starts_with("broken") || word.starts_with("healthy");
  }
  base::Result<int> take_placed(const std::string& word) {
    for (const Option& option : options_) {
      const bool is_many = option.kind == Option::Kind::kMany;
      if (!option.is_placed() || (!is_many && is_said(option))) continue;
      if (is_many && word.find('=') == std::string::npos)
        return bad("\"" + word + "\" is not KEY=VALUE");
      return add(option, word, 1);
    }
    if (order_.act->takes_several() && is_further_member(word)) {
      std::ranges::find(order_.said, "NODE", [](const auto& each) { return each.first; })->second +=
          "," + word;
      return 1;
    }
    return bad("\"" + word + "\" is one word too many; write " + order_.act->usage());
  }
  base::Result<int> add(const Option& option, const std::string& value, int taken) {
    const auto& drawn = option.drawn;
    if (option.only_drawn && std::find(drawn.begin(), drawn.end(), value) == drawn.end())
      return bad(std::string(option.name) + ": \"" + value +
                 "\" is not understood: " + option.what);
    // An order is sent as one line and split into words again.
    if (words_of(value) != std::vector<std::string>{value})
      return bad("\"" + value + "\" is not one word");
    order_.said.emplace_back(option.name, value);
    return taken;
  }

  const std::vector<Option> options_;
  Order order_;
};

/// Understands "n1,n2/n3". A member that is not named is a group by itself.
base::Result<std::vector<std::size_t>> groups_of(const std::string& groups,
                                                 const std::vector<std::string>& names,
                                                 const std::string& leader) {
  std::vector<std::size_t> group_of(names.size());
  std::size_t count = 0;
  for (const std::string& group : split(groups, '/')) {
    ++count;
    for (const std::string& word : split(group, ',')) {
      const auto member = resolve_node(word, names, leader);
      if (!member.is_ok()) return member.status();
      if (group_of[member.value()] != 0) return bad(names[member.value()] + " is named twice");
      group_of[member.value()] = count;
    }
  }
  for (std::size_t& group : group_of)
    if (group == 0) group = ++count;
  if (std::set<std::size_t>(group_of.begin(), group_of.end()).size() < 2)
    return bad("\"" + groups + "\" parts nobody; write n1,n2/n3");
  return group_of;
}

}  // namespace

std::vector<Option> Act::options() const {
  std::vector<Option> all;
  if (reach == Reach::kGroups)
    all.push_back({"GROUPS", "n1,n2/n3; a member that is not named is alone"});
  else if (reach == Reach::kAnybody)
    all.push_back({"NODE", "n1, 1, leader, follower, or several: n1,n2; none: all", "all"});
  else if (reach != Reach::kCluster)
    all.push_back({"NODE", "n1, 1, leader, follower, follower2, all, or several: n1,n2"});
  all.insert(all.end(), more.begin(), more.end());
  return all;
}

bool Act::suits_runs() const {
  const bool needs_words = std::any_of(more.begin(), more.end(),
                                       [](const Option& option) { return option.is_required(); });
  return !ends_others() && reach != Reach::kGroups && !needs_words;
}

bool Act::takes_several() const {
  return reach != Reach::kCluster && reach != Reach::kGroups &&
         std::ranges::none_of(more, &Option::is_placed);
}

std::string Act::usage() const {
  std::string text = name;
  for (const Option& option : options()) {
    std::string word = option.name;
    if (option.kind == Option::Kind::kMany) word += "...";
    if (!option.is_placed() && option.usual != nullptr) word += " " + std::string(option.usual);
    text += option.is_required() ? " " + word : " [" + word + "]";
  }
  return text;
}

const Act* find_act(const std::string& name) {
  for (const Act& act : acts())
    if (name == act.name) return &act;
  for (const Act* act : {&load_act(), &offer_act()})
    if (name == act->name) return act;
  return nullptr;
}

std::string Order::value(const std::string& option) const {
  for (const auto& [name, value] : said)
    if (name == option) return value;
  for (const Option& each : act->options())
    if (option == each.name && each.usual != nullptr) return each.usual;
  return "";
}

std::string Order::text() const {
  std::string text = act->name;
  for (const auto& [name, value] : said)
    text += name.starts_with("--") && value != name ? " " + name + " " + value : " " + value;
  return text;
}

base::Result<std::uint32_t> Order::cpu_share() const {
  const std::string share = value("--share");
  std::uint32_t percent = 0;
  std::from_chars(share.data(), share.data() + share.size(), percent);
  if (percent < 1 || percent > 99) return bad("--share: \"" + share + "\" is not within 1 and 99");
  return percent;
}

std::uint32_t Order::clients() const {
  const std::string count = act == &load_act() ? value("COUNT") : "";
  std::uint32_t clients = 0;
  const auto read = std::from_chars(count.data(), count.data() + count.size(), clients);
  return read.ptr == count.data() + count.size() && read.ec == std::errc() ? clients : 0;
}

base::Result<Order> parse_order(const std::vector<std::string>& words) {
  const std::string name = words.empty() ? "" : words.front();
  const Act* act = find_act(name);
  if (act == nullptr)
    return bad("\"" + name + "\" is no fault; `holdfast playground --help` lists them");
  OrderParser parser(*act);
  for (std::size_t i = 1; i < words.size();) {
    const auto taken = parser.take(words[i], i + 1 < words.size() ? &words[i + 1] : nullptr);
    if (!taken.is_ok()) return bad(name + ": " + taken.status().detail());
    i += static_cast<std::size_t>(taken.value());
  }
  auto order = parser.end();
  return order.is_ok() ? order : bad(name + ": " + order.status().detail());
}
base::Result<Order> parse_order(const std::string& text) {
  return parse_order(words_of(text));
}

bool names_by_leader(const std::string& word) {
  return word == "leader" || word.starts_with("follower");
}

base::Result<std::size_t> resolve_node(const std::string& word,
                                       const std::vector<std::string>& names,
                                       const std::string& leader) {
  const auto index = [&](const std::string& name) {
    return static_cast<std::size_t>(std::find(names.begin(), names.end(), name) - names.begin());
  };
  if (names_by_leader(word)) {
    if (index(leader) == names.size())
      return Status(base::Code::kNoLeader, "nobody leads now, so `" + word +
                                               "` stands for no node; name one of " + join(names));
    const std::string number = word == "leader" ? "0" : word == "follower" ? "1" : word.substr(8);
    const std::size_t after = static_cast<std::size_t>(number[0] - '0');
    if (number.size() == 1 && after < names.size()) return (index(leader) + after) % names.size();
  }
  for (const std::string& name : {word, "n" + word})
    if (index(name) < names.size()) return index(name);
  if (word.starts_with("broken") || word.starts_with("healthy"))
    return bad("there is no \"" + word + "\" node now");
  return bad("there is no node \"" + word + "\"; there are " + join(names) +
             ", `leader` and `follower`");
}

namespace {

/// Puts `name_of(word)` in the place of each word of the order that means a member.
template <class NameOf>
Order rename(Order order, const NameOf& name_of) {
  for (auto& [option, text] : order.said) {
    if (option != "NODE" && option != "OTHER" && option != "GROUPS") continue;
    std::string named, word;
    for (const char each : text + '/') {
      if (each != ',' && each != '/') {
        word += each;
        continue;
      }
      named += name_of(word) + each;
      word.clear();
    }
    named.pop_back();
    text = named;
  }
  return order;
}

}  // namespace

Order with_names(Order order, const std::vector<std::string>& names, const std::string& leader) {
  return rename(std::move(order), [&](const std::string& word) {
    const auto node = resolve_node(word, names, leader);
    return node.is_ok() ? names[node.value()] : word;  // `all` is no name
  });
}

Order with_broken(Order order, const std::vector<std::string>& names, const std::string& leader,
                  const std::vector<std::string>& broken) {
  const auto has = [](const std::vector<std::string>& all, const std::string& name) {
    return std::find(all.begin(), all.end(), name) != all.end();
  };
  std::vector<std::string> healthy;
  const auto leads = std::find(names.begin(), names.end(), leader) - names.begin();
  for (std::size_t i = 1; i <= names.size(); ++i) {
    const std::string& name = names[(static_cast<std::size_t>(leads) + i) % names.size()];
    if (name != leader && !has(broken, name)) healthy.push_back(name);
  }
  return rename(std::move(order), [&](const std::string& word) {
    for (std::size_t i = 0; i < names.size(); ++i) {
      const std::string number = i == 0 ? "" : std::to_string(i + 1);
      if (i < broken.size() && word == "broken" + number) return broken[i];
      if (i < healthy.size() && word == "healthy" + number) return healthy[i];
    }
    return word;
  });
}

base::Result<Aim> aim(const Order& order, const std::vector<std::string>& names,
                      const std::string& leader) {
  Aim aim;
  aim.names = names;
  for (std::size_t i = 0; i < names.size(); ++i) aim.victims.push_back(i);
  if (order.act->reach == Reach::kGroups) {
    auto groups = groups_of(order.value("GROUPS"), names, leader);
    if (!groups.is_ok()) return groups.status();
    aim.group_of = std::move(groups).value();
  }
  const std::string node = order.value("NODE");
  if (!node.empty() && node != "all") {
    std::set<std::size_t> victims;
    for (const std::string& word : split(node + ",", ',')) {
      const auto member = resolve_node(word, names, leader);
      if (!member.is_ok()) return member.status();
      victims.insert(member.value());
    }
    const bool is_shape =
        std::ranges::any_of(std::array{"halves", "ring", "bridge", "chained"},
                            [&](const char* name) { return order.act->is(name); });
    if (is_shape && victims.size() > 1)
      return bad(std::string(order.act->name) +
                 " is laid out around one member; for other groups use `partition`");
    aim.victims.assign(victims.begin(), victims.end());
  }
  if (order.act->reach != Reach::kLink) return aim;
  aim.other = order.value("OTHER");
  if (aim.other == "all") return aim;
  const auto other = resolve_node(aim.other, names, leader);
  if (!other.is_ok()) return other.status();
  if (std::count(aim.victims.begin(), aim.victims.end(), other.value()) > 0)
    return bad("a link needs two nodes");
  aim.other = names[other.value()];
  return aim;
}

bool ends_partition(const Aim& partition, const std::vector<std::size_t>& healed) {
  std::set<std::size_t> sides;
  for (std::size_t i = 0; i < partition.group_of.size(); ++i)
    if (std::ranges::count(healed, i) == 0) sides.insert(partition.group_of[i]);
  return sides.size() < 2;
}

std::vector<Injection> injections(const Order& order, const Aim& aim) {
  const Deed& deed = order.act->deed;
  if (deed.inject != nullptr) return deed.inject(order, aim);
  if (deed.fault == nullptr) return {};
  client::FaultChange change;
  change.kind = client::FaultChange::Kind::kSet;
  std::vector<std::string> words = words_of(deed.fault);
  change.name = words.front();
  for (std::size_t i = 1; i < words.size(); ++i) {
    const std::size_t at = words[i].find('=');
    change.parameters.emplace_back(words[i].substr(0, at), words[i].substr(at + 1));
  }
  if (order.act->reach == Reach::kLink) change.parameters.emplace_back("peer", aim.other);
  if (!order.value("--one-way").empty()) change.parameters.emplace_back("direction", "out");
  // The fault has its parameters under the names of the options, without the two dashes.
  for (const Option& option : order.act->more) {
    if (option.kind == Option::Kind::kOne && !option.is_placed())
      change.parameters.emplace_back(option.name + 2, order.value(option.name));
  }
  std::vector<Injection> all;
  for (const std::size_t i : aim.victims) all.push_back({i, change});
  return all;
}

}  // namespace lab
