# SPDX-License-Identifier: Apache-2.0
# One deliberately broken plugin per way to fail, and the sentence that each of them gets.
set(broken_plugin_folder ${CMAKE_BINARY_DIR}/broken_plugins)

# broken_plugin(too_new [EXT cpp] [SOURCE file] [OPTIONS …] [LIBRARIES …] [LINK …]): <build>/broken_plugins/too_new.so from plugins/too_new.c
function(broken_plugin name)
  cmake_parse_arguments(ARG "" "EXT;SOURCE" "OPTIONS;LIBRARIES;LINK" ${ARGN})
  if(NOT ARG_SOURCE)
    set(ARG_SOURCE ${name})
  endif()
  if(NOT ARG_EXT)
    set(ARG_EXT c)
  endif()
  add_library(broken_${name} MODULE plugins/${ARG_SOURCE}.${ARG_EXT})
  set_target_properties(broken_${name} PROPERTIES PREFIX "" OUTPUT_NAME ${name} LIBRARY_OUTPUT_DIRECTORY ${broken_plugin_folder}
    C_VISIBILITY_PRESET hidden CXX_VISIBILITY_PRESET hidden SKIP_BUILD_RPATH TRUE UNITY_BUILD OFF)
  target_link_libraries(broken_${name} PRIVATE sluice::sdk_abi ${ARG_LIBRARIES})
  target_compile_options(broken_${name} PRIVATE ${ARG_OPTIONS})
  target_link_options(broken_${name} PRIVATE ${ARG_LINK})
  set_property(GLOBAL APPEND PROPERTY SLUICE_BROKEN_PLUGINS broken_${name})
endfunction()

foreach(name healthy healthy_rebuilt no_entry_symbol next_major undefined_symbol too_new too_old other_build refuses aborts_while_loading
    exits_while_loading hangs_while_loading prints_while_loading needs_extension completes_later unknown_capability bad_schema bad_id returns_garbage ignores_cancel
    fails_to_open)
  broken_plugin(${name})
endforeach()
broken_plugin(throws_while_loading EXT cpp)
broken_plugin(throws_across EXT cpp)
broken_plugin(unruly EXT cpp)
broken_plugin(borrows EXT cpp)

# The dependency lies where no loader looks.
add_library(broken_dependency SHARED plugins/dependency.c)
set_target_properties(broken_dependency PROPERTIES OUTPUT_NAME sluice_test_dependency LIBRARY_OUTPUT_DIRECTORY ${broken_plugin_folder}/elsewhere)
broken_plugin(missing_library LIBRARIES broken_dependency)

# A sanitizer that this build does not use, and none at all in a build that uses one.
if(SLUICE_SANITIZE MATCHES "address")
  set(other_sanitizer thread)
else()
  set(other_sanitizer address)
endif()
broken_plugin(other_sanitizer OPTIONS -fno-sanitize=all -fsanitize=${other_sanitizer} LINK -fno-sanitize=all -fsanitize=${other_sanitizer})
broken_plugin(no_sanitizer SOURCE other_sanitizer OPTIONS -fno-sanitize=all LINK -fno-sanitize=all)

# Not broken at all, but old: built with the headers of its day (../frozen/README.md).
add_library(frozen_1_1 MODULE ../frozen/plugin.c)
set_target_properties(frozen_1_1 PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${broken_plugin_folder} C_VISIBILITY_PRESET hidden UNITY_BUILD OFF)
target_include_directories(frozen_1_1 PRIVATE ../frozen/1.1)
add_library(frozen_splits MODULE ../frozen/splits_plugin.c)
set_target_properties(frozen_splits PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${broken_plugin_folder} C_VISIBILITY_PRESET hidden UNITY_BUILD OFF)
target_include_directories(frozen_splits PRIVATE ../frozen/1.1 ../frozen/splits-2)

get_property(broken_plugins GLOBAL PROPERTY SLUICE_BROKEN_PLUGINS)
file(GLOB broken_tests CONFIGURE_DEPENDS *.cpp ../frozen/*.cpp)
sluice_test(abi_broken SOURCES ${broken_tests} LABELS abi
  DEPS sluice::runtime_contract sluice::runtime_isolation sluice::runtime_plugin)
add_dependencies(abi_broken ${broken_plugins} frozen_1_1 frozen_splits sluice-plugin-host)
target_compile_definitions(abi_broken PRIVATE SLUICE_BROKEN_PLUGINS="${broken_plugin_folder}" SLUICE_PROBE_PROGRAM="$<TARGET_FILE:sluice-plugin-host>"
  SLUICE_OTHER_SANITIZER="${other_sanitizer}")
