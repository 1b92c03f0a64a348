# SPDX-License-Identifier: Apache-2.0
# file_source and file_sink in the real daemon, with the real logrotate.
file(GLOB file_tests CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_test.py)
foreach(file IN LISTS file_tests)
  get_filename_component(name ${file} NAME_WE)
  set(wrapper "")
  if(name STREQUAL "pause_test")
    set(wrapper WRAPPER unshare --map-root-user --mount)
  endif()
  sluice_python_test(Files.${name} ${file} PYTHON /usr/bin/python3 ${wrapper})  # only Debian's interpreter finds python3-avro
endforeach()
