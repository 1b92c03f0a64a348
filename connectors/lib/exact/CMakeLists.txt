# SPDX-License-Identifier: Apache-2.0
# Converts between text and stored numbers or times, exactly or not at all.
sluice_connector_library(sluice_exact)
