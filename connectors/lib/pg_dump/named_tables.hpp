// SPDX-License-Identifier: Apache-2.0
// The stages of a move that work on a list of the source's tables, each with `schema` and `name`. They skip those that the target lacks.
#pragma once

#include <string>

#include <sluice/json_document.hpp>

#include "connectors/lib/postgres/connection.hpp"

namespace sluice::pg_dump {

// Returns `tables`, an object by the source's labels. Each has `writes`, which counts written rows, `files`, which a TRUNCATE changes, and
// `bytes`. It is empty if the server does not count.
[[nodiscard]] std::string count_writes(postgres::Connection& sql, JsonValue tables);
void analyze_tables(postgres::Connection& sql, JsonValue tables);
// Drops those that the move has created, so that it creates them again. `records` is the table of its records.
void drop_created_tables(postgres::Connection& sql, JsonValue tables, const std::string& records);

}  // namespace sluice::pg_dump
