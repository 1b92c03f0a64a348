# SPDX-License-Identifier: Apache-2.0
sluice_library(runtime_metrics DEPS sluice::core_base sluice::runtime_pipeline PRIVATE_DEPS prometheus-cpp::core)
