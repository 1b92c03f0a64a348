# SPDX-License-Identifier: Apache-2.0
sluice_connector(sqlite_source DEPS sluice_sqlite)
