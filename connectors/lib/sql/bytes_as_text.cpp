// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/bytes_as_text.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <sluice/json_writer.hpp>
#include <sluice/utf8.hpp>
#include <sluice/values/bytes.hpp>

#include "connectors/lib/sql/binary_values.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {
namespace {

std::string_view text_of_field(const mirror::Field& field) {
  return field.value.exists() ? field.value.text() : field.bytes;
}

}  // namespace

// The field has the name of its target column, and its value has the source's name.
bool BytesAsText::is_binary(const rows::Description& row, const mirror::Field& field) const {
  if (!native_types_ && !row.has_database_text) return false;
  if (const rows::Column* const column = row.find_declared(field.name)) return column->type.kind == TypeKind::kBinary;
  const rows::Column* column = row.find_native(field.value.key());
  if (column == nullptr) column = row.find_native(field.name);
  return column != nullptr && column->is_native_binary;
}

void BytesAsText::convert(mirror::RowChange& change, const rows::Description& row, const IsText& is_text) {
  if (!row.is_declared && !row.has_native_types()) return;
  used_documents_ = 0;
  for (auto* const fields : {&change.values, &change.match}) {
    for (mirror::Field& field : *fields) {
      const bool may_be_bytes = !field.is_payload && text_of_field(field).starts_with("\\x");
      if (may_be_bytes && is_text(field.name) && is_binary(row, field)) convert(field);
    }
  }
}

// The result is a member with the same name, so that it passes the same checks as any string.
void BytesAsText::convert(mirror::Field& field) {
  std::string text;
  // A transform may have replaced the value.
  if (!values::decode_hex(text_of_field(field).substr(2), text)) return;
  if (!is_utf8(text)) {
    throw RecordError(std::string(error_code_), fmt::format("the bytes for the text column {} are not UTF-8", quote(field.name)),
                      {.hint = "Give the column a binary type."});
  }
  std::string object;
  JsonWriter(object, JsonWriter::Text::kUnchecked).begin_object().key(field.value.key()).string(text).end_object();
  if (used_documents_ == documents_.size()) documents_.emplace_back();
  field.value = *documents_[used_documents_++].parse(object).begin();
}

bool BytesAsText::convert(const mirror::TrackedTable& table, std::string_view column, std::string& value) {
  const auto source = std::ranges::find(table.columns, column, &mirror::TrackedColumn::target_name);
  if (source == table.columns.end() || source->exact_type().kind != TypeKind::kBinary) return true;
  JsonDocument document;
  const std::string_view hex = document.parse(value).text();
  if (!is_bytea_text(hex)) return true;
  const std::string text = bytes_of_hex(hex.substr(2));
  if (!is_utf8(text)) return false;
  value.clear();
  append_json_string(text, value);
  return true;
}

}  // namespace sluice::sql
