// SPDX-License-Identifier: Apache-2.0
// Lists take `offset` and `limit`. S is a subject and V a version in these routes, which are followed by their parameters:
// - GET /subjects: subjectPrefix, deleted, deletedOnly
// - POST and DELETE /subjects/S: normalize, deleted, permanent
// - GET and POST /subjects/S/versions: deleted, deletedOnly, normalize
// - GET and DELETE /subjects/S/versions/V, and GET of its /schema and /referencedby: deleted, format=serialized, permanent
// - GET /schemas: subjectPrefix, deleted, latestOnly
// - GET /schemas/ids/ID, and its /schema, /subjects and /versions: format=serialized, deleted
// - GET /schemas/types and /contexts
// - POST /compatibility/subjects/S/versions, with or without /V: verbose, normalize
// - GET, PUT and DELETE /config and /config/S: defaultToGlobal
// - GET and PUT /mode and /mode/S, and DELETE /mode/S: defaultToGlobal, force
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
