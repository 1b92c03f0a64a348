# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.25)
file(READ VERSION SLUICE_VERSION)
string(STRIP "${SLUICE_VERSION}" SLUICE_VERSION)
project(sluice VERSION ${SLUICE_VERSION} LANGUAGES C CXX)

option(SLUICE_ALL_CONNECTORS "Every connector must build: a missing package is an error" OFF)
option(SLUICE_FUZZ "Build the libFuzzer targets (clang only)" OFF)
option(SLUICE_MUTATIONS "The rules of core/base/mutation.def can be broken at run time" OFF)
set(SLUICE_SANITIZE "" CACHE STRING "Sanitizers of the whole build, for example address,undefined or thread")

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_C_STANDARD 11)
set(CMAKE_C_EXTENSIONS OFF)
# One -fPIC for all, so that plugins, libraries and programs can share one precompiled header.
add_compile_options(-fPIC)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)

list(APPEND CMAKE_MODULE_PATH ${CMAKE_SOURCE_DIR}/cmake)
include(GNUInstallDirs)
include(toolchain_options)
include(dependencies)
include(sluice_targets)

# What is packaged is the target product; the tests need not be built for it.
set(CMAKE_SKIP_INSTALL_ALL_DEPENDENCY ON)
set(SLUICE_SDK_SANITIZE "${SLUICE_SANITIZE}")
set(BUILD_TESTING ON)
enable_testing()
add_subdirectory(core)
add_subdirectory(sdk)
add_subdirectory(runtime)
add_subdirectory(connectors)
add_subdirectory(templates)
add_subdirectory(tests)

add_subdirectory(packaging)

# `product`: what is installed. `unit_tests`: every test with that label. `fuzzers`: every libFuzzer target. `mutations`: what scripts/mutations.py runs.
get_property(sluice_connectors GLOBAL PROPERTY SLUICE_CONNECTORS)
add_dependencies(sluice sluice-jq)
add_custom_target(product DEPENDS sluice sluice-plugin-host ${sluice_connectors} sluice_sdk sluice_sdk_testing man_page sluice_archive_paths)
get_property(sluice_unit_tests GLOBAL PROPERTY SLUICE_UNIT_TESTS)
add_custom_target(unit_tests DEPENDS ${sluice_unit_tests})
get_property(sluice_sweeps GLOBAL PROPERTY SLUICE_SWEEPS)
add_custom_target(sweeps DEPENDS ${sluice_sweeps})
get_property(sluice_fuzzers GLOBAL PROPERTY SLUICE_FUZZERS)
add_custom_target(fuzzers DEPENDS ${sluice_fuzzers})
add_custom_target(mutations DEPENDS unit_core_entry unit_core_metadata unit_core_storage unit_core_log unit_core_partition unit_core_vsr unit_core_node unit_core_client simulation_log simulation_node sluice-sim)
