// Lets only plain HTTP requests through to kj-http. Version 0.9.2 of kj-http lacks the fixes for
// CVE-2026-32239 and CVE-2026-32240: it may read odd or repeated length headers differently from a
// proxy in front of it. So we refuse every request whose length could be read in two ways, and the
// difference cannot arise. Chunks are parsed here, and kj-http gets them in their plainest form.
// Runs on the thread of its net::Loop.
#pragma once

#include <kj/async-io.h>

#include <string>
#include <string_view>

namespace net {

enum class HeadVerdict {
  kRefused,
  kPasses,
  /// It passes, and the connection ends after it. The client asked for that, and kj-http does not
  /// look for it.
  kPassesLast,
};
struct Judged {
  HeadVerdict verdict = HeadVerdict::kRefused;
  std::size_t body_bytes = 0;  // what follows the head
  bool chunked = false;        // then chunks follow instead
  bool expects_continue = false;
  bool is_http10 = false;
};
/// Judges `head`: one request line and its headers, up to and including the empty line. It passes
/// if all lines end in CR LF, no header continues on a second line, and at most one header gives
/// the length: a Content-Length with a plain number up to `body_bytes_max`, or, unless that is 0,
/// `Transfer-Encoding: chunked`.
Judged judge(std::string_view head, std::size_t body_bytes_max = 0);

/// Wraps `inner` in a stream that hands on one checked head with its body at a time. If a head or a
/// chunk is refused, or a head has no end within 16 KiB, the stream answers 400 and then reads as
/// ended. It also answers `Expect: 100-continue`. `is_http10`: if not null, it gets that field of
/// each head, since kj-http does not tell.
kj::Own<kj::AsyncIoStream> guard_http(kj::Own<kj::AsyncIoStream> inner,
                                      std::size_t body_bytes_max = 0, bool* is_http10 = nullptr);

}  // namespace net
