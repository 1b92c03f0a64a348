# SPDX-License-Identifier: Apache-2.0
"""The names of the record headers that describe tables and changes. docs/internals/change-protocol.md gives their values.

No other module spells these names. sluice/change/headers.hpp has them for C++.
"""

COLUMNS_HEADER = "postgres.columns"
CONNECT_COLUMNS_HEADER = "sluice.columns"
TYPES_HEADER = "sluice.types"
SCHEMA_HEADER = "sluice.schema"
WHOLE_ROW_HEADER = "sluice.whole_row"
VALUES_HEADER = "sluice.values"
TABLE_HEADER = "sluice.table"
GENERATION_HEADER = "postgres.generation"
MARKER_HEADER = "sluice.marker"
