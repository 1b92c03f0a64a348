// SPDX-License-Identifier: Apache-2.0
#include "schema_follower.hpp"

#include <mysqld_error.h>

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>

#include "connectors/lib/sql/reserved_names.hpp"
#include "lookup_indexes.hpp"

namespace sluice::mysql_sink {
namespace {

constexpr std::string_view kDropped = "the target table was dropped";
constexpr int kMariadbLacksCast = 4078;  // such as from INET4 to INET6

bool is_caused_by_rows(const mysql::ServerError& error) {
  return error.sqlstate().starts_with("22") || error.sqlstate().starts_with("23") || error.number() == WARN_DATA_TRUNCATED ||
         error.number() == ER_TRUNCATED_WRONG_VALUE_FOR_FIELD;
}

bool has_mariadb_types(const Connection& sql) {
  constexpr unsigned kFirstWithInet4 = 101000;
  return sql.is_mariadb() && sql.server_version() >= kFirstWithInet4;
}

// The name in a message such as: Invalid default value for 'name'
std::string column_in(std::string_view message) {
  message.remove_prefix(message.find('\'') + 1);
  return std::string(message.substr(0, message.rfind('\'')));
}

}  // namespace

SchemaFollower::SchemaFollower(Connection& sql, DdlConnection& ddl, const Settings& settings, std::string_view collation,
                               const sql::SchemaChange& change)
    : sql_(sql),
      ddl_(ddl),
      settings_(settings),
      given_(change),
      table_(quote_name(change.target.table)),
      options_{.collation = collation,
               .types = {.native_types = settings.native_types, .has_mariadb_types = settings.native_types && has_mariadb_types(sql)}} {
  cdc::Fingerprint columns;
  for (const sql::TrackedColumn& column : change.after) {
    columns.add(column.id).add(column.name).add(column.type).add(column.modifier).add(column.key ? 1 : 0);
  }
  note_ = {.from = fmt::format("{:x}", cdc::Fingerprint().add(change.revision).value()), .to = fmt::format("{:x}", columns.value())};
  JsonDocument document;
  for (const cdc::ColumnValue& initial : change.initial_values != nullptr ? *change.initial_values : std::vector<cdc::ColumnValue>()) {
    const JsonValue value = document.parse(initial.value);
    const auto column = std::ranges::find(change.after, initial.column, &sql::TrackedColumn::name);
    const TypeKind kind = column == change.after.end() ? TypeKind::kUnknown : column->exact_type().kind;
    if (!settings.create_tables || value.is_null()) continue;
    // The server would round such a default.
    if (kind == TypeKind::kDecimal && sql::fraction_digits(value.text()) > kDecimalScaleMax) continue;
    if (const auto flag = value.as_bool()) {
      options_.initial_values[initial.column] = *flag ? "1" : "0";
    } else if (value.kind() == JsonKind::kNumber || kind == TypeKind::kDecimal || kind == TypeKind::kString) {
      options_.initial_values[initial.column] = sql.literal(value.text());
    }
  }
}

// A table keeps a column that InnoDB has accepted under a reserved name.
void SchemaFollower::use_stored_names() {
  const auto is_reserved = [](const sql::TrackedColumn& column) { return sql::is_innodb_column(column.name); };
  if (std::ranges::none_of(before_, is_reserved) && std::ranges::none_of(after_, is_reserved)) return;
  std::optional<Table> table;
  if (state_) table.emplace(ddl_.catalog(), change_.target.table);
  for (auto* const columns : {&before_, &after_}) {
    for (sql::TrackedColumn& column : *columns) {
      if (!is_reserved(column)) continue;
      const Column* const present = table ? table->find(column.name) : nullptr;
      if (present != nullptr ? present->name.ends_with('_') : !is_document_id(column)) column.name = sql::unreserved_name(column.name);
    }
  }
}

std::string SchemaFollower::run(std::optional<TableState> state) {
  state_ = std::move(state);
  use_stored_names();
  for (bool done = false; !done;) done = state_ ? alter(TableState(*state_)) : create();
  return lost_;
}

bool SchemaFollower::create() {
  const std::string columns = column_list(change_.after, options_.collation, options_.types);
  const std::string statement = fmt::format("CREATE TABLE {} {}", table_, table_definition(columns, key_list(change_.after)));
  if (!given_.revision.empty()) lost_ = kDropped;
  if (settings_.create_tables) return execute(fmt::format("{} COLLATE={}", statement, options_.collation), "");
  throw ConnectorError(std::string(lost_.empty() ? "mysql.setup" : sql::kValuesLost), fmt::format("table {} does not exist", table_),
                       {.hint = fmt::format("Run {} on the target, or set `create_tables = true`.", statement)});
}

bool SchemaFollower::alter(const TableState& state) {
  // After DDL that outlasted its transaction, change_.before describes the table no longer.
  const bool repeated = state.note.from == note_.from;
  const std::vector<sql::TrackedColumn> unknown;
  const Table table(ddl_.catalog(), change_.target.table);
  const SchemaPlan plan(table, settings_, change_, repeated ? unknown : change_.before, options_);
  if (!plan.clauses().empty() && !locked_) return execute("", "");
  lost_ = change_.refills ? "" : find_loss(state, plan);
  if (plan.clauses().empty()) return true;
  const std::string drops = plan.retypes() ? drop_lookup_indexes() : "";
  if (!execute(fmt::format("ALTER TABLE {} {}{},", table_, drops, plan.clauses()), state.comment)) return false;
  note_filled(plan);
  return true;
}

void SchemaFollower::note_filled(const SchemaPlan& plan) {
  for (const std::string& column : plan.filled()) {
    ddl_.query(fmt::format("ALTER TABLE {} ALTER COLUMN {} SET DEFAULT NULL", table_, quote_name(column)));
    std::erase_if(*given_.initial_values, [&](const cdc::ColumnValue& initial) { return initial.column == column; });
  }
}

// Such an index may not suit a column's new type. The next change that needs it adds it again.
std::string SchemaFollower::drop_lookup_indexes() {
  std::string clauses;
  for (const auto& index : ddl_.query("SELECT DISTINCT index_name FROM information_schema.statistics WHERE table_schema = DATABASE() AND "
                                      "table_name = " +
                                      sql_.literal(change_.target.table))) {
    if (is_lookup_index(index.at(0))) clauses += fmt::format("DROP INDEX {}, ", quote_name(index[0]));
  }
  return clauses;
}

std::string SchemaFollower::find_loss(const TableState& state, const SchemaPlan& plan) {
  const bool is_known = !given_.revision.empty();
  const bool repeated = state.note.from == note_.from;
  if (repeated && is_known && (state.note.lost || state.note.to != note_.to))
    return "the target table was created or altered without its values";
  if (!is_known && given_.had_snapshot && !has_row("TRUE")) return "the sink did not receive its snapshot";
  if (is_known && !repeated && state.may_be_new_since(given_.revision) && !has_row("TRUE")) {
    return fmt::format("{} and created again, or was altered while it was empty", kDropped);
  }
  if ((plan.lost().empty() && plan.doubts().empty()) || !has_row("TRUE")) return "";
  for (const SchemaPlan::Doubt& doubt : plan.doubts()) {
    if (has_row(doubt.column + " IS NOT NULL") == doubt.has_values) continue;
    return fmt::format(fmt::runtime(doubt.has_values ? "the renamed column {} has no values at the target"
                                                     : "the new column {} already has values at the target"),
                       doubt.column);
  }
  return plan.lost();
}

bool SchemaFollower::has_row(const std::string& condition) {
  return !ddl_.query(fmt::format("SELECT 1 FROM {} WHERE {} LIMIT 1", table_, condition)).empty();
}

bool SchemaFollower::execute(const std::string& statement, std::string comment) {
  if (!std::exchange(locked_, true)) {
    state_ = ddl_.acquire(change_.target.table);
    return false;
  }
  note_.lost = !lost_.empty();
  try {
    ddl_.query(fmt::format("{} COMMENT={}", statement, sql_.literal(comment += note_.encode())));
    return true;
  } catch (const mysql::ServerError& error) {
    if (error.number() == ER_TOO_BIG_ROWSIZE && !std::exchange(options_.types.narrow_rows, true)) return false;
    if (error.number() == ER_INVALID_DEFAULT && options_.invalid_defaults.insert(column_in(error.what())).second) return false;
    const bool lacks_cast = sql_.is_mariadb() && error.number() == kMariadbLacksCast;
    if ((!is_caused_by_rows(error) && !lacks_cast) || !change_.refills || change_.shared || given_.keeps_rows || emptied_) throw;
    // The snapshot replaces the values that do not fit the new type, and the rows that do not fit the new key.
    emptied_ = std::exchange(options_.discards_values, true);
    if (emptied_) ddl_.query("DELETE FROM " + table_);
    return false;
  }
}

}  // namespace sluice::mysql_sink
