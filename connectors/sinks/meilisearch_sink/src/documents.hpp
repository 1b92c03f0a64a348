// SPDX-License-Identifier: Apache-2.0
// The form in which rows are stored as documents.
#pragma once

#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include <sluice/mirror/table_target.hpp>

namespace sluice::meilisearch_sink {

using Document = std::map<std::string, std::string, std::less<>>;  // JSON values by field

// The JSON of the value that append_document_member gives a member.
[[nodiscard]] std::string document_value(JsonValue member, const TableSchema* table);

// The value of kOwnKey in a mirror: a short key itself if Meilisearch accepts it, and otherwise _ and a hash.
[[nodiscard]] std::string own_id(std::span<const mirror::Field> key);
[[nodiscard]] std::string own_id(std::string_view text);

// Whether the values of a column keep their stored form if it changes from one type to the other.
[[nodiscard]] bool have_same_form(const Type& one, const Type& other);

// Converts between the rows of a mirrored table and its documents. Meilisearch can change the last digit of a long number, so a value
// with such a number also keeps its text in the field values::original_column(name).
class RowForm {
 public:
  explicit RowForm(const mirror::Table& table) : table_{.columns = table.columns, .has_database_text = true} {}

  // Throws RecordError.
  [[nodiscard]] Document document_of(std::span<const mirror::Field> fields);
  // A JSON object that document_of turns into the same document.
  [[nodiscard]] std::string row_of(JsonValue document) const;
  [[nodiscard]] bool is_original(std::string_view field) const;

 private:
  [[nodiscard]] std::string value_of(JsonValue member) const;

  TableSchema table_;
  JsonDocument parsed_;
  JsonDocument converted_;
};

[[nodiscard]] Document stored_document(JsonValue document);
[[nodiscard]] std::string to_json(const Document& document);
// Whether a stored document has every member of the object `wanted`. A missing field equals null.
[[nodiscard]] bool has_values(JsonValue document, JsonValue wanted);

}  // namespace sluice::meilisearch_sink
