#include "schema/dump/writer.h"

#include <kj/encoding.h>

#include <cerrno>
#include <cstring>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/text.h"

namespace schema {
namespace {

std::string line_of(const nlohmann::ordered_json& object) {
  return base::printable_json(object.dump()) + "\n";
}

void set_bytes(nlohmann::ordered_json& object, const std::string& name, std::string_view bytes) {
  if (base::is_utf8(bytes)) {
    object[name] = bytes;
  } else {
    object[name + "_base64"] =
        kj::encodeBase64(kj::arrayPtr(bytes.data(), bytes.size()).asBytes()).cStr();
  }
}

}  // namespace

DumpWriter::DumpWriter(std::FILE* to, base::Revision revision, std::FILE* notes)
    : to_(to),
      notes_(notes),
      revision_(revision),
      unwritten_(line_of({{kDumpFormatField, kDumpFormat}, {"revision", revision.value}})) {}

base::Status DumpWriter::add(std::string_view key, std::string_view value, base::LeaseId lease,
                             std::uint64_t ttl_ms) {
  constexpr std::size_t kFlushBytes = 64 << 10;
  nlohmann::ordered_json object;
  set_bytes(object, "key", key);
  set_bytes(object, "value", value);
  if (lease) {
    object["lease"] = base::to_hex(lease.value);
    object["ttl_ms"] = ttl_ms;
  }
  unwritten_ += line_of(object);
  progress_.show("exporting", ++keys_, "keys");
  return unwritten_.size() < kFlushBytes ? base::Status() : flush();
}

base::Status DumpWriter::finish() {
  unwritten_ += line_of({{kDumpCountField, keys_}});
  base::Status status = flush();
  if (status.is_ok() && notes_ != nullptr) {
    std::fprintf(notes_, "exported %" PRIu64 " %s at revision %" PRIu64 "\n", keys_,
                 keys_ == 1 ? "key" : "keys", revision_.value);
  }
  return status;
}

base::Status DumpWriter::flush() {
  const std::string bytes = std::exchange(unwritten_, {});
  if (std::fwrite(bytes.data(), 1, bytes.size(), to_) == bytes.size() && std::fflush(to_) == 0)
    return {};
  return {base::Code::kInvalidArgument,
          std::string("the output cannot be written: ") + std::strerror(errno)};
}

}  // namespace schema
