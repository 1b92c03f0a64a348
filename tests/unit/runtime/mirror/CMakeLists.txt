# SPDX-License-Identifier: Apache-2.0
sluice_unit_tests(runtime/mirror sluice::runtime_mirror)
target_link_libraries(unit_runtime_mirror PRIVATE sluice::sdk_mirror)
