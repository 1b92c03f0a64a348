// SPDX-License-Identifier: Apache-2.0
// The columns that the sink creates for described types, and the values that a column holds.
#pragma once

#include <sluice/change/postgres_oids.hpp>

#include "connectors/lib/sql/target_column.hpp"

namespace sluice::postgres {

// `is_native` allows the types that need a sql::RowFitter.
[[nodiscard]] oid::Modified column_type_for(const Type& type, bool has_database_text, bool is_native);
// What such a column holds, if its values are not a database's text.
[[nodiscard]] values::Storage storage_for(const Type& type);
// Describes what any column holds, from its `base_type`.
void set_limits(sql::Column& column);

}  // namespace sluice::postgres
