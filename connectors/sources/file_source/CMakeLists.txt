# SPDX-License-Identifier: Apache-2.0
sluice_connector(file_source DEPS sluice_containers sluice_readers fmt::fmt PkgConfig::xxhash)
file(GLOB nested_sources CONFIGURE_DEPENDS src/*/*.cpp)
target_sources(file_source_objects PRIVATE ${nested_sources})
