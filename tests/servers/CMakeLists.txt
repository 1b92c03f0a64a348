# SPDX-License-Identifier: Apache-2.0
set(suite_test_timeout 1800)

# sluice_server_gtest(mysql_sink SOURCE…): the binary mysql_sink_server_test, which an adapter runs against its server.
function(sluice_server_gtest plugin)
  add_executable(${plugin}_server_test ${ARGN})
  target_link_libraries(${plugin}_server_test PRIVATE ${plugin}_objects sluice::sdk_testing fmt::fmt GTest::gmock GTest::gtest_main)
  sluice_use_pch(${plugin}_server_test sluice_test_pch)
  sluice_only_in(suite_programs ${plugin}_server_test)
endfunction()

# sluice_catalogue_test(): runs catalogue_test.py with the current folder's adapter.py. Only Debian's interpreter finds Debian's modules.
function(sluice_catalogue_test)
  get_filename_component(system ${CMAKE_CURRENT_SOURCE_DIR} NAME)
  sluice_python_test(Catalogue.${system} ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/catalogue_test.py PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR} ${system})
endfunction()

sluice_add_subdirectories()
