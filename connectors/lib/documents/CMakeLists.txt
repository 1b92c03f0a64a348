# SPDX-License-Identifier: Apache-2.0
sluice_connector_library(sluice_documents sluice_cdc sluice_tables sluice_upserts)
