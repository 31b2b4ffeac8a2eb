// Runs a transaction of etcd's API, and answers with all of its results, however large they are.
// Runs on the thread of the port.
#pragma once

#include <memory>

#include "etcd/backend/backend.h"

namespace etcd {

/// The message of the answer is an rpc::TxnResponse.
kj::Promise<Answer> run_txn(Backend& backend, std::unique_ptr<rpc::TxnRequest> request);
/// The same for a read, without a look at the keys behind a limit. They are missing from the count.
kj::Promise<Answer> run_uncounted(Backend& backend, std::unique_ptr<rpc::TxnRequest> request);

}  // namespace etcd
