# SPDX-License-Identifier: Apache-2.0
# Each *_test.py is one test. It needs install.sh, and has a network of its own because the example jobs use fixed ports.
file(GLOB python_tests CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_test.py)
foreach(file IN LISTS python_tests)
  get_filename_component(name ${file} NAME_WE)
  sluice_python_test(Python.${name} ${file} WRAPPER unshare --map-root-user --net sh -c "ip link set lo up && exec \"$@\"" sh)
endforeach()
