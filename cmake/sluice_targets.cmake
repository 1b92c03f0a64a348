# SPDX-License-Identifier: Apache-2.0
# How a folder becomes a target. The include rules of docs/ARCHITECTURE.md are the DEPS lists, and a test holds the includes to them.
include(GoogleTest)
include(${CMAKE_SOURCE_DIR}/sdk/cmake/sluice_add_connector.cmake)

# The precompiled headers of the tree, the standard library and fmt, nothing of ours and nothing of Asio; and with GoogleTest for the tests.
# gcc takes one only where every macro is defined that was defined when it was made: these have the fewest.
set(SLUICE_PCH_HEADERS
  <algorithm> <array> <atomic> <chrono> <cstddef> <cstdint> <cstring> <expected> <filesystem> <functional> <map>
  <memory> <mutex> <optional> <span> <string> <string_view> <thread> <unordered_map> <utility> <variant> <vector>
  <charconv> <condition_variable> <deque> <fstream> <future> <random> <ranges> <set> <sstream> <stop_token> <unordered_set>)
add_library(sluice_pch OBJECT ${CMAKE_SOURCE_DIR}/cmake/pch.cpp)
target_precompile_headers(sluice_pch PRIVATE ${SLUICE_PCH_HEADERS} <fmt/format.h>)
target_link_libraries(sluice_pch PRIVATE fmt::fmt)

# A precompiled header that was made with optimisation is invalid without it.
add_library(sluice_unoptimised_pch OBJECT EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/cmake/pch.cpp)
target_precompile_headers(sluice_unoptimised_pch PRIVATE ${SLUICE_PCH_HEADERS} <fmt/format.h>)
target_link_libraries(sluice_unoptimised_pch PRIVATE fmt::fmt)
target_compile_options(sluice_unoptimised_pch PRIVATE -O0)

add_library(sluice_test_pch OBJECT ${CMAKE_SOURCE_DIR}/cmake/pch.cpp)
target_precompile_headers(sluice_test_pch PRIVATE ${SLUICE_PCH_HEADERS} <fmt/format.h> <gtest/gtest.h> <gmock/gmock.h>)
target_link_libraries(sluice_test_pch PRIVATE fmt::fmt GTest::gtest)

# Connectors are C++20 with hidden symbols, and not all of them use fmt.
add_library(sluice_plugin_pch OBJECT ${CMAKE_SOURCE_DIR}/cmake/pch.cpp)
target_precompile_headers(sluice_plugin_pch PRIVATE ${SLUICE_PCH_HEADERS})
set_target_properties(sluice_plugin_pch PROPERTIES CXX_STANDARD 20 CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)

# clang writes into a precompiled header which folder it was made in. So it is always made anew, and the compiler cache takes the text that it was
# made of for its content (CCACHE_PCH_EXTSUM, a file .sum beside it): then a clone can use what was compiled in another one.
# With gcc, the .sum file saves hashing a header of over 100 MB for each source.
if(SLUICE_CCACHE)
  set_target_properties(sluice_pch sluice_unoptimised_pch sluice_test_pch sluice_plugin_pch PROPERTIES CXX_COMPILER_LAUNCHER "")
  if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
    # As CMake has it, but for the header itself, which is in there and whose path the cache would count.
    set(CMAKE_CXX_COMPILE_OPTIONS_USE_PCH -Xclang -include-pch -Xclang <PCH_FILE>)
  endif()
  foreach(name sluice_pch sluice_unoptimised_pch sluice_test_pch sluice_plugin_pch)
    set(header ${CMAKE_BINARY_DIR}/CMakeFiles/${name}.dir/cmake_pch.hxx)
    set(pch ${header}${CMAKE_PCH_EXTENSION})
    add_custom_command(OUTPUT ${pch}.sum DEPENDS ${pch} VERBATIM
      COMMAND ${CMAKE_CXX_COMPILER} -std=c++23 -DFMT_SHARED -fPIC -w -x c++ -E -P -dD ${header} -o ${pch}.sum)
    add_custom_target(${name}_sum DEPENDS ${pch}.sum)
  endforeach()
endif()
# sluice_use_pch(TARGET sluice_pch)
function(sluice_use_pch target pch)
  target_precompile_headers(${target} REUSE_FROM ${pch})
  if(SLUICE_CCACHE)
    add_dependencies(${target} ${pch}_sum)
  endif()
endfunction()

# sluice_plugin_code(TARGET): compiles a library that is linked into plugins.
function(sluice_plugin_code target)
  set_target_properties(${target} PROPERTIES
    CXX_STANDARD 20 POSITION_INDEPENDENT_CODE ON CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)
  sluice_use_pch(${target} sluice_plugin_pch)
endfunction()

# sluice_library(core_base DEPS … PRIVATE_DEPS …): a static library of all .cpp and .hpp in and below the current folder; alias sluice::core_base.
# A subfolder with its own CMakeLists.txt is left out.
function(sluice_library name)
  cmake_parse_arguments(ARG "" "" "DEPS;PRIVATE_DEPS" ${ARGN})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cpp)
  file(GLOB_RECURSE headers CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.hpp)
  file(GLOB nested RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/*/CMakeLists.txt)
  foreach(list IN LISTS nested)
    cmake_path(GET list PARENT_PATH folder)
    file(GLOB_RECURSE foreign ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/*)
    list(REMOVE_ITEM sources ${foreign})
    list(REMOVE_ITEM headers ${foreign})
  endforeach()
  set(target sluice_${name})
  if(sources)
    add_library(${target} STATIC ${sources})
    target_include_directories(${target} PUBLIC ${CMAKE_SOURCE_DIR})
    target_link_libraries(${target} PUBLIC ${ARG_DEPS} fmt::fmt PRIVATE ${ARG_PRIVATE_DEPS})
    target_sources(${target} PUBLIC FILE_SET HEADERS BASE_DIRS ${CMAKE_SOURCE_DIR} FILES ${headers})
    set_target_properties(${target} PROPERTIES VERIFY_INTERFACE_HEADER_SETS ON)
    sluice_use_pch(${target} sluice_pch)
    set_property(GLOBAL APPEND PROPERTY SLUICE_LIBRARIES ${target})
  else()
    add_library(${target} INTERFACE)
    target_include_directories(${target} INTERFACE ${CMAKE_SOURCE_DIR})
    target_link_libraries(${target} INTERFACE ${ARG_DEPS} fmt::fmt)
  endif()
  add_library(sluice::${name} ALIAS ${target})
endfunction()

# sluice_test(unit_core_base LABELS unit DEPS …): one GoogleTest binary of all *_test.cpp in the current folder.
# TIMEOUT is in seconds per case. It should be at least three times what the slowest case needs under the sanitizers on a slow machine.
function(sluice_test name)
  cmake_parse_arguments(ARG "" "TIMEOUT" "LABELS;DEPS;SOURCES" ${ARGN})
  if(NOT ARG_SOURCES)
    file(GLOB ARG_SOURCES CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cpp)
  endif()
  if(NOT ARG_SOURCES)
    return()
  endif()
  set(timing TIMEOUT 180)
  if(ARG_TIMEOUT)
    set(timing TIMEOUT ${ARG_TIMEOUT} COST ${ARG_TIMEOUT})  # CTest starts the highest cost first, so no long case runs alone at the end
  endif()
  add_executable(${name} ${ARG_SOURCES})
  target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR})
  target_link_libraries(${name} PRIVATE ${ARG_DEPS} fmt::fmt GTest::gtest GTest::gmock GTest::gtest_main)
  sluice_use_pch(${name} sluice_test_pch)
  # A test file costs more in what it includes than in itself.
  set_target_properties(${name} PROPERTIES UNITY_BUILD ON)
  if(unit IN_LIST ARG_LABELS)
    set_property(GLOBAL APPEND PROPERTY SLUICE_UNIT_TESTS ${name})
  endif()
  # Simulation suites named Every… inject a fault at every operation. They and the multi-seed group runs get the label
  # `sweep` and run from the release build.
  set(filter)
  if(simulation IN_LIST ARG_LABELS)
    set(sweeps "Every*.*:*/Every*.*:Group/SeveralReplicas.*")
    set(filter TEST_FILTER "-${sweeps}")
    gtest_discover_tests(${name} DISCOVERY_MODE PRE_TEST DISCOVERY_TIMEOUT 60 TEST_FILTER "${sweeps}" PROPERTIES LABELS sweep TIMEOUT 900)
    set_property(GLOBAL APPEND PROPERTY SLUICE_SWEEPS ${name})
  endif()
  gtest_discover_tests(${name} DISCOVERY_MODE PRE_TEST DISCOVERY_TIMEOUT 60 ${filter} PROPERTIES LABELS "${ARG_LABELS}" ${timing})
endfunction()

# sluice_fuzzer(entry_fuzz DEPS …): a libFuzzer target from entry_fuzz.cpp with the seed corpus in corpus/entry_fuzz/.
function(sluice_fuzzer name)
  cmake_parse_arguments(ARG "" "" "DEPS" ${ARGN})
  add_executable(${name} ${CMAKE_CURRENT_SOURCE_DIR}/${name}.cpp)
  target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR})
  target_link_libraries(${name} PRIVATE ${ARG_DEPS})
  target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  set_property(GLOBAL APPEND PROPERTY SLUICE_FUZZERS ${name})
endfunction()

# sluice_require_libraries(libpq …): defines PkgConfig::libpq for each pkg-config module. If one is missing, the rest of the calling folder
# is skipped; with SLUICE_ALL_CONNECTORS that is an error. It is a macro so that return() leaves the caller.
macro(sluice_require_libraries)
  foreach(module ${ARGN})
    if(NOT TARGET PkgConfig::${module})
      pkg_check_modules(${module} QUIET IMPORTED_TARGET GLOBAL ${module})
    endif()
    if(NOT TARGET PkgConfig::${module})
      if(SLUICE_ALL_CONNECTORS)
        message(FATAL_ERROR "${CMAKE_CURRENT_SOURCE_DIR} needs ${module}; run scripts/setup.sh")
      endif()
      message(STATUS "Skipping ${CMAKE_CURRENT_SOURCE_DIR}: ${module} is not installed")
      set_property(GLOBAL APPEND PROPERTY SLUICE_MISSING_LIBRARIES ${module})
      return()
    endif()
  endforeach()
endmacro()

# sluice_connector(null_sink DEPS …): the plugin `<build>/plugins/null_sink.so` and its tests null_sink_test, as every author makes them.
# With `PACKAGE postgres` the plugin ships in the Debian package sluice-postgres instead of the daemon's.
function(sluice_connector name)
  cmake_parse_arguments(ARG "" "PACKAGE" "DEPS" ${ARGN})
  sluice_add_connector(${name} DEPS ${ARG_DEPS})
  if(ARG_PACKAGE)
    set_property(GLOBAL APPEND PROPERTY SLUICE_CONNECTOR_PACKAGES ${ARG_PACKAGE})
  else()
    set(ARG_PACKAGE daemon)
  endif()
  install(TARGETS ${name} LIBRARY DESTINATION lib/sluice/plugins COMPONENT ${ARG_PACKAGE})
  sluice_plugin_code(${name}_objects)
  set_target_properties(${name} PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/plugins)
  set_property(GLOBAL APPEND PROPERTY SLUICE_CONNECTORS ${name})
  if(TARGET ${name}_test)
    target_link_libraries(${name}_test PRIVATE fmt::fmt)  # for the macros of the precompiled header
    sluice_use_pch(${name}_test sluice_test_pch)
    set_property(GLOBAL APPEND PROPERTY SLUICE_UNIT_TESTS ${name}_test)
  endif()
endfunction()

# sluice_unit_tests(core/base DEPS…): the tests of tests/unit/core/base as one binary unit_core_base, in the folder's own file set.
function(sluice_unit_tests folder)
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/tests/unit/${folder}/*.cpp)
  string(REPLACE "/" "_" name ${folder})
  if(sources)
    sluice_test(unit_${name} SOURCES ${sources} LABELS unit DEPS ${ARGN})
  endif()
endfunction()

# sluice_add_subdirectories(): adds each subfolder of the current folder that has a CMakeLists.txt.
function(sluice_add_subdirectories)
  file(GLOB lists CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*/CMakeLists.txt)
  foreach(list IN LISTS lists)
    get_filename_component(folder ${list} DIRECTORY)
    add_subdirectory(${folder})
  endforeach()
endfunction()
