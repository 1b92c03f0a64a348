# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(re2 REQUIRED IMPORTED_TARGET re2)
# Debian's re2.pc adds -std=c++11.
set_target_properties(PkgConfig::re2 PROPERTIES INTERFACE_COMPILE_OPTIONS "")
sluice_connector(file_source DEPS csv fmt::fmt PkgConfig::re2 PkgConfig::xxhash)
file(GLOB nested_sources CONFIGURE_DEPENDS src/*/*.cpp)
target_sources(file_source_objects PRIVATE ${nested_sources})
