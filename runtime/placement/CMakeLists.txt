# SPDX-License-Identifier: Apache-2.0
sluice_library(runtime_placement DEPS sluice::runtime_pipeline sluice::runtime_http
  PRIVATE_DEPS sluice::core_storage sluice::runtime_metrics Boost::json prometheus-cpp::core OpenSSL::Crypto)
sluice_add_subdirectories()
