# SPDX-License-Identifier: Apache-2.0
sluice_connector_library(sluice_debezium sluice_cdc)
target_link_libraries(sluice_debezium PRIVATE PkgConfig::re2)
