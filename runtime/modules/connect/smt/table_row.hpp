// SPDX-License-Identifier: Apache-2.0
// The output format `table_row`, which makes a Connect record a row for a SQL sink, as the JDBC sink connectors do.
//
// The row has its schema's types and defaults. A sink with `follow_description = true` uses the table and key that these options choose:
// - `table`: the table's name, by default $${topic}.
// - `key` and `key_fields`: where the primary key comes from, and its fields. `key` is none (the default), record_key, record_value, or
//   kafka for the topic, partition and offset.
// - `include` and `exclude`: the fields outside the primary key to keep or drop, as FIELD or TOPIC:FIELD.
// - `deletes`: a tombstone deletes its row. It is off by default.
// - `quote_names`: false folds PostgreSQL's names to lower case. It is on by default.
// - `dialect`: postgres (the default) or mysql.
// - `database`: the name to remove from the start of a table name such as shop.public.orders.
// - `style`: confluent (the default), or debezium, which unwraps and decodes change events, and accepts $${source.FIELD}.
// - `replace.null.with.default`: a null becomes its field's default. It is on by default.
#pragma once

#include "runtime/modules/connect/smt/smt.hpp"

namespace sluice::smt {

inline constexpr std::string_view kTableRowFormat = "table_row";

// The result replaces a message's key and value with the bytes of JSON objects, and its headers with the description of the table.
[[nodiscard]] std::function<void(Message&)> read_table_row_format(Settings& settings);

}  // namespace sluice::smt
