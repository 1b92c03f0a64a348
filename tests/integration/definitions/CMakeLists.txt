# SPDX-License-Identifier: Apache-2.0
file(GLOB definition_tests CONFIGURE_DEPENDS *_test.py)
foreach(file IN LISTS definition_tests)
  get_filename_component(name ${file} NAME_WE)
  sluice_python_test(Definitions.${name} ${file})
endforeach()
