// A status in the fields `code` and `detail`, which many messages have. Any thread.
#pragma once

#include <cstdint>
#include <string>

#include "base/status.h"
#include "base/text.h"

namespace schema {

/// A detail may quote a key, but a text of Cap'n Proto must be UTF-8 without a zero byte.
template <class Builder>
void write_status(const base::Status& from, Builder to) {
  to.setCode(static_cast<std::uint16_t>(from.code()));
  to.setDetail(base::printable(from.detail()));
}

template <class Reader>
base::Status read_status(const Reader& from) {
  const auto code = static_cast<base::Code>(from.getCode());
  const auto detail = from.getDetail();  // throws if it is damaged, also in a success
  if (code == base::Code::kOk) return base::Status::ok();
  return {code, std::string(detail.begin(), detail.end())};
}

}  // namespace schema
