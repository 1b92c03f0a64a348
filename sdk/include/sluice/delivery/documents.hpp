// SPDX-License-Identifier: Apache-2.0
// Turns rows into the documents of a store without a schema, such as a search engine. [any thread]
#pragma once

#include <span>
#include <string>
#include <string_view>

#include <sluice/change/table.hpp>
#include <sluice/change/table_schema.hpp>
#include <sluice/json_document.hpp>
#include <sluice/record.hpp>

namespace sluice {

// The record's key as an id that is the same from every source, and for a row's tombstone. The keys `2` and `{"id":2}` both give `2`.
// Several fields give a JSON array of their texts, sorted by the fields' names. Any other key is its own id. Throws RecordError if the key
// is missing or not UTF-8.
[[nodiscard]] std::string key_id(const Record& record);

// Parses payloads with the types that the source has described for its columns. A database sends decimals, arrays and JSON as text. Here
// they are JSON's own values, also in the `before` and `after` of a change event. A number keeps its exact digits, and NaN and Infinity
// stay text. One thread at a time.
class TypedRowParser {
 public:
  // The result is valid until the next call. Throws RecordError for a tombstone or invalid JSON.
  [[nodiscard]] JsonValue parse(const Record& record) &;

 private:
  TableSchemaReader tables_;
  JsonDocument document_;
};

// A version 5 UUID of `table` and the fields `key`, for a store that restricts its ids. Throws RecordError if a field is missing or null.
[[nodiscard]] std::string row_uuid(std::string_view table, JsonValue row, std::span<const std::string> key);

// Appends `"name":value` for a member of a row. A database's arrays, JSON and decimals arrive as text, and become JSON's own values, so
// that the store can filter them. A decimal stays text unless a double keeps its digits. `table` may be null. Throws RecordError.
void append_document_member(JsonValue member, const TableSchema* table, std::string& out);

}  // namespace sluice
