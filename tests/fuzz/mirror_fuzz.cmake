# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(mirror_fuzz DEPS sluice::sdk_mirror fmt::fmt)
target_sources(mirror_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/connectors/lib/cdc/name_pattern.cpp)
