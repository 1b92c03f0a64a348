// SPDX-License-Identifier: Apache-2.0
// Altering an outbox's columns can cause a snapshot. With MySQL, it publishes the rows again. With PostgreSQL and a primary key, it
// publishes nothing, except in these cases:
// - The migration rewrites the table, and the publication is FOR ALL TABLES or FOR TABLES IN SCHEMA. Sluice cannot rule out that the table
//   was UNLOGGED and has unpublished rows.
// - The migration rewrites a partitioned table.
// - The table is altered, gets a row, and is altered again before the source has read that insert.
// - The table's primary key changes while the source is disconnected.
#pragma once

#include <string_view>

namespace sluice::changes {

// The error of route_outbox for an update. Unlike its other errors, it does not mean that a message is missing.
inline constexpr std::string_view kOutboxUpdate =
    R"(an outbox row was updated, and only inserts become messages; insert a new row instead, or set updates = "drop")";

}  // namespace sluice::changes
