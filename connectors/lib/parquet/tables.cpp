// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/parquet/tables.hpp"

#include <sluice/outcome.hpp>

#include "connectors/lib/parquet/source_columns.hpp"

namespace sluice::parquet {
namespace {

constexpr std::size_t kDescriptionBytesMax = 2 << 20;

bool is_change_envelope(JsonValue payload) {
  return payload["source"].kind() == JsonKind::kObject && payload["op"].exists() &&
         (payload["after"].exists() || payload["before"].exists());
}

}  // namespace

Tables::Tables(const WriterSettings& settings) : settings_(settings) {
  const auto schema = std::make_shared<Schema>();
  declare_configured(*schema, kRoot);
  undescribed_ = std::make_shared<Table>(Table{.schema = schema});
}

void Tables::declare_configured(Schema& schema, ColumnId row) const {
  for (const auto& [name, type] : settings_.columns) schema.declare(schema.member(row, name), type, Origin::kDeclared);
}

std::string Tables::inferred() const {
  Schema schema = *undescribed_->schema;
  // A declaration must end when it is removed from the configuration.
  for (ColumnId id = 0; id < schema.size(); ++id) {
    if (schema[id].origin == Origin::kInferred || schema[id].type >= Type::kList) continue;
    schema[id].type = Type::kUnknown;
    schema[id].has_unit = false;
  }
  return schema.describe(kRoot);
}

bool Tables::restore(std::string_view inferred) {
  const auto schema = std::make_shared<Schema>(*undescribed_->schema);
  try {
    schema->declare(kRoot, inferred, Origin::kInferred);
  } catch (const std::invalid_argument&) {
    return false;
  }
  undescribed_->schema = schema;
  return true;
}

SchemaPtr Tables::build(Description kind, std::string_view text, JsonValue payload) const {
  const auto schema = std::make_shared<Schema>();
  if (kind == Description::kTypes) {
    Schema described;
    described.declare(kRoot, text, Origin::kDeclared);
    for (const ColumnId id : described[kRoot].children) schema->member(kRoot, described[id].name);
    declare_configured(*schema, kRoot);
    schema->declare(kRoot, text, Origin::kDeclared);
    return schema;
  }
  std::vector<ColumnId> rows{kRoot};
  if (kind == Description::kEnvelopeColumns) rows = {schema->member(kRoot, "before"), schema->member(kRoot, "after")};
  for (const ColumnId row : rows) {
    schema->set_type(row, Type::kStruct, Origin::kDatabase);
    for (const ColumnDescription& column : describe_columns(text)) {
      const auto configured = settings_.columns.find(column.name);
      const std::string type = configured != settings_.columns.end() ? configured->second : type_of_source_column(column);
      const bool is_json_text = type == "json" && type_of_source_column(column) == type;
      const Origin origin = configured == settings_.columns.end() || is_json_text ? Origin::kDatabase : Origin::kDeclared;
      schema->declare(schema->member(row, column.name), type, origin);
    }
  }
  // unwrap_envelope removes an unchanged TOAST value, which must not pass for a null.
  if (kind == Description::kUnwrappedColumns) schema->list_absent_members("__absent");
  // A configured column that the table lacks may come from a transform.
  for (const auto& [name, type] : settings_.columns) {
    if (kind != Description::kEnvelopeColumns || payload[name].exists())
      schema->declare(schema->member(kRoot, name), type, Origin::kDeclared);
  }
  return schema;
}

const TablePtr& Tables::find(const Record& record, JsonValue payload) {
  if (record.headers().empty()) return undescribed_;
  std::string_view text = header_or_empty(record, cdc::kColumnsHeader);
  const bool is_change = text.empty() || !header_or_empty(record, cdc::kGenerationHeader).empty();
  if (text.empty()) text = header_or_empty(record, "sluice.columns");
  Description kind = is_change ? Description::kUnwrappedColumns : Description::kColumns;
  if (!text.empty() && is_change_envelope(payload)) kind = Description::kEnvelopeColumns;
  if (text.empty()) {
    text = header_or_empty(record, kTypesHeader);
    kind = Description::kTypes;
  }
  if (text.empty()) return undescribed_;
  key_.assign(1, static_cast<char>(kind)).append(text);
  if (const auto found = described_.find(key_); found != described_.end()) return found->second;
  SchemaPtr schema;
  try {
    schema = build(kind, text, payload);
  } catch (const std::invalid_argument& error) {
    throw RecordError("parquet.invalid_fields", std::string("the header sluice.types is invalid: ") + error.what());
  }
  if (described_bytes_ > kDescriptionBytesMax) {
    described_.clear();
    described_bytes_ = 0;
  }
  described_bytes_ += key_.size();
  return described_[key_] = std::make_shared<Table>(Table{.schema = std::move(schema), .is_described = true});
}

}  // namespace sluice::parquet
