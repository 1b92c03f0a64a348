# SPDX-License-Identifier: Apache-2.0
file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/plugins)
file(CREATE_LINK ${CMAKE_CURRENT_SOURCE_DIR}/delta_sink.py ${CMAKE_BINARY_DIR}/plugins/delta_sink.py SYMBOLIC)
set_property(GLOBAL APPEND PROPERTY SLUICE_CONNECTOR_PACKAGES delta)
install(FILES delta_sink.py DESTINATION lib/sluice/plugins COMPONENT delta)
