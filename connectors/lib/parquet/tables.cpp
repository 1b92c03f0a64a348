// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/parquet/tables.hpp"

#include <algorithm>

#include <sluice/change/closest_type.hpp>
#include <sluice/outcome.hpp>

#include "connectors/lib/parquet/envelope.hpp"

namespace sluice::parquet {
namespace {

constexpr std::size_t kDescriptionBytesMax = 2 << 20;
constexpr int kUnsignedDigits = 20;

TableSchema table_of_database(std::string_view columns) {
  TableSchema table;
  for (const ColumnDescription& column : describe_columns(columns))
    table.columns.push_back({.name = column.name, .type = type_of(column), .key = column.key});
  return table;
}

// Rounding a key could merge two rows, so one that declares more digits than Parquet's decimal has stays text.
Type stored_type_of(const TableColumn& column, bool has_database_text, TypeSettings types) {
  if (types.native_types && column.key && column.type != Type{.kind = TypeKind::kDecimal})
    return stored_type(column.type, /*has_database_text=*/true);
  return stored_type(column.type, has_database_text, types);
}

bool is_partial(const TableSchema& table) {
  return table.name.empty() && std::ranges::none_of(table.columns, [](const TableColumn& column) {
           return column.key || column.type.kind == TypeKind::kUnknown;
         });
}

}  // namespace

Tables::Tables(const WriterSettings& settings) : settings_(settings) {
  const auto schema = std::make_shared<Schema>();
  declare_configured(*schema, kRoot);
  configured_size_ = schema->size();
  undescribed_ = std::make_shared<Table>(Table{.schema = schema});
}

void Tables::declare_configured(Schema& schema, ColumnId row) const {
  for (const auto& [name, type] : settings_.columns) schema.declare(schema.member(row, name), type, Origin::kDeclared);
}

std::string Tables::inferred() const {
  Schema schema = *undescribed_->schema;
  // A declaration must end when it is removed from the configuration.
  for (ColumnId id = 0; id < schema.size(); ++id) {
    if (schema[id].origin == Origin::kInferred || schema[id].type >= TypeKind::kList) continue;
    schema[id].type = TypeKind::kUnknown;
    schema[id].has_unit = false;
    schema[id].is_guess = false;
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

// The user can correct a configured or inferred type, so a value that does not fit one stays a dead letter.
bool Tables::keeps_original(const TableColumn& column) const {
  return column.type.kind != TypeKind::kUnknown && !settings_.columns.contains(column.name) &&
         !column.name.starts_with(values::kOriginalPrefix);
}

SchemaPtr Tables::build_rows(const TableSchema& table, TypeSettings types) const {
  const auto schema = std::make_shared<Schema>();
  for (const TableColumn& column : table.columns) schema->member(kRoot, column.name);
  declare_configured(*schema, kRoot);
  for (const TableColumn& column : table.columns) {
    const ColumnId id = schema->member(kRoot, column.name);
    schema->declare(id, stored_type_of(column, /*has_database_text=*/false, types), Origin::kDeclared);
    (*schema)[id].keeps_original = types.native_types && keeps_original(column);
    (*schema)[id].is_key = column.key;
  }
  return schema;
}

SchemaPtr Tables::build(Description kind, const TableSchema& table, JsonValue payload, TypeSettings types) const {
  if (kind == Description::kTypes || kind == Description::kTableSchema) return build_rows(table, types);
  const auto schema = std::make_shared<Schema>();
  std::vector<ColumnId> rows{kRoot};
  if (kind == Description::kEnvelopeColumns) rows = {schema->member(kRoot, "before"), schema->member(kRoot, "after")};
  for (const ColumnId row : rows) {
    schema->set_type(row, TypeKind::kStruct, Origin::kDatabase);
    for (const TableColumn& column : table.columns) {
      const auto configured = settings_.columns.find(column.name);
      const Type source = stored_type_of(column, /*has_database_text=*/true, types);
      const Type type = configured != settings_.columns.end() ? parse_type(configured->second) : source;
      const bool is_json_text = type.kind == TypeKind::kJson && source == type;
      const Origin origin = configured == settings_.columns.end() || is_json_text ? Origin::kDatabase : Origin::kDeclared;
      const ColumnId id = schema->member(row, column.name);
      schema->declare(id, type, origin);
      (*schema)[id].keeps_original = types.native_types && keeps_original(column);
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

// A transform or `parquet.columns` may have given the column another type.
void Tables::mark_unsigned(Schema& schema, const TableSchema& table) const {
  for (const TableColumn& source : table.columns) {
    if (!source.type.is_unsigned || settings_.columns.contains(source.name)) continue;
    for (ColumnId id = 0; id < schema.size(); ++id) {
      Column& column = schema[id];
      if (column.name == source.name && column.type == TypeKind::kDecimal && column.precision == kUnsignedDigits && column.scale == 0)
        column.is_unsigned = true;
    }
  }
}

const TablePtr& Tables::find(const Record& record, JsonValue payload, Rules rules) {
  if (record.headers().empty()) return undescribed_;
  std::string_view text = header_or_empty(record, cdc::kColumnsHeader);
  const bool is_change = text.empty() || !header_or_empty(record, cdc::kGenerationHeader).empty();
  if (text.empty()) text = header_or_empty(record, cdc::kConnectColumnsHeader);
  const std::string_view database = rules.types.native_types ? text : std::string_view();
  Description kind = is_change ? Description::kUnwrappedColumns : Description::kColumns;
  if (!text.empty() && is_change_envelope(payload)) kind = Description::kEnvelopeColumns;
  if (rules.has_whole_rows) kind = Description::kColumns;
  if (text.empty()) {
    text = header_or_empty(record, cdc::kTypesHeader);
    kind = Description::kTypes;
  }
  if (text.empty()) kind = Description::kTableSchema;
  const std::string_view table_schema = header_or_empty(record, cdc::kTableSchemaHeader);
  const bool uses_table_schema =
      !table_schema.empty() && (text.empty() ? rules.follows_schema : rules.corrects_schema && kind != Description::kEnvelopeColumns);
  if (uses_table_schema) text = table_schema;
  if (text.empty()) return undescribed_;
  key_.assign({static_cast<char>(kind), static_cast<char>(uses_table_schema), static_cast<char>(rules.types.native_types),
               static_cast<char>(rules.types.narrow_numbers)})
      .append(text);
  if (uses_table_schema) key_ += database;
  if (const auto found = described_.find(key_); found != described_.end()) return found->second;
  Table built{.is_described = true, .has_table_schema = kind == Description::kTableSchema};
  try {
    TableSchema table = uses_table_schema || kind == Description::kTypes ? parse_table_schema(text) : table_of_database(text);
    cdc::use_closest_types(database, table);
    const auto schema = std::make_shared<Schema>(*build(kind, table, payload, rules.types));
    if (rules.types.narrow_numbers) {
      cdc::mark_unsigned_columns(database, table);
      mark_unsigned(*schema, table);
    }
    built.schema = schema;
    built.is_partial = built.has_table_schema && is_partial(table);
  } catch (const std::invalid_argument& error) {
    const std::string header(uses_table_schema ? cdc::kTableSchemaHeader : cdc::kTypesHeader);
    throw RecordError("parquet.invalid_fields", "the header " + header + " is invalid: " + error.what());
  }
  if (described_bytes_ > kDescriptionBytesMax) {
    described_.clear();
    described_bytes_ = 0;
  }
  described_bytes_ += key_.size();
  return described_[key_] = std::make_shared<Table>(std::move(built));
}

}  // namespace sluice::parquet
