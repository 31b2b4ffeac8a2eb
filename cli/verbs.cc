#include "cli/verbs.h"

// The command NAME is in the file NAME.cc, whose function add_NAME() adds it.
#define HOLDFAST_VERBS(add) \
  add(put);                 \
  add(get);                 \
  add(del);                 \
  add(ls);                  \
  add(du);                  \
  add(txn);                 \
  add(history);             \
  add(undo);                \
  add(compact);             \
  add(resolve);             \
  add(watch);               \
  add(lease);               \
  add(lock);                \
  add(elect);               \
  add(guard);               \
  add(fence);               \
  add(status);              \
  add(health);              \
  add(matrix);              \
  add(why);                 \
  add(trace);               \
  add(fault);               \
  add(bench);               \
  add(member);              \
  add(move_leader);         \
  add(upgrade);             \
  add(snapshot);            \
  add(recover);             \
  add(export);              \
  add(import);              \
  add(cert);                \
  add(user);                \
  add(role);                \
  add(auth);                \
  add(completion)

namespace client::ctl {

#define HOLDFAST_DECLARE(name) AddVerb add_##name
HOLDFAST_VERBS(HOLDFAST_DECLARE);

void add_verbs(Verbs& to) {
#define HOLDFAST_ADD(name) add_##name(to)
  HOLDFAST_VERBS(HOLDFAST_ADD);
}

}  // namespace client::ctl
