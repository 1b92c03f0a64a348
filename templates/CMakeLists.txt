# SPDX-License-Identifier: Apache-2.0
# What `sluice new` copies out. Here they are built and tested by the very CMakeLists.txt that their authors get.
set(sluice-sdk_DIR ${CMAKE_CURRENT_SOURCE_DIR}/in_tree)
add_subdirectory(mirror_template)
add_subdirectory(sink_template)
add_subdirectory(source_template)
set_property(GLOBAL APPEND PROPERTY SLUICE_UNIT_TESTS sink_template_test source_template_test)

# `sluice new` looks in ../share/sluice/templates of its own folder, in the build tree too.
file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/share/sluice)
file(CREATE_LINK ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_BINARY_DIR}/share/sluice/templates SYMBOLIC)
install(DIRECTORY mirror_template sink_template source_template DESTINATION share/sluice/templates COMPONENT sdk
  PATTERN build EXCLUDE PATTERN __pycache__ EXCLUDE PATTERN .venv EXCLUDE PATTERN sluice-data EXCLUDE)
