# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libmongoc-1.0)
sluice_connector_library(sluice_mongodb PkgConfig::libmongoc-1.0)
