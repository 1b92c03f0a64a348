# SPDX-License-Identifier: Apache-2.0
sluice_connector(singer_source DEPS sluice_taps)
