# SPDX-License-Identifier: Apache-2.0
sluice_module(registry NEEDS formats COMMANDS "import registry"
  UNOPTIMISED module import_registry registry_service
  PRIVATE_DEPS sluice::runtime_registry sluice::sdk_http sluice::runtime_app CLI11::CLI11 Boost::json)
