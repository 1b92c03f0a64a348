# SPDX-License-Identifier: Apache-2.0
sluice_unit_tests(runtime/transform sluice::runtime_transform sluice::runtime_smt)
add_dependencies(unit_runtime_transform sluice-jq)
string(REPLACE "," "_" sanitizers "${SLUICE_SANITIZE}")
target_compile_definitions(unit_runtime_transform PRIVATE SLUICE_JQ_WORKER="$<TARGET_FILE:sluice-jq>"
                           SLUICE_REFERENCE_PAGES="${CMAKE_SOURCE_DIR}/docs/reference"
                           SLUICE_JQ_SANITIZED=$<BOOL:${sanitizers}>)
