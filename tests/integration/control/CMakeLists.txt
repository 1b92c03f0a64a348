# SPDX-License-Identifier: Apache-2.0
# Each *_test.py is one test: the real daemon in a directory of its own, driven from outside.
file(GLOB control_tests CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_test.py)
foreach(file IN LISTS control_tests)
  get_filename_component(name ${file} NAME_WE)
  sluice_python_test(Control.${name} ${file})
endforeach()
