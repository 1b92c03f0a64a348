# SPDX-License-Identifier: Apache-2.0
file(GLOB definition_tests CONFIGURE_DEPENDS *_test.py)
foreach(file IN LISTS definition_tests)
  get_filename_component(name ${file} NAME_WE)
  add_test(NAME Definitions.${name} COMMAND Python3::Interpreter -B ${file} ${CMAKE_BINARY_DIR})
  set_tests_properties(Definitions.${name} PROPERTIES LABELS integration TIMEOUT 300
                       ENVIRONMENT_MODIFICATION PYTHONPATH=set:${CMAKE_CURRENT_SOURCE_DIR}/../cluster)
endforeach()
