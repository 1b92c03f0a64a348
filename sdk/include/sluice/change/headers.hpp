// SPDX-License-Identifier: Apache-2.0
// The names of the record headers that describe tables and changes. docs/internals/change-protocol.md gives their values.
// No other file spells these names.
#pragma once

#include <string_view>

namespace sluice::cdc {

// The columns of a record's table.
inline constexpr std::string_view kColumnsHeader = "postgres.columns";
inline constexpr std::string_view kConnectColumnsHeader = "sluice.columns";  // like kColumnsHeader, from a Debezium event's schema
inline constexpr std::string_view kTypesHeader = "sluice.types";             // a struct in the text form of Type
inline constexpr std::string_view kTableSchemaHeader = "sluice.schema";      // a TableSchema; it overrides the three above
inline constexpr std::string_view kRowSchemaHeader = "sluice.row_schema";    // a checksum of the columns
inline constexpr std::string_view kWholeRowHeader = "sluice.whole_row";      // the row also has no value for the fields that it lacks

// How the values are encoded.
inline constexpr std::string_view kValuesHeader = "sluice.values";
inline constexpr std::string_view kUntypedIntegerHeader = "sluice.untyped_integer";

// The table, and the event's place in its history.
inline constexpr std::string_view kTableHeader = "sluice.table";
inline constexpr std::string_view kCaptureHeader = "sluice.capture";  // kTableHeader in Debezium's envelope, which has no markers
inline constexpr std::string_view kGenerationHeader = "postgres.generation";
inline constexpr std::string_view kPositionHeader = "sluice.position";  // in Debezium's envelope: GENERATION COMMIT INDEX
inline constexpr std::string_view kSlotHeader = "postgres.slot";
inline constexpr std::string_view kRepeatHeader = "sluice.repeat";  // the table's snapshot has only rows that have had an event

// Markers, and events that take several records.
inline constexpr std::string_view kMarkerHeader = "sluice.marker";
inline constexpr std::string_view kTableCountHeader = "sluice.table_count";  // on a begin marker: the tables that share the topic
inline constexpr std::string_view kCollationsHeader = "sluice.collations";   // on a begin marker: those of a MySQL table, by column
inline constexpr std::string_view kBulkHeader = "sluice.bulk";               // on a bulk marker: a BulkChange
inline constexpr std::string_view kSkippedHeader = "sluice.skipped";
inline constexpr std::string_view kPartHeader = "sluice.part";
inline constexpr std::string_view kOldKeyHeader = "__debezium.oldkey";
inline constexpr std::string_view kNewKeyHeader = "__debezium.newkey";
inline constexpr std::string_view kMovedFromHeader = "sluice.moved_from";  // set by a sink that has paired the halves of a key change

}  // namespace sluice::cdc
