// SPDX-License-Identifier: Apache-2.0
// A numeric column also takes a numeric string or a boolean, and a text column takes any value as JSON.
#pragma once

#include <string>

#include "connectors/lib/mysql/table.hpp"

namespace sluice::mysql_sink {

using mysql::ColumnType, mysql::Connection, mysql::lower_case, mysql::quote_name, mysql::reject_record, mysql::Table;
using sql::Column, sql::Field, sql::RowChange;

// Appends a field as a literal that suits its column. Throws RecordError.
void append_value(const Connection& connection, bool has_database_text, const Field& cell, std::string& sql);

}  // namespace sluice::mysql_sink
