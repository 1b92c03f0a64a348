# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libcrypto pugixml)
sluice_connector_library(sluice_aws PkgConfig::libcrypto PkgConfig::pugixml)
