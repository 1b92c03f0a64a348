// SPDX-License-Identifier: Apache-2.0
// Turns rows into the documents of a store without a schema, such as a search engine. [any thread]
#pragma once

#include <span>
#include <string>
#include <string_view>

#include <sluice/change/table.hpp>
#include <sluice/json_document.hpp>

namespace sluice {

// A version 5 UUID of `table` and the fields `key`, for a store that restricts its ids. Throws RecordError if a field is missing or null.
[[nodiscard]] std::string row_uuid(std::string_view table, JsonValue row, std::span<const std::string> key);

// Appends `"name":value` for a member of a row. A database's arrays, JSON and decimals arrive as text, and become JSON's own values, so
// that the store can filter them. A decimal stays text unless a double keeps its digits. `table` may be null. Throws RecordError.
void append_document_member(JsonValue member, const TableSchema* table, std::string& out);

}  // namespace sluice
