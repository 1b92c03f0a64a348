# SPDX-License-Identifier: Apache-2.0
# Codes that users' plugins declare.
foreach(name acme acme_repeats)
  add_library(codes_${name} MODULE acme.cpp)
  set_target_properties(codes_${name} PROPERTIES OUTPUT_NAME ${name} PREFIX "" CXX_STANDARD 20 CXX_VISIBILITY_PRESET hidden
    VISIBILITY_INLINES_HIDDEN ON UNITY_BUILD OFF LIBRARY_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
  target_link_libraries(codes_${name} PRIVATE sluice::sdk)
  target_link_options(codes_${name} PRIVATE -Wl,--version-script=${CMAKE_SOURCE_DIR}/sdk/cmake/plugin.version)
  sluice_only_in(test_helpers codes_${name})
endforeach()
target_compile_definitions(codes_acme_repeats PRIVATE ACME_REPEATS)
sluice_python_test(Codes.explain explain_test.py)
