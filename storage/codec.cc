#include "storage/codec.h"

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <kj/exception.h>
#include <kj/io.h>

#include <cstdint>
#include <cstring>
#include <vector>

#include "schema/codec.h"
#include "schema/stored.capnp.h"

namespace storage {
namespace {

using base::Code;
using base::Result;
using base::Status;

constexpr std::uint16_t kVersion = 1;

struct WriteCommand {
  schema::Command::Builder to;

  void operator()(const kv::OpenSession& from) {
    to.setOpenSession(from.session.value);
    write_author(from.by);
  }
  void operator()(const kv::CloseSession& from) {
    to.setCloseSession(from.session.value);
    write_author(from.by);
  }
  void operator()(const kv::Tick&) { to.setTick(); }
  void operator()(const kv::Scrub&) { to.setScrub(); }
  void operator()(const kv::Expire& from) {
    auto expire = to.initExpire();
    expire.setTerm(from.term.value);
    auto leases = expire.initLeases(static_cast<unsigned>(from.leases.size()));
    for (unsigned i = 0; i < leases.size(); ++i) {
      leases[i].setLease(from.leases[i].lease.value);
      leases[i].setGranted(from.leases[i].granted.value);
    }
  }
  void operator()(const kv::Write& from) {
    schema::write(from, to.initWrite());
    write_author(from.transaction.by);
  }
  void operator()(const kv::LogIn& from) {
    auto login = to.initLogIn();
    login.setUser(from.user);
    login.setPasswordSet(from.password_set.value);
    login.setTokenHash(from.token_hash);
  }
  void operator()(const kv::Upgrade& from) { to.setUpgrade(from.version); }
  void operator()(const kv::Distrust& from) {
    auto distrust = to.initDistrust();
    distrust.setKind(static_cast<std::uint8_t>(from.kind));
    distrust.setAfter(from.span.after.value);
    distrust.setThrough(from.span.through.value);
  }
  void operator()(const kv::Checkpoint& from) {
    auto checkpoint = to.initCheckpoint();
    checkpoint.setTerm(from.term.value);
    auto leases = checkpoint.initLeases(static_cast<unsigned>(from.leases.size()));
    for (unsigned i = 0; i < leases.size(); ++i) {
      leases[i].setLease(from.leases[i].grant.lease.value);
      leases[i].setGranted(from.leases[i].grant.granted.value);
      leases[i].setLeftMs(from.leases[i].left_ms);
    }
  }

 private:
  void write_author(const kv::Author& by) {
    if (!by.user.empty()) to.setUser(by.user);
    to.setPasswordSet(by.password_set.value);
    to.setOwn(by.own);
  }
};

std::string string_of(capnp::Text::Reader text) {
  return {text.begin(), text.size()};
}

kv::Author read_author(schema::Command::Reader from) {
  return {string_of(from.getUser()), kv::Index(from.getPasswordSet()), from.getOwn()};
}

Status corrupt(const std::string& detail) {
  return Status(Code::kCorrupt, "a log entry's command: " + detail);
}

Status newer(const std::string& detail) {
  return Status(Code::kNewerFormat, "a log entry's command: " + detail);
}

Result<kv::Command> read_write(schema::Command::Reader from) {
  Result<kv::Write> write = schema::read(from.getWrite());
  if (write.status().code() == Code::kUnsupported) return newer(write.status().detail());
  if (!write.is_ok()) return corrupt(write.status().detail());
  write->transaction.by = read_author(from);
  return kv::Command(std::move(write).value());
}

Result<kv::Command> read_command(schema::Command::Reader from) {
  if (from.getVersion() > kVersion)
    return newer("it has version " + std::to_string(from.getVersion()) + ", this one knows " +
                 std::to_string(kVersion));
  if (from.getVersion() == 0) return corrupt("version 0");
  switch (from.which()) {
    case schema::Command::OPEN_SESSION:
      return kv::Command(kv::OpenSession{kv::SessionId(from.getOpenSession()), read_author(from)});
    case schema::Command::CLOSE_SESSION:
      return kv::Command(
          kv::CloseSession{kv::SessionId(from.getCloseSession()), read_author(from)});
    case schema::Command::WRITE:
      return read_write(from);
    case schema::Command::TICK:
      return kv::Command(kv::Tick{});
    case schema::Command::SCRUB:
      return kv::Command(kv::Scrub{});
    case schema::Command::LOG_IN: {
      const auto login = from.getLogIn();
      return kv::Command(kv::LogIn{string_of(login.getUser()), kv::Index(login.getPasswordSet()),
                                   string_of(login.getTokenHash())});
    }
    case schema::Command::EXPIRE: {
      kv::Expire expire{kv::Term(from.getExpire().getTerm()), {}};
      for (auto ended : from.getExpire().getLeases()) {
        expire.leases.push_back({kv::LeaseId(ended.getLease()), kv::Index(ended.getGranted())});
      }
      return kv::Command(std::move(expire));
    }
    case schema::Command::UPGRADE:
      if (from.getUpgrade() <= kv::kMaxClusterVersion)
        return kv::Command(kv::Upgrade{from.getUpgrade()});
      return newer("it begins cluster version " + std::to_string(from.getUpgrade()));
    case schema::Command::DISTRUST: {
      const auto told = from.getDistrust();
      const kv::Distrust::Kind kind{told.getKind()};
      if (kind > kv::Distrust::Kind::kGuess) break;
      return kv::Command(
          kv::Distrust{kind, {kv::HybridTime(told.getAfter()), kv::HybridTime(told.getThrough())}});
    }
    case schema::Command::CHECKPOINT: {
      kv::Checkpoint checkpoint{kv::Term(from.getCheckpoint().getTerm()), {}};
      for (auto each : from.getCheckpoint().getLeases()) {
        checkpoint.leases.push_back(
            {{kv::LeaseId(each.getLease()), kv::Index(each.getGranted())}, each.getLeftMs()});
      }
      return kv::Command(std::move(checkpoint));
    }
  }
  return newer("it is of kind " + std::to_string(from.which()) +
               ", which this version does not know");
}

Result<kv::Command> read_words(kj::ArrayPtr<const capnp::word> words) {
  capnp::ReaderOptions options;
  // A sound message makes the reader visit each word once, or a few of them twice. Pointers to the
  // same target, or long lists of empty elements, could make a few bytes look like gigabytes; this
  // limit stops them. It must never refuse a valid command: nobody could apply the entry then.
  options.traversalLimitInWords = 2 * words.size() + 1024;
  // Each transaction within another one takes some steps more: its list, the operation, and itself.
  options.nestingLimit = static_cast<int>(16 + 4 * kv::Limits().depth);
  capnp::FlatArrayMessageReader reader(words, options);
  if (reader.getEnd() != words.end()) return corrupt("bytes after its end");
  return read_command(reader.getRoot<schema::Command>());
}

std::string encode_with(auto write) {
  // A builder needs zeros, and leaves zeros. To get new ones would take longer than a small write.
  static thread_local std::vector<capnp::word> scratch(capnp::SUGGESTED_FIRST_SEGMENT_WORDS);
  capnp::MallocMessageBuilder message(kj::arrayPtr(scratch.data(), scratch.size()));
  write(WriteCommand{message.initRoot<schema::Command>()});
  std::string bytes(capnp::computeSerializedSizeInWords(message) * sizeof(capnp::word), '\0');
  kj::ArrayOutputStream to(kj::arrayPtr(bytes.data(), bytes.size()).asBytes());
  capnp::writeMessage(to, message);
  return bytes;
}

}  // namespace

std::string encode(const kv::Command& command) {
  return encode_with([&](WriteCommand to) { std::visit(to, command); });
}

std::string encode(const kv::Write& write) {
  return encode_with([&](WriteCommand to) { to(write); });
}

Result<kv::Command> decode_command(std::string_view bytes) {
  if (bytes.empty() || bytes.size() % sizeof(capnp::word) != 0)
    return corrupt("a size of " + std::to_string(bytes.size()) + " bytes");
  const std::size_t size_words = bytes.size() / sizeof(capnp::word);
  try {
    if (reinterpret_cast<std::uintptr_t>(bytes.data()) % alignof(capnp::word) == 0) {
      const auto* words = reinterpret_cast<const capnp::word*>(bytes.data());
      return read_words(kj::arrayPtr(words, size_words));
    }
    kj::Array<capnp::word> aligned = kj::heapArray<capnp::word>(size_words);
    std::memcpy(aligned.begin(), bytes.data(), bytes.size());
    return read_words(aligned);
  } catch (const kj::Exception& exception) {
    return corrupt(exception.getDescription().cStr());
  }
}

bool is_scrub(std::string_view bytes) {
  // A scrub is a bare Command, so most writes are not decoded twice. This leaves Command room to
  // double.
  constexpr std::size_t kMaxScrubBytes = 112;
  if (bytes.size() > kMaxScrubBytes) return false;
  const Result<kv::Command> command = decode_command(bytes);
  return command.is_ok() && std::holds_alternative<kv::Scrub>(command.value());
}

}  // namespace storage
