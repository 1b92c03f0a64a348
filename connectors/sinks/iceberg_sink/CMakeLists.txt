# SPDX-License-Identifier: Apache-2.0
foreach(name IN ITEMS iceberg_sink.py sluice_iceberg)
  file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/plugins)
  file(CREATE_LINK ${CMAKE_CURRENT_SOURCE_DIR}/${name} ${CMAKE_BINARY_DIR}/plugins/${name} SYMBOLIC)
endforeach()
set_property(GLOBAL APPEND PROPERTY SLUICE_CONNECTOR_PACKAGES iceberg)
install(FILES iceberg_sink.py DESTINATION lib/sluice/plugins COMPONENT iceberg)
install(DIRECTORY sluice_iceberg DESTINATION lib/sluice/plugins COMPONENT iceberg PATTERN __pycache__ EXCLUDE)
