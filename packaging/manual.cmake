# SPDX-License-Identifier: Apache-2.0
# Installs the manual, the connectors' pages and the changelog. A script copies them, because their links change with their paths.
cmake_path(SET manual_script NORMALIZE ${CMAKE_CURRENT_LIST_DIR}/../scripts/lib/install_manual.py)
install(CODE "set(manual_command \"${Python3_EXECUTABLE}\" -B \"${manual_script}\")" COMPONENT daemon)
install(CODE [[
  cmake_path(ABSOLUTE_PATH CMAKE_INSTALL_PREFIX OUTPUT_VARIABLE manual_prefix)
  message(STATUS "Installing: $ENV{DESTDIR}${manual_prefix}/share/doc/sluice/manual")
  execute_process(COMMAND ${manual_command} "$ENV{DESTDIR}${manual_prefix}/share/doc/sluice"
    OUTPUT_VARIABLE manual_files OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  string(REPLACE "\n" ";" manual_files "${manual_files}")
  list(TRANSFORM manual_files PREPEND "${manual_prefix}/share/doc/sluice/")
  list(APPEND CMAKE_INSTALL_MANIFEST_FILES ${manual_files})
]] COMPONENT daemon)
