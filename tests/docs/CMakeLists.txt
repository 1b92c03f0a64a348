# SPDX-License-Identifier: Apache-2.0
add_test(NAME Docs.RoutesMatchOpenApi COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/scripts/lib/route_table.py --check)
add_test(NAME Docs.GuaranteesMatchTheStory COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/scripts/lib/guarantee_table.py --check)
add_test(NAME Docs.SdkReferenceListsEveryHeader COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/scripts/lib/sdk_index.py --check)
set_tests_properties(Docs.RoutesMatchOpenApi Docs.GuaranteesMatchTheStory Docs.SdkReferenceListsEveryHeader PROPERTIES LABELS "style")

# The example of docs/reference/cpp.md.
add_library(docs_orders_source MODULE orders_source.cpp)
set_target_properties(docs_orders_source PROPERTIES PREFIX "" OUTPUT_NAME orders_source CXX_STANDARD 20 CXX_VISIBILITY_PRESET hidden
  VISIBILITY_INLINES_HIDDEN ON UNITY_BUILD OFF LIBRARY_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(docs_orders_source PRIVATE sluice::sdk)
target_link_options(docs_orders_source PRIVATE -Wl,--version-script=${CMAKE_SOURCE_DIR}/sdk/cmake/plugin.version)
sluice_only_in(test_helpers docs_orders_source)

sluice_python_test(Docs.examples examples_test.py)
sluice_python_test(Docs.editions editions_test.py)
sluice_python_test(Docs.installed_manual installed_manual_test.py)
