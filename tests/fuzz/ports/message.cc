#include "tests/fuzz/ports/message.h"

#include <cstring>

namespace fuzz {
namespace {

std::uint32_t number_at(const std::string& bytes, std::size_t at) {
  std::uint32_t number = 0;
  std::memcpy(&number, bytes.data() + at, sizeof number);
  return number;
}

/// The size of the first message; 0 if not all of it has arrived.
std::size_t first_size(const std::string& bytes) {
  if (bytes.size() < 8) return 0;
  const std::size_t segments = std::size_t{number_at(bytes, 0)} + 1;
  std::size_t size = (segments / 2 + 1) * 8;
  if (bytes.size() < size) return 0;
  for (std::size_t i = 0; i < segments; ++i) size += std::size_t{number_at(bytes, 4 + 4 * i)} * 8;
  return bytes.size() < size ? 0 : size;
}

}  // namespace

std::vector<Message> take_messages(std::string& bytes) {
  std::vector<Message> messages;
  while (const std::size_t size = first_size(bytes)) {
    messages.push_back(bytes.substr(0, size));
    // Without the mark of a checksum (net/checked_frame.h), damage gets past the framing.
    if (const std::size_t last = number_at(bytes, 0); last % 2 == 1)
      messages.back().replace(4 * (last + 2), 4, 4, '\0');
    bytes.erase(0, size);
  }
  return messages;
}

Reading::Reading(const Message& message)
    : words_(kj::heapArray<capnp::word>(message.size() / sizeof(capnp::word))) {
  std::memcpy(words_.asBytes().begin(), message.data(), words_.size() * sizeof(capnp::word));
  reader_.emplace(words_);
}

Message to_message(capnp::MessageBuilder& builder) {
  const auto words = capnp::messageToFlatArray(builder);
  const auto bytes = words.asChars();
  return {bytes.begin(), bytes.size()};
}

}  // namespace fuzz
