// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "runtime/modules/bench/local_cluster.hpp"
#include "runtime/modules/bench/report.hpp"

namespace sluice::bench {

// Measures failover, throughput, read-ahead and idle cost of three daemons on this machine. tests/bench/README.md gives the method.
[[nodiscard]] Result<std::vector<Figure>> run_cluster_bench(const LocalCluster::Options& options);

}  // namespace sluice::bench
