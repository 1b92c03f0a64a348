# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libmongoc-1.0)
sluice_connector(mongodb_source DEPS sluice_mongodb sluice_debezium PkgConfig::re2 PACKAGE mongodb)
