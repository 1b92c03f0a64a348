// SPDX-License-Identifier: Apache-2.0
// The records of a change source. docs/internals/change-protocol.md describes them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/entry/record.hpp"

namespace sluice::changes {

[[nodiscard]] bool is_marker(const RecordView& record);
// It stands for changes of rows, so a mirror must not miss it.
[[nodiscard]] bool is_bulk_marker(const RecordView& record);
// The truncate event that begins a table's first snapshot. Unlike a reload or a TRUNCATE, it removes no row that a consumer has.
[[nodiscard]] bool begins_first_snapshot(const RecordView& record);
// A slice of an event that is too large for one record.
[[nodiscard]] bool is_part(const RecordView& record);
[[nodiscard]] bool is_last_part(const RecordView& record);
// The record comes from a change source, in either envelope.
[[nodiscard]] bool is_captured(const RecordView& record);
// The record comes from a change source that writes Sluice's own envelope.
[[nodiscard]] bool describes_table(const RecordView& record);
// The description of the record's table has a key.
[[nodiscard]] bool describes_row_key(const RecordView& record);
// A mirror drops a second record with the same source position as a duplicate.
[[nodiscard]] bool has_position(const RecordView& record);

// The header is part of the change protocol, and has no meaning on another kind of record.
[[nodiscard]] bool is_protocol_header(std::string_view name);
// The header holds the other key of a key change.
[[nodiscard]] bool is_other_key_header(std::string_view name);

// What a record says about its table. The view points into the record.
struct TableMention {
  std::string_view header{};
  bool is_gone = false;
  bool is_debezium = false;  // in this envelope, a snapshot may leave removed rows in the copy
};
[[nodiscard]] std::optional<TableMention> table_mention(const RecordView& record);

// A decoded TableMention::header. The texts are printable and bounded.
struct TableIdentity {
  std::string table{};  // with its schema
  std::string source{};
  std::string origin{};
  std::int64_t version = 0;  // of its latest snapshot
  bool has_markers = true;
};
[[nodiscard]] std::optional<TableIdentity> decode_table(std::string_view header);

// Whether the record is a change event whose position still counts on the order of its whole topic.
[[nodiscard]] bool has_topic_position(const RecordView& record);
// Adds "@PARTITION/COUNT" to the position's generation. Sinks then apply the halves of a key change separately, and do not compare
// positions across a change of the count, which moves keys.
[[nodiscard]] Result<Headers> with_partition_position(HeadersView headers, std::size_t partition, std::size_t count);

}  // namespace sluice::changes
