# SPDX-License-Identifier: Apache-2.0
sluice_library(runtime_cluster DEPS sluice::core_node sluice::runtime_placement sluice::runtime_metrics
  PRIVATE_DEPS Boost::json prometheus-cpp::core)
