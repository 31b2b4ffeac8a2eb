// A store that the user has started, and that only the user's commands can reach.
#include <random>

#include "jepsen/nodes/cuts.h"
#include "jepsen/system.h"
#include "jepsen/systems/user_faults.h"
#include "jepsen/systems/victims.h"

namespace jepsen {
namespace {

class UnseenSystem final : public System {
 public:
  explicit UnseenSystem(Harness& harness)
      : harness_(harness), victims_(harness.how.nodes, harness.how.seed) {}

  base::Status start() override { return {}; }
  std::vector<std::string> variables() const override { return {"JEPSEN_PREFIX=" + prefix_}; }
  std::vector<std::string> variables_of(std::size_t node) const override {
    return {"JEPSEN_MEMBER=" + std::to_string(node + 1)};
  }
  bool await_members() override { return harness_.goes_on(); }
  void strike(const Strike& strike, std::uint64_t number, std::optional<std::size_t> spared,
              const Meanwhile& meanwhile) override {
    const std::size_t victim = victims_.draw(spared);
    carry_out_user_fault(harness_, strike, number, {victim, name_of_node(victim)}, meanwhile);
  }
  void recover() override {}
  void close() override {}

 private:
  Harness& harness_;
  Victims victims_;
  const std::string prefix_ = "holdfast-jepsen/" + std::to_string(std::random_device()()) + "/";
};

}  // namespace

std::unique_ptr<System> make_unseen_system(Harness& harness) {
  return std::make_unique<UnseenSystem>(harness);
}

}  // namespace jepsen
