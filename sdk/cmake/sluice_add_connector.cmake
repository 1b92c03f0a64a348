# SPDX-License-Identifier: Apache-2.0
include_guard(GLOBAL)

# Embeds the folder's job declarations in the plugin NAME: ID.job.toml for the connector ID, and job.toml for any other.
function(sluice_embed_job_declarations name)
  file(GLOB files CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/job.toml ${CMAKE_CURRENT_SOURCE_DIR}/*.job.toml)
  if(NOT files)
    return()
  endif()
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${files})
  set(cases "")
  set(fallback nullptr)
  foreach(file IN LISTS files)
    file(READ ${file} text HEX)
    string(REGEX REPLACE "(..)" "\\\\x\\1" text "${text}")
    if(file MATCHES "/([a-z0-9_]+)\\.job\\.toml$")
      string(APPEND cases "  if (std::strcmp(id, \"${CMAKE_MATCH_1}\") == 0) return \"${text}\";\n")
    else()
      set(fallback "\"${text}\"")
    endif()
  endforeach()
  file(CONFIGURE OUTPUT ${name}_job.cpp @ONLY CONTENT [[#include <cstring>
namespace sluice::detail {
const char* job_declaration(const char* id);
const char* job_declaration(const char* id) {
  (void)id;
@cases@  return @fallback@;
}
}
]])
  target_sources(${name} PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/${name}_job.cpp)
endfunction()

# sluice_add_connector(NAME [DEPS target…]): the plugin NAME.so from src/*.cpp of the current folder, exporting the plugin's entry and nothing
# else. If BUILD_TESTING, the same objects and tests/*.cpp become NAME_test, which runs them without dlopen; each test is known to CTest, and
# SLUICE_CONNECTOR_DIR is the folder. DEPS are the libraries of the back end. The macro SLUICE_PROJECT_VERSION is the VERSION of project().
function(sluice_add_connector name)
  cmake_parse_arguments(ARG "" "" "DEPS" ${ARGN})
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/src/*.cpp)
  file(GLOB tests CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/tests/*.cpp)
  add_library(${name}_objects OBJECT ${sources})
  target_include_directories(${name}_objects PUBLIC ${CMAKE_CURRENT_SOURCE_DIR}/src)
  target_link_libraries(${name}_objects PUBLIC sluice::sdk ${ARG_DEPS})
  if(NOT PROJECT_NAME STREQUAL "sluice")  # the bundled connectors use SLUICE_SDK_VERSION
    target_compile_definitions(${name}_objects PRIVATE SLUICE_PROJECT_VERSION="${PROJECT_VERSION}")
  endif()
  set_target_properties(${name}_objects PROPERTIES POSITION_INDEPENDENT_CODE ON CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)
  add_library(${name} MODULE $<TARGET_OBJECTS:${name}_objects>)
  target_link_libraries(${name} PRIVATE sluice::sdk ${ARG_DEPS})
  set_target_properties(${name} PROPERTIES PREFIX "")
  if(SLUICE_PLUGIN_OUTPUT_DIRECTORY)  # set by `sluice plugin install`
    set_target_properties(${name} PROPERTIES LIBRARY_OUTPUT_DIRECTORY "${SLUICE_PLUGIN_OUTPUT_DIRECTORY}")
  endif()
  sluice_embed_job_declarations(${name})
  target_link_options(${name} PRIVATE -Wl,--version-script=${CMAKE_CURRENT_FUNCTION_LIST_DIR}/plugin.version)
  # What a sanitizer needs is in the program that loads the plugin.
  if(NOT SLUICE_SDK_SANITIZE AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
    target_link_options(${name} PRIVATE -Wl,-z,defs)
  endif()
  if(BUILD_TESTING AND tests)
    find_package(GTest REQUIRED)
    include(GoogleTest)
    add_executable(${name}_test ${tests})
    target_link_libraries(${name}_test PRIVATE ${name}_objects sluice::sdk_testing GTest::gtest GTest::gmock GTest::gtest_main)
    target_compile_definitions(${name}_test PRIVATE SLUICE_CONNECTOR_DIR="${CMAKE_CURRENT_SOURCE_DIR}")
    gtest_discover_tests(${name}_test DISCOVERY_MODE PRE_TEST DISCOVERY_TIMEOUT 60 NO_PRETTY_VALUES PROPERTIES TIMEOUT 180 LABELS unit)
  endif()
endfunction()

# sluice_add_readme_target(NAME): `cmake --build BUILD --target readme` rewrites the settings table in README.md. It runs the test that calls
# sluice::testing::check_readme_table, whose name must contain "Readme".
function(sluice_add_readme_target name)
  if(TARGET ${name}_test)
    add_custom_target(readme COMMAND ${CMAKE_COMMAND} -E env SLUICE_UPDATE_README=1 $<TARGET_FILE:${name}_test> --gtest_filter=*Readme*
      VERBATIM)
  endif()
endfunction()

# sluice_add_mirror_conformance(NAME ADAPTER): the script BUILD/conformance, which runs the Python file ADAPTER with the installed Sluice and
# the plugin NAME, and a test that runs it for each source.
function(sluice_add_mirror_conformance name adapter)
  cmake_path(ABSOLUTE_PATH adapter)
  set(python_sdk ${SLUICE_SDK_PREFIX}/share/sluice/python)
  set(program ${SLUICE_SDK_PREFIX}/bin/sluice)
  foreach(word IN ITEMS adapter python_sdk program CMAKE_CURRENT_BINARY_DIR)
    string(REPLACE "'" "'\\''" quoted_${word} "${${word}}")
  endforeach()
  file(GENERATE OUTPUT conformance CONTENT "#!/bin/sh
export PYTHONPATH='${quoted_python_sdk}'\${PYTHONPATH:+:$PYTHONPATH}
exec \"\${PYTHON:-python3}\" '${quoted_adapter}' --sluice '${quoted_program}' --plugin-path '${quoted_CMAKE_CURRENT_BINARY_DIR}' \"$@\"
" FILE_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
  foreach(source IN ITEMS postgres mysql)
    add_test(NAME ${name}.from_${source} COMMAND ${CMAKE_CURRENT_BINARY_DIR}/conformance --source ${source})
  endforeach()
endfunction()

# sluice_package_connector(NAME CONTACT "Name <mail>"): `cmake --install` puts the plugin where a Sluice of the same prefix looks for it, and
# `cpack` in the build folder makes a Debian package of it, sluice-NAME.
function(sluice_package_connector name)
  cmake_parse_arguments(ARG "" "CONTACT" "" ${ARGN})
  install(TARGETS ${name} LIBRARY DESTINATION lib/sluice/plugins)
  string(REPLACE "_" "-" package sluice-${name})
  set(CPACK_GENERATOR DEB)
  set(CPACK_PACKAGE_NAME ${package})
  set(CPACK_PACKAGE_VERSION ${PROJECT_VERSION})
  set(CPACK_PACKAGE_CONTACT "${ARG_CONTACT}")
  set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "Connector ${name} for Sluice")
  set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
  set(CPACK_STRIP_FILES ON)
  set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
  set(CPACK_DEBIAN_PACKAGE_SECTION net)
  set(CPACK_DEBIAN_PACKAGE_DEPENDS sluice)
  set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
  include(CPack)
endfunction()
