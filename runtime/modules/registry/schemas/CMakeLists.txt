# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(schema_libraries REQUIRED protobuf)
sluice_library(registry_schemas DEPS sluice::core_base
               PRIVATE_DEPS sluice::module_formats sluice::sdk_pure PkgConfig::re2 ${schema_libraries_LINK_LIBRARIES})
