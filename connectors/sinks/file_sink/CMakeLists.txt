# SPDX-License-Identifier: Apache-2.0
sluice_connector(file_sink DEPS fmt::fmt sluice_columnar sluice_offsets sluice::sdk_change)
file(GLOB nested_sources CONFIGURE_DEPENDS src/*/*.cpp)
target_sources(file_sink_objects PRIVATE ${nested_sources})
