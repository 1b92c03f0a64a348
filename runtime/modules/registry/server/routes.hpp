// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "runtime/api/http/router.hpp"
#include "runtime/modules/registry/server/store.hpp"

namespace sluice::registry {

// Confluent's API. The store must outlive the router.
[[nodiscard]] http::Router make_router(Store& store);
// Rewrites a problem document of the HTTP server as an error of that API, and returns other responses unchanged.
[[nodiscard]] http::Response translate_problem(http::Response response);

// The next two extend Sluice's own API. `store` is null if the registry is off.
void add_import_route(http::Router& router, Store* store);
// Adds `decode=true` to the route that reads records. It needs serve_transforms().
void add_record_decoding(http::Router& router, Store* store);

// Answers the formats that have `registry = "builtin"` from this store. Null ends that.
void serve_transforms(std::shared_ptr<Store> store);

}  // namespace sluice::registry
