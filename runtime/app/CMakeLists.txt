# SPDX-License-Identifier: Apache-2.0
# All commands as a library, so that tests can link them; main.cpp alone makes the program.
sluice_library(runtime_app
  DEPS sluice::core_base sluice::core_client sluice::core_node sluice::core_log sluice::core_storage sluice::runtime_base sluice::runtime_config
       sluice::runtime_plugin sluice::runtime_pipeline sluice::runtime_http sluice::runtime_cluster
  PRIVATE_DEPS sluice::sdk_http sluice::core_backup CLI11::CLI11 Boost::json)
get_target_property(app_sources sluice_runtime_app SOURCES)
list(FILTER app_sources EXCLUDE REGEX "/main\\.cpp$")
set_property(TARGET sluice_runtime_app PROPERTY SOURCES ${app_sources})
target_compile_definitions(sluice_runtime_app PRIVATE SLUICE_VERSION="${SLUICE_VERSION}" SLUICE_SANITIZERS="${SLUICE_SANITIZE}")
