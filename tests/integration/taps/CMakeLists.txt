# SPDX-License-Identifier: Apache-2.0
file(GLOB tap_tests CONFIGURE_DEPENDS *_test.py)
foreach(file IN LISTS tap_tests)
  get_filename_component(name ${file} NAME_WE)
  sluice_python_test(Taps.${name} ${file})
endforeach()
