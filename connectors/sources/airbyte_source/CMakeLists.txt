# SPDX-License-Identifier: Apache-2.0
sluice_connector(airbyte_source DEPS sluice_taps)
