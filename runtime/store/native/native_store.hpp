// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "runtime/store/store.hpp"

namespace sluice::client {
class Client;
}

namespace sluice::store {

// Adapts Sluice's own log to the store interfaces. The client must outlive the result.
[[nodiscard]] std::shared_ptr<const Store> make_native_store(client::Client& client);

}  // namespace sluice::store
