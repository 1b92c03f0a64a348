# SPDX-License-Identifier: Apache-2.0
sluice_library(runtime_definitions DEPS sluice::runtime_config sluice::runtime_store sluice::runtime_pipeline Boost::json
  PRIVATE_DEPS sluice::sdk_http)
