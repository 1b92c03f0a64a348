// SPDX-License-Identifier: Apache-2.0
#include "staging.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <sluice/values/storage.hpp>

#include "connectors/lib/mysql/private_table.hpp"
#include "connectors/lib/sql/key_order.hpp"
#include "table_state.hpp"

namespace sluice::mysql_sink {
namespace {

constexpr std::string_view kNotePrefix = "drop ";

std::string define_like(const Table::Definition& target) {
  const bool collates = !target.collation.empty() && target.type.name != "json";
  // Without the explicit NULL, an old server gives a TIMESTAMP automatic values.
  return fmt::format("{} {}{}{} {}", target.column.quoted, target.type.name, collates ? " COLLATE " : "", collates ? target.collation : "",
                     target.nullable ? "NULL" : "NOT NULL");
}

}  // namespace

std::string Staging::where_note(const std::string& table) const {
  return fmt::format("WHERE connector = {} AND queue = {}", sql_.literal(context_.connector_key()),
                     sql_.literal(std::string(kNotePrefix) + table));
}

// Columns that only the target has are left out, so that they keep their defaults.
void Staging::begin(const sql::TrackedTable& tracked) {
  ddl_.acquire(tracked.target.table);
  followed_.erase(tracked.target.table);
  const std::string name = sql::staging_table(tracked.target);
  const Table& live = writer_.table(tracked.target.table);
  std::string columns;
  bool has_nullable_key = false;
  for (const sql::TrackedColumn& column : tracked.columns) {
    const Table::Definition* const target = live.definition(column.name);
    if (target == nullptr || target->column.generated) continue;
    sql::append_item(columns, define_like(*target));
    has_nullable_key = has_nullable_key || (column.key && target->nullable);
    const Column* const originals = target->column.originals;
    if (originals != nullptr && std::ranges::count(tracked.columns, originals->name, &sql::TrackedColumn::name) == 0)
      sql::append_item(columns, define_like(*live.definition(originals->name)));
  }
  std::string key;
  for (const sql::TrackedColumn& column : sql::ordered_key(tracked.columns)) sql::append_item(key, live.require(column.name).quoted);
  if (has_nullable_key) sql::append_item(columns, fmt::format("UNIQUE sluice_key ({})", key));
  sql_.query(fmt::format("DELETE FROM {} {}", sql::kHeldTable, where_note(name)));
  if (TableState::read(sql_, name)) ddl_.query("DROP TABLE " + name);
  mysql::create_private_table(ddl_.connection(), {.name = name, .definitions = columns, .primary_key = has_nullable_key ? "" : key});
  writer_.forget(name);
  add_derived(tracked, live);
}

void Staging::add_derived(const sql::TrackedTable& tracked, const Table& live) {
  if (tracked.derived.empty()) return;
  const std::string name = sql::staging_table(tracked.target);
  const Table staged(ddl_.catalog(), name);
  std::string clauses;
  for (const auto& [column, inputs] : tracked.derived) {
    const Table::Definition* const wanted = live.definition(column);
    if (wanted != nullptr && !wanted->column.generated && staged.find(column) == nullptr)
      sql::append_item(clauses, "ADD " + define_like(*wanted));
  }
  if (clauses.empty()) return;
  writer_.flush();
  ddl_.acquire(tracked.target.table);
  ddl_.query(fmt::format("ALTER TABLE {} {}", name, clauses));
  writer_.forget(name);
}

void Staging::follow(const sql::TargetName& target) {
  if (checked_.contains(target.table)) return;
  const Table& live = writer_.table(target.table);
  std::string columns;
  for (const auto& [lower_name, column] : live.definitions()) sql::append_item(columns, define_like(column));
  // Reading the staging table's definition takes a second connection on MySQL.
  if (followed_[target.table] != columns) alter_like(live, target);
  followed_[target.table] = columns;
  checked_.insert(target.table);
}

void Staging::alter_like(const Table& live, const sql::TargetName& target) {
  const std::string name = sql::staging_table(target);
  const Table staged(ddl_.catalog(), name);
  std::string clauses;
  for (const auto& [lower_name, column] : staged.definitions()) {
    const Table::Definition* const wanted = live.definition(lower_name);
    if (wanted == nullptr) continue;
    Table::Definition like = *wanted;
    like.nullable = like.nullable && !column.column.is_key;
    if (define_like(like) != define_like(column)) sql::append_item(clauses, "MODIFY " + define_like(like));
  }
  // A source adds a column of originals at the first value that needs it.
  for (const auto& [lower_name, column] : live.definitions()) {
    if (lower_name.starts_with(values::kOriginalPrefix) && staged.definition(lower_name) == nullptr)
      sql::append_item(clauses, "ADD " + define_like(column));
  }
  if (!clauses.empty()) {
    writer_.flush();
    ddl_.acquire(target.table);
    ddl_.query(fmt::format("ALTER TABLE {} {}", name, clauses));
    writer_.forget();
  }
}

void Staging::write(const sql::TargetName& target, RowChange& change) {
  follow(target);
  const rows::Description& row = writer_.describer().describe(change);
  writer_.prepare(writer_.table(target.table), change, row);
  const Table& staged = writer_.table(sql::staging_table(target));
  for (std::vector<Field>* const fields : {&change.values, &change.match}) {
    for (Field& field : *fields) {
      field.column = staged.find(field.name);
      if (field.column != nullptr) continue;
      throw ConnectorError("mysql.setup", fmt::format("column {} was added during the snapshot", quote_name(field.name)),
                           {.hint = "Start the snapshot again."});
    }
  }
  writer_.write(staged, change, row);
}

// Replacing a changed row avoids conflicts in other unique indexes. Foreign keys are off.
void Staging::finish(const sql::TrackedTable& tracked) {
  follow(tracked.target);
  const Table& live = writer_.table(tracked.target.table);
  const Table& staged = writer_.table(sql::staging_table(tracked.target));
  std::string names;
  std::string values;
  std::string same_values;
  std::string digests;
  for (const auto& [name, definition] : staged.definitions()) {
    if (live.find(name) == nullptr) continue;
    sql::append_item(names, definition.column.quoted);
    sql::append_item(values, "s." + definition.column.quoted);
    const std::string_view test =
        definition.collation.empty() ? " AND t.{0} <=> s.{0}" : " AND CAST(t.{0} AS BINARY) <=> CAST(s.{0} AS BINARY)";
    same_values += fmt::format(fmt::runtime(test), definition.column.quoted);
    // The text of a FLOAT has only six digits.
    sql::append_item(digests, fmt::format("IFNULL(SHA2(CAST({}{} AS BINARY), 256), '')", definition.column.quoted,
                                          definition.type.base == "float" ? " + 0e0" : ""));
  }
  std::string same_key;
  std::string key;
  for (const sql::TrackedColumn& column : tracked.columns) {
    if (!column.key) continue;
    key = live.require(column.name).quoted;
    sql::append_item(same_key, fmt::format("t.{0} = s.{0}", key), " AND ");
  }
  const std::string insert = fmt::format("INSERT INTO {} ({}) SELECT {} FROM {} s", live.quoted(), names, values, staged.quoted());
  const auto is_own = [&](const auto& entry) { return !entry.second.column.generated && staged.find(entry.first) == nullptr; };
  if (key.empty() && !digests.empty() && std::ranges::any_of(live.definitions(), is_own)) {
    // Rows that the source has as often as the target stay, with the values of the target's own columns.
    const std::string digest = fmt::format("UNHEX(SHA2(CONCAT_WS(',', {}), 256))", digests);
    sql_.query(fmt::format(
        "DELETE t FROM {0} t JOIN (SELECT d AS sluice_digest FROM (SELECT {2} d, 1 n FROM {0} UNION ALL SELECT {2}, -1 FROM {1}) u "
        "GROUP BY d HAVING SUM(n) <> 0) changed ON sluice_digest = {2}",
        live.quoted(), staged.quoted(), digest));
    sql_.query(
        fmt::format("{0} LEFT JOIN (SELECT DISTINCT {2} AS sluice_digest FROM {1}) kept ON sluice_digest = {2} WHERE sluice_digest IS NULL",
                    insert, live.quoted(), digest));
  } else if (key.empty()) {
    sql_.query_together({"DELETE FROM " + live.quoted(), insert});
  } else {
    sql_.query_together({fmt::format("DELETE t FROM {} t LEFT JOIN {} s ON {}{} WHERE s.{} IS NULL", live.quoted(), staged.quoted(),
                                     same_key, same_values, key),
                         fmt::format("{} LEFT JOIN {} t ON {} WHERE t.{} IS NULL", insert, live.quoted(), same_key, key)});
  }
  drop(tracked.target);
}

void Staging::drop(const sql::TargetName& target) {
  sql_.query(fmt::format("INSERT INTO {} (connector, queue, seq, records) VALUES ({}, '{}{}', 0, '') ON DUPLICATE KEY UPDATE seq = seq",
                         sql::kHeldTable, sql_.literal(context_.connector_key()), kNotePrefix, sql::staging_table(target)));
  may_have_notes_ = true;
}

void Staging::clean_up() {
  if (!std::exchange(may_have_notes_, false)) return;
  const auto notes = sql_.query(fmt::format("SELECT queue FROM {} WHERE connector = {} AND queue LIKE '{}sluice_reload_%' AND seq = 0",
                                            sql::kHeldTable, sql_.literal(context_.connector_key()), kNotePrefix));
  for (const auto& note : notes) {
    const std::string name = note.at(0).substr(kNotePrefix.size());
    try {
      // The row's lock keeps another worker from starting a reload meanwhile.
      const auto results = sql_.query_together({"BEGIN", fmt::format("DELETE FROM {} {}", sql::kHeldTable, where_note(name))});
      if (results.back().matched_rows > 0) ddl_.query("DROP TABLE IF EXISTS " + quote_name(name));
      sql_.query("COMMIT");
    } catch (const mysql::ServerError& error) {
      sql_.query("ROLLBACK");
      context_.log(LogLevel::kWarn, fmt::format("cannot drop the staging table {}: {}", name, error.what()));
    }
  }
}

}  // namespace sluice::mysql_sink
