# SPDX-License-Identifier: Apache-2.0
sluice_connector(influxdb_sink DEPS sluice_influxdb)
