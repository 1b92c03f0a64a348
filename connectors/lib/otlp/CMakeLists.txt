# SPDX-License-Identifier: Apache-2.0
sluice_connector_library(sluice_otlp)
