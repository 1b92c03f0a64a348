// SPDX-License-Identifier: Apache-2.0
// The route through which `sluice backup` asks a cluster member where to end each log.
#pragma once

#include "core/backup/cluster_cut.hpp"
#include "runtime/api/http/router.hpp"

namespace boost::json {
class value;
}

namespace sluice::app {

inline constexpr const char* kBackupCutRoute = "/api/v1/cluster/backup-cut";

// `node` may be standalone, and outlives the router.
void add_backup_cut_route(http::Router& router, node::Node& node);
// Decodes the route's response. Errors: http.protocol.
[[nodiscard]] Result<backup::ClusterCut> decode_backup_cut(const boost::json::value& response);

}  // namespace sluice::app
