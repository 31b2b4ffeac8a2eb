// For tests that call no store, or bring their own.
#pragma once

#include "etcd/backend/backend.h"

namespace etcd {

class NoMember final : private Host, private kj::TaskSet::ErrorHandler {
 public:
  NoMember(net::Loop& loop, PortState& state) : port_{loop, options_, *this, background_} {
    state.backend_for = [this, &state](Origin& origin, const std::string& sent, const auto&) {
      token = sent;
      return std::make_shared<Backend>(port_, state, origin, Login(), nullptr);
    };
  }
  ~NoMember() noexcept override {}  // NOLINT(modernize-use-equals-default): a TaskSet's may throw

  PortParts& parts() { return port_; }

  std::string token;  // of the last call

 private:
  MemberView view() const override { return {}; }
  client::MemberStatus status() const override { return {}; }
  std::vector<client::Member> members() const override { return {}; }
  bool was_removed(base::MemberId) const override { return false; }
  std::string removed_member_at(const client::Member&) const override { return ""; }
  bool checks_rights() const override { return false; }
  std::string forwarding_error() const override { return ""; }
  void defragment() override {}
  Page page(const std::string&) const override { return {}; }
  std::shared_ptr<void> connect() override { return nullptr; }
  std::unique_ptr<Store> open(const Login&, const std::shared_ptr<void>&) override {
    return nullptr;
  }
  std::uint64_t changes_of(const std::shared_ptr<void>&) const override { return 0; }
  void audit(const std::string&, const std::string&, int) override {}
  void taskFailed(kj::Exception&&) override {}

  const PortOptions options_{};
  kj::TaskSet background_{*this};
  PortParts port_;
};

}  // namespace etcd
