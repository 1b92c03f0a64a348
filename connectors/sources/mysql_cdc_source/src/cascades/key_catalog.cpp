// SPDX-License-Identifier: Apache-2.0
#include "cascades/key_catalog.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>
#include <mysqld_error.h>

#include "binlog/bytes.hpp"

namespace sluice::mysql_cdc {
namespace {

using Match = ForeignKey::Match;

// The collations of some languages equate ASCII letters, such as I and Y in Lithuanian, or do not pair i with I.
Match match_of_collation(std::string_view collation) {
  if (collation.ends_with("_bin")) return Match::kBinaryText;
  const std::string_view charset = take_until(collation, '_');
  if (charset == "latin1" && collation.starts_with("swedish")) return Match::kCaselessText;
  if (!charset.starts_with("utf8") && charset != "latin1" && charset != "ascii") return Match::kUnsupported;
  constexpr std::array kNeutral{"general_c", "general_nopad_", "unicode_", "0900_a", "uca1400_a", "uca1400_nopad_"};
  if (std::ranges::none_of(kNeutral, [&](const char* start) { return collation.starts_with(start); })) return Match::kUnsupported;
  return collation.ends_with("_ci") ? Match::kCaselessText : Match::kCasedText;
}

ForeignKey::Action action_of_rule(std::string_view rule) {
  using enum ForeignKey::Action;
  return rule == "CASCADE" ? kCascade : rule == "SET NULL" ? kSetNull : kNone;
}

std::string select_no_rows(std::string_view columns, const TableName& table) {
  return fmt::format("SELECT {} FROM {} LIMIT 0", columns, table.sql());
}

std::string key_columns_query(const Connection& sql, const TableName& table) {
  return fmt::format(
      "SELECT column_name, data_type, column_type, collation_name, generation_expression "
      "FROM information_schema.columns WHERE table_schema = {} AND table_name = {}",
      sql.literal(table.database), sql.literal(table.table));
}

}  // namespace

bool hides_cascades(const Server& server) {
  return server.variable("innodb_native_foreign_keys") != "OFF";
}

std::string select_check(const Connection& sql, std::string_view columns, const TableName& table) {
  return "PREPARE sluice_check FROM " + sql.literal(select_no_rows(columns, table));
}

void check_select(Server& server, std::string_view columns, const TableName& table) {
  Connection& sql = server.sql();
  try {
    sql.query(select_check(sql, columns, table));
  } catch (const mysql::ServerError& error) {
    if (error.number() != ER_MAX_PREPARED_STMT_COUNT_REACHED) throw;
    sql.query(select_no_rows(columns, table));
  }
}

mysql::Statements KeyCatalog::queries(const Connection& sql, const TableName& table) {
  return {"SHOW CREATE TABLE " + table.sql(), key_columns_query(sql, table)};
}

const std::string& KeyCatalog::statement(const TableName& table) {
  if (const auto found = statements_.find(table); found != statements_.end()) return found->second;
  std::string text;
  try {
    text = server_.sql().query("SHOW CREATE TABLE " + table.sql()).at(0).at(1);
  } catch (const mysql::ServerError& error) {
    // MariaDB has no other way to show the foreign keys.
    if (error.number() != ER_TABLEACCESS_DENIED_ERROR || server_.is_mariadb()) throw;
    check_select(server_, "1", table);
  }
  return statements_[table] = std::move(text);
}

void KeyCatalog::add_lineage(const TableName& table, std::vector<ForeignKey>& found) {
  if (!hides_cascades(server_)) return;
  std::set<TableName> seen{table};
  for (std::vector open{table}; !open.empty();) {
    const TableName next = std::move(open.back());
    open.pop_back();
    try {
      for (const ForeignKey& key : keys_of(next)) {
        found.push_back(key);
        if (seen.insert(key.parent).second) open.push_back(key.parent);
      }
    } catch (const mysql::ServerError& error) {
      if (error.number() != ER_NO_SUCH_TABLE && error.number() != ER_BAD_DB_ERROR) throw;
    }
  }
}

const std::vector<ForeignKey>& KeyCatalog::keys_of(const TableName& table) {
  if (const auto found = keys_.find(table); found != keys_.end()) return found->second;
  const std::vector<Token> tokens = sql::tokenize(statement(table), sql::Syntax::mysql_statement());
  std::vector<ForeignKey> keys = tokens.empty() ? visible_keys(table) : key_changes(Tokens(tokens), table).added;
  for (ForeignKey& key : keys) {
    key.parent = server_.fold(key.parent);
    classify(key);
  }
  return keys_[table] = std::move(keys);
}

// MySQL lists every key, but only the columns that the user may read. A key is whole if it has as many as the parent's index.
std::vector<ForeignKey> KeyCatalog::visible_keys(const TableName& table) {
  Connection& sql = server_.sql();
  const std::string where =
      fmt::format("constraint_schema = {} AND table_name = {}", sql.literal(table.database), sql.literal(table.table));
  const auto parts = sql.query(
      "SELECT constraint_name, column_name, referenced_column_name FROM information_schema.key_column_usage "
      "WHERE referenced_column_name IS NOT NULL AND " +
      where + " ORDER BY ordinal_position");
  std::vector<ForeignKey> keys;
  for (const auto& row : sql.query("SELECT constraint_name, unique_constraint_schema, referenced_table_name, delete_rule, update_rule, "
                                   "unique_constraint_name FROM information_schema.referential_constraints WHERE " +
                                   where + " ORDER BY 1")) {
    ForeignKey key{.child = table,
                   .name = lower_case(row.at(0)),
                   .parent = {row.at(1), row.at(2)},
                   .on_delete = action_of_rule(row.at(3)),
                   .on_update = action_of_rule(row.at(4))};
    if (key.on_delete == ForeignKey::Action::kNone && key.on_update == ForeignKey::Action::kNone) continue;
    for (const auto& part : parts) {
      if (part.at(0) != row[0]) continue;
      key.columns.push_back(lower_case(part.at(1)));
      key.referenced.push_back(lower_case(part.at(2)));
    }
    const auto index =
        sql.query(fmt::format("SELECT 1 FROM information_schema.statistics WHERE table_schema = {} AND table_name = {} AND index_name = {}",
                              sql.literal(row[1]), sql.literal(row[2]), sql.literal(row.at(5))));
    key.is_doubtful = index.empty() || index.size() != key.columns.size();
    if (key.is_doubtful) key.referenced.clear();
    keys.push_back(std::move(key));
  }
  return keys;
}

const KeyCatalog::KeyColumns& KeyCatalog::columns_of(const TableName& table) {
  if (const auto found = columns_.find(table); found != columns_.end()) return found->second;
  Connection& sql = server_.sql();
  KeyColumns columns;
  for (const auto& row : sql.query(key_columns_query(sql, table))) {
    columns[lower_case(row.at(0))] = {row.at(1), row.at(2), row.at(3), lower_case(row.at(4))};
  }
  return columns_[table] = std::move(columns);
}

void KeyCatalog::classify(ForeignKey& key) {
  const KeyColumns& own = columns_of(key.child);
  const KeyColumns& other = columns_of(key.parent);
  key.matches.assign(key.columns.size(), Match::kUnsupported);
  key.is_assignable = true;
  for (std::size_t i = 0; i < key.referenced.size(); ++i) {
    if (!own.contains(key.columns[i]) || !other.contains(key.referenced[i])) continue;
    const KeyColumn& child = own.at(key.columns[i]);
    const KeyColumn& parent = other.at(key.referenced[i]);
    const bool is_alike = child.data_type == parent.data_type;
    if (child.data_type.ends_with("char") && parent.data_type.ends_with("char")) {
      if (child.collation == parent.collation) key.matches[i] = match_of_collation(child.collation);
    } else if (child.data_type.ends_with("int") || child.data_type == "varbinary") {
      if (is_alike) key.matches[i] = Match::kValue;
    } else if (child.column_type == parent.column_type && child.data_type != "float" && child.data_type != "double") {
      key.matches[i] = Match::kValue;
    }
    const auto depends = [&](const auto& entry) { return entry.second.expression.find(quote_name(key.columns[i])) != std::string::npos; };
    // InnoDB can copy the padding of a CHAR.
    if (!is_alike || std::ranges::any_of(own, depends)) key.is_assignable = false;
  }
}

}  // namespace sluice::mysql_cdc
