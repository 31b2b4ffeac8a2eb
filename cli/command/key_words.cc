#include "cli/command/key_words.h"

#include "base/text.h"
#include "cli/command/bad_argument.h"

namespace client::ctl {

std::string prefix_end(std::string_view prefix) {
  std::string end(prefix);
  while (!end.empty() && static_cast<unsigned char>(end.back()) == 0xff) end.pop_back();
  if (end.empty()) return std::string(1, '\0');
  end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  return end;
}

kv::KeyRange range_of_prefix(const std::string& prefix) {
  // An empty key is not a key, so the range of all keys begins with the smallest one.
  return {prefix.empty() ? std::string(1, '\0') : prefix, prefix_end(prefix)};
}

kv::KeyRange KeyWords::range() const {
  if (prefix) return range_of_prefix(key);
  if (!is_range()) return {key, ""};
  return {range_of_prefix(key).begin, from_key ? std::string(kv::kToTheEnd) : end};
}

base::Result<kv::KeyRange> range_to_delete(const KeyWords& words, bool means_range,
                                           bool means_all) {
  const kv::KeyRange all = range_of_prefix("");
  if (means_all) {
    if ((words.key.empty() && words.end.empty()) || words.range() == all) return all;
    return bad("--all deletes every key, and takes no KEY; for those that begin with it, write " +
               ("del --prefix " + base::shell_word(words.key)));
  }
  if (words.key.empty()) {
    std::string advice = words.is_range() ? " To delete every key, write del --all" : "";
    if (!words.end.empty()) advice = " The lowest key is \"\\x00\", on the command line with --hex";
    return bad("the key is empty; is a variable not set?" + advice);
  }
  if (words.range() == all) return bad("that range has every key; to delete it, write del --all");
  if (!words.end.empty() && !means_range) {
    return bad(
        "two words would delete all keys from the first up to the second. For that range, " +
        ("add --range; for one key, write del " + base::shell_word(words.key + " " + words.end)));
  }
  if (means_range && !words.is_range())
    return bad("--range needs KEY and END; to delete one key, leave it out");
  return words.range();
}

}  // namespace client::ctl
