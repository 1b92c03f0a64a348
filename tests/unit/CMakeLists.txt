# SPDX-License-Identifier: Apache-2.0
sluice_unit_tests(core/base sluice::core_base)
sluice_unit_tests(core/entry sluice::core_entry)
sluice_unit_tests(core/storage sluice::core_storage sluice::sim_storage)
target_compile_definitions(unit_core_storage PRIVATE SLUICE_DATA_DIRECTORY_PAGE="${CMAKE_SOURCE_DIR}/docs/internals/data-directory.md")
sluice_unit_tests(core/log sluice::core_log sluice::sim_storage)
set_source_files_properties(${CMAKE_SOURCE_DIR}/tests/unit/core/log/log_format_test.cpp PROPERTIES
  COMPILE_DEFINITIONS "SLUICE_LOG_FORMAT_PAGE=\"${CMAKE_SOURCE_DIR}/docs/internals/log-format.md\"")
sluice_unit_tests(core/metadata sluice::core_metadata)
set_source_files_properties(${CMAKE_SOURCE_DIR}/tests/unit/core/metadata/snapshot_golden_test.cpp PROPERTIES
  COMPILE_DEFINITIONS "SLUICE_GOLDEN_DIR=\"${CMAKE_SOURCE_DIR}/tests/unit/core/metadata/golden\"")
sluice_unit_tests(core/partition sluice::core_partition)
sluice_unit_tests(core/vsr sluice::core_vsr sluice::sim_vsr)
# A million cases in seconds, whatever the preset.
set_source_files_properties(${CMAKE_SOURCE_DIR}/tests/unit/core/vsr/merge_dvc_exhaustive_test.cpp PROPERTIES
  COMPILE_OPTIONS -O2 SKIP_PRECOMPILE_HEADERS ON)
sluice_unit_tests(core/node sluice::core_node)
set_source_files_properties(${CMAKE_SOURCE_DIR}/tests/unit/core/node/state_log_test.cpp PROPERTIES
  COMPILE_DEFINITIONS "SLUICE_DATA_DIRECTORY_PAGE=\"${CMAKE_SOURCE_DIR}/docs/internals/data-directory.md\"")
set_source_files_properties(${CMAKE_SOURCE_DIR}/tests/unit/core/node/transfer_checkpoint_test.cpp PROPERTIES
  COMPILE_DEFINITIONS "SLUICE_LOG_FORMAT_PAGE=\"${CMAKE_SOURCE_DIR}/docs/internals/log-format.md\"")
sluice_unit_tests(core/client sluice::core_client)
sluice_unit_tests(runtime/base sluice::runtime_base)
sluice_unit_tests(runtime/config sluice::runtime_config)
target_compile_definitions(unit_runtime_config PRIVATE SLUICE_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
sluice_unit_tests(runtime/plugin sluice::runtime_isolation sluice::runtime_plugin)
sluice_unit_tests(runtime/pipeline sluice::runtime_pipeline)
sluice_unit_tests(runtime/metrics sluice::runtime_metrics)
sluice_unit_tests(runtime/http sluice::runtime_http)
sluice_unit_tests(runtime/bench sluice::module_bench Boost::json)
sluice_unit_tests(runtime/app sluice::runtime_app sluice::module_kafka_api)
sluice_unit_tests(sdk sluice::sdk_testing)
target_compile_definitions(unit_sdk PRIVATE SLUICE_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
sluice_unit_tests(simulation/storage sluice::sim_storage)

# A folder's own CMakeLists.txt declares a new test binary or extends one of those above.
file(GLOB_RECURSE folder_lists CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CMakeLists.txt)
list(REMOVE_ITEM folder_lists CMakeLists.txt)
foreach(list IN LISTS folder_lists)
  get_filename_component(folder ${list} DIRECTORY)
  add_subdirectory(${folder})
endforeach()
