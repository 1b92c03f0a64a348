# SPDX-License-Identifier: Apache-2.0
sluice_library(runtime_registry DEPS sluice::core_client sluice::runtime_http
               PRIVATE_DEPS sluice::registry_schemas sluice::module_formats sluice::runtime_config sluice::sdk_pure Boost::headers Boost::json)
