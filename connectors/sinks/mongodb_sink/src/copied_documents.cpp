// SPDX-License-Identifier: Apache-2.0
#include "copied_documents.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/base64.hpp>
#include <sluice/json_writer.hpp>

#include "bson_record.hpp"
#include "connectors/lib/mongodb/document_table.hpp"

namespace sluice::mongodb_sink {
namespace {

std::string_view copied_key(std::span<const mirror::Field> key) {
  if (key.size() != 1 || key.front().name != mongodb::kKeyColumn) reject_record("the key of a copied document must be its column _id");
  return key.front().value.text();
}

}  // namespace

std::string key_of_document(const Document& document) {
  bson_iter_t id;
  if (!bson_iter_init_find(&id, document.get(), "_id")) reject_record("the document has no _id");
  return mongodb::key_of_id(*bson_iter_value(&id));
}

bool holds_copied_documents(const mirror::Table& table) {
  return std::ranges::count(table.columns, mongodb::kBsonColumn, &TableColumn::name) > 0;
}

Document id_of_copied_row(std::span<const mirror::Field> key) {
  return id_of_copied_key(copied_key(key));
}

Document id_of_copied_key(std::string_view key) {
  const std::optional<std::string> id = mongodb::id_of_key(key);
  if (!id) reject_record("the key is not the _id of a MongoDB document");
  return parse_document(*id, "key");
}

Document copied_document(const mirror::RowOperation& operation) {
  const auto is_own = [](const mirror::Field& field) { return field.name == mongodb::kKeyColumn || field.name == mongodb::kBsonColumn; };
  const auto column = std::ranges::find(operation.values, mongodb::kBsonColumn, &mirror::Field::name);
  const auto bytes = column == operation.values.end() ? std::nullopt : base64_decode(column->value.text());
  if (!bytes || !bytes->ends_with('\0') || !std::ranges::all_of(operation.values, is_own)) {
    throw RecordError("mongodb.record", fmt::format("the row must have only its key, and a document in {}", mongodb::kBsonColumn),
                      {.hint = "Remove the transforms, or set the source's `raw_bson = false` to transform the column doc."});
  }
  Document document = parse_document(*bytes, "document");
  if (key_of_document(document) != copied_key(operation.key)) reject_record("the document's _id differs from the event's key");
  return document;
}

std::string copied_row(const Document& document) {
  const std::string_view bytes(reinterpret_cast<const char*>(bson_get_data(document.get())), document.get()->len);
  std::string row;
  JsonWriter json(row, JsonWriter::Text::kUnchecked);
  json.begin_object().key(mongodb::kKeyColumn).string(key_of_document(document));
  json.key(mongodb::kBsonColumn).string(base64_encode(bytes)).end_object();
  return row;
}

}  // namespace sluice::mongodb_sink
