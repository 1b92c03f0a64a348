# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libmongoc-1.0)
sluice_connector(mongodb_sink DEPS PkgConfig::libmongoc-1.0 fmt::fmt sluice_cdc PACKAGE mongodb)
