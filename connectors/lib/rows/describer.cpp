// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/rows/describer.hpp"

#include <algorithm>
#include <utility>

#include <sluice/change/column_options.hpp>
#include <sluice/outcome.hpp>

namespace sluice::rows {
namespace {

constexpr std::size_t kCachedBytesMax = 64 << 20;

bool has_notation(const Type& type) {
  return type.notation || std::ranges::any_of(type.children, has_notation);
}

bool is_envelope(std::span<const mirror::Field> fields) {
  const auto has = [&](std::string_view name) { return std::ranges::find(fields, name, &mirror::Field::name) != fields.end(); };
  return has("op") && has("source");
}

void add_native_column(mirror::TrackedColumn native, Description& row) {
  Type type = native.exact_type();
  auto column = row.is_declared ? std::ranges::find(row.columns, native.name, &Column::name) : row.columns.end();
  if (column == row.columns.end()) column = row.columns.insert(column, {.name = native.name});
  if (column->native) return;
  column->is_native_binary = type.kind == TypeKind::kBinary;
  // The declared types take precedence, because transforms change only them.
  column->is_exact = !row.is_declared || (column->type.kind != TypeKind::kUnknown && column->type == type);
  if (!row.is_declared) column->type = std::move(type);
  column->native = std::move(native);
}

}  // namespace

Description Describer::merge(const Entry& entry, const Rename& rename) {
  Description row;
  static_cast<Traits&>(row) = entry.inputs.traits;
  row.table = entry.declared.name;
  row.column_options = entry.options;
  for (const TableColumn& column : entry.declared.columns) {
    row.columns.push_back({.name = rename(column.name), .type = column.type, .is_declared = true, .is_key = column.key});
    row.has_notations = row.has_notations || has_notation(column.type);
  }
  for (const std::string& name : key_names(entry.declared.columns)) row.key.push_back(rename(name));
  if (!row.has_native_types()) return row;

  row.native_id = entry.database;
  for (const std::string_view name : entry.renamed_columns) row.native_id.append(1, '\0').append(name);
  row.has_mysql_collations = entry.database.find(cdc::kMysqlTypePrefix) != std::string::npos;
  row.has_zero_dates = row.has_zero_dates || entry.database.find(std::string("[\"").append(cdc::kMysqlTypePrefix)) != std::string::npos;
  std::vector<mirror::TrackedColumn> natives;
  try {
    natives = mirror::track_columns(entry.database);
  } catch (const RecordError&) {
    row.native_error = std::current_exception();
  }
  std::multimap<int, std::string> key;
  for (mirror::TrackedColumn& native : natives) {
    native.name = rename(native.name);
    if (native.key) key.emplace(native.key_position, native.name);
    add_native_column(std::move(native), row);
  }
  for (const auto& [position, name] : key) row.native_key.push_back(name);
  return row;
}

const Description& Describer::find_or_merge(const Inputs& inputs, const Record* record) {
  if (last_ != nullptr && last_->inputs == inputs) return last_->description;
  if (const auto found = entries_.find(inputs); found != entries_.end()) return (last_ = found->second.get())->description;
  auto entry = std::make_unique<Entry>();
  entry->inputs = {.traits = inputs.traits,
                   .database = entry->database = inputs.database,
                   .schema = entry->schema = inputs.schema,
                   .options = entry->options = inputs.options};
  if (inputs.traits.is_declared) {
    TableSchemaReader reader;
    entry->declared = *(rules_.uses_closest_types ? reader.read_closest(*record) : reader.read(*record));
    for (TableColumn& column : entry->declared.columns) {
      if (rules_.declared_name) column.name = rules_.declared_name(column.name);
    }
  }
  entry->description = merge(*entry, [](std::string_view name) { return std::string(name); });
  if (bytes_ > kCachedBytesMax) {
    entries_.clear();
    bytes_ = 0;
  }
  bytes_ += sizeof(Entry) + (entry->description.columns.capacity() * sizeof(Column)) +
            (2 * (inputs.database.size() + inputs.schema.size() + inputs.options.size()));
  last_ = entry.get();
  entries_.emplace(last_->inputs, std::move(entry));
  return last_->description;
}

const Description& Describer::describe(const Record& row, std::span<const mirror::Field> fields) {
  if (row.headers().empty()) return find_or_merge({}, &row);
  const std::string_view table = header_or_empty(row, cdc::kColumnsHeader);
  const std::string_view connect = header_or_empty(row, cdc::kConnectColumnsHeader);
  const std::string_view database = table.empty() ? connect : table;
  const bool is_converted = header_or_empty(row, cdc::kValuesHeader) == "postgres_text";
  const bool is_native = rules_.reads_native_types && !table.empty();
  std::string_view schema = rules_.declares ? header_or_empty(row, cdc::kTableSchemaHeader) : "";
  const bool is_by_source = !schema.empty();
  bool is_declared = is_by_source;
  if (rules_.declares && !is_by_source && !(is_native && rules_.prefers_native_types)) {
    if (database.empty()) schema = header_or_empty(row, cdc::kTypesHeader);
    const bool may_be_envelope = !rules_.prefers_native_types || !connect.empty();
    is_declared = (!database.empty() || !schema.empty()) && !(may_be_envelope && is_envelope(fields));
  }
  return find_or_merge({.traits = {.has_database_text = is_native || is_converted,
                                   .native_types = is_native ? NativeTypes::kTable : NativeTypes::kNone,
                                   .is_declared = is_declared,
                                   .is_declared_by_source = is_by_source,
                                   .is_from_database = is_native || (is_declared && (!database.empty() || is_converted))},
                        .database = is_native || is_declared ? database : "",
                        .schema = is_declared ? schema : "",
                        .options = rules_.reads_column_options && is_declared ? header_or_empty(row, cdc::kColumnOptionsHeader) : ""},
                       &row);
}

const Description& Describer::describe(const mirror::RowChange& event) {
  const bool is_native = !event.source_columns.empty();
  const NativeTypes native_types = event.is_debezium ? NativeTypes::kFields : NativeTypes::kTable;
  return find_or_merge({.traits = {.has_database_text = is_native || event.has_postgres_text,
                                   .is_approximate = event.needs_value_check,
                                   .has_zero_dates = event.is_from_mysql,
                                   .native_types = is_native ? native_types : NativeTypes::kNone,
                                   .is_from_database = is_native},
                        .database = event.source_columns},
                       nullptr);
}

const Description& Describer::describe(const mirror::BulkOperation& operation) {
  return describe(mirror::RowChange{.source_columns = operation.source_columns});
}

const Description& Describer::rename_last(const std::function<bool(std::string_view name)>& selects, const Rename& rename) {
  Entry& entry = *last_;
  entry.description.check_native_types();
  selected_.clear();
  for (const Column& column : entry.description.columns) {
    if (selects(column.name)) selected_.push_back(column.name);
  }
  if (selected_.empty()) return entry.description;
  if (selected_ != entry.renamed_columns) {
    entry.renamed_columns = selected_;
    entry.renamed =
        merge(entry, [&](std::string_view name) { return std::ranges::count(selected_, name) > 0 ? rename(name) : std::string(name); });
  }
  return entry.renamed;
}

}  // namespace sluice::rows
