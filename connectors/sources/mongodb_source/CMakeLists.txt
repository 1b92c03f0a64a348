# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libmongoc-1.0 libcrypto)
sluice_connector(mongodb_source DEPS sluice_mongodb sluice_debezium PkgConfig::libcrypto PkgConfig::re2 PACKAGE mongodb)
file(GLOB parts CONFIGURE_DEPENDS src/*/*.cpp)
target_sources(mongodb_source_objects PRIVATE ${parts})
