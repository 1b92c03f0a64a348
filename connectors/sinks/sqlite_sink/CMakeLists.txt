# SPDX-License-Identifier: Apache-2.0
sluice_connector(sqlite_sink DEPS sluice_sqlite sluice_sql)
