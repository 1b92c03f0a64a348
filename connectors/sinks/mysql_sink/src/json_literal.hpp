// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

#include "connectors/lib/mysql/connection.hpp"

namespace sluice::mysql_sink {

// Appends the expression that stores a document in MySQL's binary JSON. The server's parser can change a long number, so the expression
// sets such numbers from SQL literals. Throws RecordError, which names the quoted `column`, for a number that MySQL cannot hold. Invalid
// JSON is left for the server to reject.
void append_json_literal(const mysql::Connection& connection, std::string_view column, std::string_view json, std::string& sql);

}  // namespace sluice::mysql_sink
