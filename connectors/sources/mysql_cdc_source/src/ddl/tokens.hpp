// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string_view>

#include "binlog/column.hpp"
#include "connectors/lib/sql/tokens/tokens.hpp"

namespace sluice::mysql_cdc {

using sql::Token, sql::Tokens;

// Reads `name` or `database.name`.
TableName take_table(Tokens& in, std::string_view default_database);
// Reads a type such as `decimal(10,2)`, `int(11) unsigned` or `enum('a','b')`.
[[nodiscard]] Column take_type(Tokens& in);
// The same after the name of the type, which is `base` in lower case.
[[nodiscard]] Column take_type_arguments(std::string_view base, Tokens& in);

}  // namespace sluice::mysql_cdc
