// SPDX-License-Identifier: Apache-2.0
// Copies large objects, which logical replication does not carry. They keep their OIDs.
#pragma once

#include <string>

#include <sluice/json_document.hpp>

#include "connectors/lib/pg_dump/move_records.hpp"

namespace sluice::pg_dump {

// Returns `pieces`, each with `id`, `offset` and `data`, and `next`, which is the following call's `from` or null.
[[nodiscard]] std::string read_large_objects(postgres::Connection& sql, JsonValue from);
// Throws RecordError if the target has another object with the same OID.
void write_large_objects(postgres::Connection& sql, MoveRecords& records, JsonValue pieces);

}  // namespace sluice::pg_dump
