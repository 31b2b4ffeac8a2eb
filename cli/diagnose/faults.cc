#include "cli/diagnose/faults.h"

namespace client::ctl {

nlohmann::ordered_json json_of(const std::vector<Fault>& faults) {
  nlohmann::ordered_json json = nlohmann::ordered_json::array();
  for (const Fault& fault : faults) {
    json.push_back({{"name", fault.name},
                    {"on", fault.on},
                    {"hits", fault.hits},
                    {"parameter", fault.parameter},
                    {"left_ms", fault.left_ms},
                    {"what", fault.what}});
  }
  return json;
}

}  // namespace client::ctl
