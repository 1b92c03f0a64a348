# SPDX-License-Identifier: Apache-2.0
sluice_unit_tests(sdk/change sluice::sdk)
target_compile_definitions(unit_sdk_change PRIVATE SLUICE_TYPE_VECTORS="${CMAKE_CURRENT_SOURCE_DIR}/type_vectors.txt")
