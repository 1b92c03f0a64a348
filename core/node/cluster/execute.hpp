// SPDX-License-Identifier: Apache-2.0
// Executes a forwarded request on the primary.
#pragma once

#include "core/node/cluster/wire.hpp"
#include "core/node/group/catalog_host.hpp"
#include "core/node/partition/partition_host.hpp"

namespace sluice::node {

// Converts an append to the form in which it can be sent, and sent again.
[[nodiscard]] PrimaryRequest to_request(AppendRequest append);

void execute(PartitionHost& host, const PrimaryRequest& request, Completion<Committed> done);
void execute(CatalogHost& host, const PrimaryRequest& request, Completion<Committed> done);

}  // namespace sluice::node
