# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libcrypto pugixml)
sluice_connector_library(sluice_aws sluice_process PkgConfig::libcrypto PkgConfig::pugixml)
