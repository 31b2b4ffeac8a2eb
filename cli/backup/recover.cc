// `holdfast recover`: goes on with one survivor's data directory.
#include "cli/backup/server_program.h"

namespace client::ctl {

void add_recover(Verbs& to) {
  to.add<ServerProgramVerb>("recover",
                            "go on with one survivor's data directory after a quorum was lost for "
                            "good",
                            std::vector<std::string>{"recover"});
}

}  // namespace client::ctl
