# SPDX-License-Identifier: Apache-2.0

# sluice_server_gtest(mysql_sink SOURCE…): the binary mysql_sink_server_test, which an adapter runs against its server.
function(sluice_server_gtest plugin)
  add_executable(${plugin}_server_test ${ARGN})
  target_link_libraries(${plugin}_server_test PRIVATE ${plugin}_objects sluice::sdk_testing fmt::fmt GTest::gmock GTest::gtest_main)
  sluice_use_pch(${plugin}_server_test sluice_test_pch)
endfunction()

# sluice_catalogue_test(): runs catalogue_test.py with the current folder's adapter.py. Only Debian's interpreter finds Debian's modules.
function(sluice_catalogue_test)
  get_filename_component(system ${CMAKE_CURRENT_SOURCE_DIR} NAME)
  set(label integration)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/install.sh)
    set(label servers)
  endif()
  sluice_python_test(Catalogue.${system} ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/catalogue_test.py PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR} ${system})
  set_tests_properties(Catalogue.${system} PROPERTIES LABELS ${label} TIMEOUT 900)
endfunction()

sluice_add_subdirectories()
