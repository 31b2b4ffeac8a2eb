// Guesses which word somebody meant who has mistyped it. Any thread.
#pragma once

#include <string>
#include <vector>

namespace base {

/// The word that differs from `typed` in the fewest letters. Empty if all words differ in more than
/// two.
std::string closest(const std::string& typed, const std::vector<std::string>& words);

}  // namespace base
