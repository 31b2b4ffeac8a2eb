// How a command says that it has failed, to people and as JSON.
#pragma once

#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <string_view>

#include "base/cause.h"
#include "base/status.h"
#include "base/text.h"

namespace base {

/// {"error": {…}}, which `-w json` prints to stderr.
inline nlohmann::ordered_json failure_json(const std::string& command, const Status& status,
                                           int exit_code) {
  const CodeTraits& code = traits(status.code());
  return {{"error",
           {{"command", command},
            {"code", code.name},
            {"text", code.text},
            {"detail", status.detail()},
            {"applied", code.applied == Applied::kUnknown ? "unknown" : "no"},
            {"retryable", code.retryable},
            {"exit_code", exit_code}}}};
}

/// Whether a command line that the parser has refused asks for JSON. `format`: without a flag.
inline bool asks_for_json(std::span<const char* const> words, std::string_view format = "") {
  for (std::size_t i = 0; i < words.size() && std::string_view(words[i]) != "--"; ++i) {
    const std::string_view word = words[i];
    for (const std::string_view flag : {"-w", "--write-out"}) {
      if (!word.starts_with(flag)) continue;
      format = word == flag && i + 1 < words.size() ? words[i + 1] : word.substr(flag.size());
      if (format.starts_with('=')) format.remove_prefix(1);
    }
  }
  return lower_case(trimmed(format)) == "json";
}

}  // namespace base
