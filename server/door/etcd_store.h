// Makes managed calls of the pipeline out of those of the etcd port. Door thread.
#pragma once

#include <memory>
#include <string>

#include <kj/timer.h>

#include "etcd/host.h"
#include "server/door/client_door.h"

namespace server {

/// With a `token`, the caller is whoever has logged in with it, or nobody if it is not valid.
std::unique_ptr<etcd::Store> make_etcd_store(kj::Timer& timer, ClientDoor& clients, Caller caller,
                                             std::string token);

}  // namespace server
