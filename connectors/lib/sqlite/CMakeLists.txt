# SPDX-License-Identifier: Apache-2.0
sluice_connector_library(sluice_sqlite sluice::sdk_mirror SQLite3::SQLite3)
