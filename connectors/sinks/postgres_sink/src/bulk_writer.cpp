// SPDX-License-Identifier: Apache-2.0
#include "bulk_writer.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <sluice/change/fingerprint.hpp>
#include <sluice/json_writer.hpp>

#include "connectors/lib/postgres/stored_text.hpp"

namespace sluice::postgres {
namespace {

using cdc::BulkChange;

// The table's OID, if the user may index it and no index begins with the columns $2 or is unique on some of them.
constexpr const char* kLacksIndex = R"(
    SELECT c.oid FROM pg_class c,
      LATERAL (SELECT array_agg(attnum) AS numbers FROM pg_attribute WHERE attrelid = c.oid AND $2::jsonb ? attname) wanted
    WHERE c.oid = $1::regclass AND relkind IN ('r', 'p') AND pg_has_role(relowner, 'USAGE') AND has_schema_privilege(relnamespace, 'CREATE')
      AND NOT EXISTS (SELECT FROM pg_index JOIN pg_class x ON x.oid = indexrelid JOIN pg_am m ON m.oid = x.relam
        WHERE indrelid = c.oid AND indisvalid AND indpred IS NULL AND amname IN ('btree', 'hash')
          AND ((indkey::int2[])[0:least(cardinality(numbers), indnkeyatts) - 1] @> numbers
               OR indisunique AND (indkey::int2[])[0:indnkeyatts - 1] <@ numbers)))";

// Whether the column sorts integers or dates by their value.
bool sorts_by_value(const Column& column) {
  const std::string& type = column.base_type;
  return column.kind == TypeKind::kTimestamp || type == "smallint" || type == "integer" || type == "bigint" || type.starts_with("numeric");
}

}  // namespace

bool BulkWriter::run(const std::function<void()>& before_ddl) {
  writer_.finish();
  const TargetTable& live = live_table(0);
  live.require_exists();
  // As in a row event, the server computes a generated column, and `ignore_unknown_fields` drops a value without a column.
  std::vector<cdc::ColumnValue>& values = operation_.change.values;
  std::erase_if(values, [&](const cdc::ColumnValue& value) {
    const Column* const column = live.column(stored_name(value.column));
    return column == nullptr ? config_.ignore_unknown_fields : column->generated;
  });
  if (operation_.change.kind == BulkChange::Kind::kUpdate && values.empty()) return true;
  if (!can_select() || !convert_bytes()) return false;
  if (!staging_.empty()) add_staged_columns();
  if (std::ranges::any_of(values, [&](const cdc::ColumnValue& value) { return column_at(0, value.column).identity_always; })) return false;
  const std::optional<std::string> statement = sql::bulk_statement(operation_, *this);
  if (!statement) return false;
  if (config_.create_tables || !staging_.empty()) create_missing_indexes(before_ddl);
  sql_.query(*statement);
  return true;
}

TargetTable& BulkWriter::live_table(std::size_t level) {
  const mirror::TargetName& name = operation_.tables.at(level)->target;
  return writer_.table(stored_name(name.schema), stored_name(name.table));
}

TargetTable& BulkWriter::table_at(std::size_t level) {
  return level == 0 && !staging_.empty() ? writer_.table("", staging_) : live_table(level);
}

const Column& BulkWriter::column_at(std::size_t level, const std::string& name) {
  const TargetTable& target = table_at(level);
  if (const Column* const found = target.column(stored_name(name))) return *found;
  throw ConnectorError("postgres.setup", fmt::format("table {} has no column {}", live_table(level).sql_name(), quote(name)),
                       {.hint = "Add the column, or set `create_tables` or `ignore_unknown_fields`."});
}

bool BulkWriter::convert_bytes() {
  const auto convert = [&](std::size_t level, const std::string& name, std::string& value) {
    return !live_table(level).has_text_column(stored_name(name)) || sql::BytesAsText::convert(*operation_.tables.at(level), name, value);
  };
  BulkChange& change = operation_.change;
  return std::ranges::all_of(change.values, [&](cdc::ColumnValue& value) { return convert(0, value.column, value.value); }) &&
         std::ranges::all_of(change.terms, [&](BulkChange::Term& term) { return convert(change.path.size(), term.column, term.value); });
}

// A staging table has no generated columns.
bool BulkWriter::can_select() {
  using Test = BulkChange::Term::Test;
  const auto can_test = [&](std::size_t level, const std::string& name, Test test) {
    const TargetTable& live = live_table(level);
    const Column* const column = live.column(stored_name(name));
    if (column == nullptr || (column->generated && level == 0 && !staging_.empty())) return false;
    return test == Test::kEqualIgnoringCase || (test == Test::kEqual ? !live.compares_loosely(*column) : sorts_by_value(*column));
  };
  const std::vector<BulkChange::Reference>& path = operation_.change.path;
  for (std::size_t level = 0; level < path.size(); ++level) {
    const Test test = path[level].ignores_case ? Test::kEqualIgnoringCase : Test::kEqual;
    if (!std::ranges::all_of(path[level].columns, [&](const std::string& name) { return can_test(level, name, test); }) ||
        !std::ranges::all_of(path[level].referenced, [&](const std::string& name) { return can_test(level + 1, name, test); })) {
      return false;
    }
  }
  return std::ranges::all_of(operation_.change.terms,
                             [&](const BulkChange::Term& term) { return can_test(path.size(), term.column, term.test); });
}

void BulkWriter::add_staged_columns() {
  RowChange every_column;
  for (const mirror::TrackedColumn& column : operation_.tables.at(0)->columns) {
    every_column.values.push_back({.name = stored_name(column.target_name())});
  }
  TargetTable& staged = table_at(0);
  staged.require_exists();
  staged.adapt_like(live_table(0), every_column);
  writer_.discard();  // the sets' knowledge of the table
}

std::string BulkWriter::literal(std::size_t level, const cdc::ColumnValue& value) {
  return value_literal(value.value, column_at(level, value.column), config_);
}

std::string BulkWriter::fold(const std::string& expression) {
  return fmt::format(R"(lower({}::text COLLATE "C"))", expression);
}

void BulkWriter::create_missing_indexes(const std::function<void()>& before_ddl) {
  for (const sql::Lookup& columns : sql::lookups_of(operation_)) create_missing_index(columns, before_ddl);
}

// An index with a folded column is recognized by its name, which survives renames of the table and its columns.
void BulkWriter::create_missing_index(const sql::Lookup& columns, const std::function<void()>& before_ddl) {
  std::string expressions;
  std::vector<std::string> plain_names;
  bool folds = false;
  cdc::Fingerprint identity;
  const std::vector<mirror::TrackedColumn>& tracked = operation_.tables.at(0)->columns;
  for (const sql::LookupColumn& lookup : columns) {
    const Column& found = column_at(0, lookup.name);
    append_item(expressions, lookup.folded ? fold(found.quoted) : found.quoted);
    plain_names.push_back(found.name);
    folds = folds || lookup.folded;
    const auto source = std::ranges::find(tracked, lookup.name, &mirror::TrackedColumn::target_name);
    identity.add(source == tracked.end() ? lookup.name : std::to_string(source->number)).add(lookup.folded ? 1 : 0);
  }
  TargetTable& target = table_at(0);
  if (expressions.empty() || !target.note_lookup(expressions)) return;
  if (folds) plain_names.clear();
  std::string names_json;
  JsonWriter(names_json, JsonWriter::Text::kUnchecked).strings(plain_names);
  const Rows lacking = sql_.query(kLacksIndex, {target.sql_name(), names_json});
  if (lacking.empty()) return;
  const std::string name = fmt::format("sluice_index_{:x}", identity.add(lacking.text(0, 0)).value());
  if (!sql_.query("SELECT FROM pg_class WHERE relname = $1", {name}).empty()) return;
  before_ddl();
  run_ddl(sql_, fmt::format("CREATE INDEX {} ON {} ({})", name, target.sql_name(), expressions));
}

}  // namespace sluice::postgres
