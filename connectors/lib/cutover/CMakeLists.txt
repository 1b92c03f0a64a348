# SPDX-License-Identifier: Apache-2.0
sluice_connector_library(sluice_cutover sluice::sdk_mirror sluice_sql_tokens)
