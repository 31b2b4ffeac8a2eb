// Serves the page of a playground over HTTP on 127.0.0.1: its files, the frames of page_feed.h as
// server-sent events, and a place for orders and scenarios. Loop thread.
//
// Whoever sends orders here can end processes of the user. So no other web page may reach this
// port, although the user's browser could:
// - The address has a random token, which only `holdfast playground` tells.
// - The Host header must name this port of 127.0.0.1, so a foreign name that was bound to 127.0.0.1
//   leads nowhere.
// - The browser must say that a request comes from this page, or from the address bar.
// - An order is a header of its own, and so are a call of the visitor's key and the name of a
//   scenario. A browser asks before it sends one from another page, and is told no.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <kj/async.h>

#include "base/status.h"
#include "cli/playground/page_frames.h"
#include "cli/playground/page_key.h"
#include "net/loop.h"

namespace client::ctl::playground {

/// What the page is connected to.
struct PagePorts {
  std::size_t members = 0;
  std::size_t clients = 0;
  const FrameLog* frames = nullptr;
  /// Called again and again as long as a page is open.
  std::function<void()> watched;
  /// Carries out an order (lab/act.h), and returns what was done, in words. Only lines that are an
  /// order come here. Null: the page is read-only.
  std::function<kj::Promise<base::Result<std::string>>(std::string order)> carry_out;
  /// Of the members of a cluster that is no playground.
  const std::vector<std::string>* names = nullptr;
  /// Puts or gets the visitor's key. Null: the page is read-only.
  std::function<kj::Promise<std::string>(const KeyCall& call)> call_key = nullptr;
  /// These three are as in PageFeed. Null: the page is read-only.
  std::function<void(const std::string& name, bool is_lesson, const std::string& text)> play =
      nullptr;
  std::function<void()> stop = nullptr;
  std::function<std::string()> saved = nullptr;
  std::uint32_t time_scale = 1;
};

class PageDoor {
 public:
  /// Errors: kIo if no port can be opened.
  static base::Result<std::unique_ptr<PageDoor>> open(net::Loop& loop, PagePorts ports);
  ~PageDoor();
  /// Where a browser finds the page, with the token.
  const std::string& address() const;

 private:
  class Impl;
  explicit PageDoor(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace client::ctl::playground
