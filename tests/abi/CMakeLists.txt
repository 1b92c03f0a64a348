# SPDX-License-Identifier: Apache-2.0
add_subdirectory(broken)
add_subdirectory(extensions)

sluice_python_test(AbiDeclarations.AreTheReleasedOnes declarations_test.py)
set_tests_properties(AbiDeclarations.AreTheReleasedOnes PROPERTIES LABELS abi TIMEOUT 120)

# Every connector's library exports the entry and nothing else: symbols that leak could be bound to another plugin's or to the daemon's.
get_property(connectors GLOBAL PROPERTY SLUICE_CONNECTORS)
foreach(connector IN LISTS connectors)
  add_test(NAME PluginExports.OnlyTheEntry.${connector} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/exported_symbols.sh ${CMAKE_NM} $<TARGET_FILE:${connector}>)
  set_tests_properties(PluginExports.OnlyTheEntry.${connector} PROPERTIES LABELS "abi" TIMEOUT 30)
endforeach()

# The contract itself: every connector's library through the ABI alone, the drivers that check it, and the layout that released plugins count on.
set(plugin_files)
foreach(connector IN LISTS connectors)
  list(APPEND plugin_files $<TARGET_FILE:${connector}>)
endforeach()
file(GLOB archetypes CONFIGURE_DEPENDS archetypes/*.cpp)
sluice_test(abi_contract SOURCES contract_test.cpp driver_test.cpp layout_test.cpp ${archetypes} LABELS abi
  DEPS sluice::sdk_testing Boost::json SQLite3::SQLite3 ${CMAKE_DL_LIBS})
target_compile_definitions(abi_contract PRIVATE SLUICE_PLUGIN_FILES="$<JOIN:${plugin_files},:>" SLUICE_TEST_SANITIZERS="${SLUICE_SANITIZE}"
  SLUICE_TEST_FROZEN_LAYOUT="${CMAKE_CURRENT_SOURCE_DIR}/frozen/1.1/layout.txt"
  SLUICE_TEST_FROZEN_SPLITS="${CMAKE_CURRENT_SOURCE_DIR}/frozen/splits-2/layout.txt")
add_dependencies(abi_contract ${connectors})
