# SPDX-License-Identifier: Apache-2.0
# Registers the Python tests, and separates those of scripts/test.sh from those of CI's suites.
file(STRINGS ${CMAKE_CURRENT_LIST_DIR}/quick_tests quick_tests REGEX "^[^#]")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/quick_tests)

# Timeouts in seconds. A folder may raise suite_test_timeout, which is tripled in a build with sanitizers.
set(quick_test_timeout 600)
set(suite_test_timeout 900)

# sluice_python_test(NAME FILE [PYTHON interpreter] [WRAPPER command...] [ARGS argument...]): runs FILE as a module of the package `tests`.
# The default argument is the build directory. The test gets the label `suite`, unless tests/quick_tests lists it without arguments.
function(sluice_python_test name file)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "PYTHON" "WRAPPER;ARGS")
  if(NOT arg_PYTHON)
    set(arg_PYTHON ${Python3_EXECUTABLE})
  endif()
  if(NOT arg_ARGS)
    set(arg_ARGS ${CMAKE_BINARY_DIR})
  endif()
  cmake_path(ABSOLUTE_PATH file NORMALIZE)
  cmake_path(RELATIVE_PATH file BASE_DIRECTORY ${CMAKE_SOURCE_DIR})
  cmake_path(REMOVE_EXTENSION file)
  string(REPLACE / . module ${file})
  set(command env PYTHONPATH=${CMAKE_SOURCE_DIR} ${arg_WRAPPER} ${arg_PYTHON} -m ${module} ${arg_ARGS})
  add_test(NAME ${name} COMMAND ${command})
  if(name IN_LIST quick_tests)
    set_tests_properties(${name} PROPERTIES LABELS python TIMEOUT ${quick_test_timeout})
    return()
  endif()

  if(SLUICE_SANITIZE)
    math(EXPR suite_test_timeout "3 * ${suite_test_timeout}")
  endif()
  set_tests_properties(${name} PROPERTIES TIMEOUT ${suite_test_timeout})
  # The label is added at the end of the folder, so that the caller's own labels cannot replace it.
  cmake_language(EVAL CODE "cmake_language(DEFER CALL set_property TEST ${name} APPEND PROPERTY LABELS suite)")
  foreach(line IN LISTS quick_tests)
    if(line MATCHES "^${name} (.+)")
      separate_arguments(selection UNIX_COMMAND "${CMAKE_MATCH_1}")
      add_test(NAME ${name}.quick COMMAND ${command} ${selection})
      set_tests_properties(${name}.quick PROPERTIES LABELS job TIMEOUT ${quick_test_timeout})
    endif()
  endforeach()
endfunction()

# `test_helpers` builds the plugins and programs that most suites need. `suite_programs` adds those that a suite lists in its `targets`.
add_custom_target(test_helpers)
add_custom_target(suite_programs)
add_dependencies(suite_programs test_helpers)

# sluice_only_in(test_helpers TARGET...): moves the targets from the default build, which scripts/test.sh compiles, to one of those above.
function(sluice_only_in group)
  set_target_properties(${ARGN} PROPERTIES EXCLUDE_FROM_ALL ON)
  add_dependencies(${group} ${ARGN})
endfunction()
