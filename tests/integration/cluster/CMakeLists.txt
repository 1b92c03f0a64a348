# SPDX-License-Identifier: Apache-2.0
file(GLOB cluster_tests CONFIGURE_DEPENDS *_test.py)
foreach(file IN LISTS cluster_tests)
  get_filename_component(name ${file} NAME_WE)
  sluice_python_test(Cluster.${name} ${file})
  set_tests_properties(Cluster.${name} PROPERTIES LABELS integration TIMEOUT 600)
endforeach()
