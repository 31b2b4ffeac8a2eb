#include "cli/verbs.h"

// The command NAME is in the file NAME.cc, whose function add_NAME() adds it.
#define HOLDFAST_VERBS(title, add) \
  title("Read and write keys");    \
  add(put);                        \
  add(get);                        \
  add(edit);                       \
  add(del);                        \
  add(ls);                         \
  add(du);                         \
  add(txn);                        \
  add(watch);                      \
  add(resolve);                    \
  title("Work with history");      \
  add(history);                    \
  add(undo);                       \
  add(compact);                    \
  title("Coordinate");             \
  add(lease);                      \
  add(lock);                       \
  add(elect);                      \
  add(guard);                      \
  add(fence);                      \
  title("Diagnose");               \
  add(status);                     \
  add(health);                     \
  add(matrix);                     \
  add(why);                        \
  add(trace);                      \
  title("Manage members");         \
  add(init);                       \
  add(member);                     \
  add(move_leader);                \
  add(upgrade);                    \
  title("Back up and migrate");    \
  add(snapshot);                   \
  add(recover);                    \
  add(export);                     \
  add(import);                     \
  title("Control access");         \
  add(cert);                       \
  add(user);                       \
  add(role);                       \
  add(auth);                       \
  title("Try and test");           \
  add(fault);                      \
  add(bench);                      \
  title("Other");                  \
  add(completion)

namespace client::ctl {

#define HOLDFAST_DECLARE(name) AddVerb add_##name
#define HOLDFAST_SKIP(text) static_assert(true)
HOLDFAST_VERBS(HOLDFAST_SKIP, HOLDFAST_DECLARE);

void add_verbs(Verbs& to) {
#define HOLDFAST_ADD(name) add_##name(to)
  HOLDFAST_VERBS(to.title, HOLDFAST_ADD);
}

}  // namespace client::ctl
