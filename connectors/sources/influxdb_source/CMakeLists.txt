# SPDX-License-Identifier: Apache-2.0
sluice_connector(influxdb_source DEPS sluice_influxdb)
