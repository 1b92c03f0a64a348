# SPDX-License-Identifier: Apache-2.0
file(GLOB cluster_tests CONFIGURE_DEPENDS *_test.py)
foreach(file IN LISTS cluster_tests)
  get_filename_component(name ${file} NAME_WE)
  add_test(NAME Cluster.${name} COMMAND Python3::Interpreter ${file} ${CMAKE_BINARY_DIR})
  set_tests_properties(Cluster.${name} PROPERTIES LABELS integration TIMEOUT 600)
endforeach()
