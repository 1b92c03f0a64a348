# SPDX-License-Identifier: Apache-2.0
sluice_connector(clickhouse_sink DEPS fmt::fmt sluice_cdc sluice_tables)
