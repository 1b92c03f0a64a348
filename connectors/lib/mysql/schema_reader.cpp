// SPDX-License-Identifier: Apache-2.0
// Reads SHOW CREATE TABLE. information_schema hides constraints from a user who may only read, and mangles the text of expressions.
#include "connectors/lib/mysql/schema_reader.hpp"

#include <mysqld_error.h>

#include <algorithm>
#include <charconv>
#include <limits>

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>
#include <sluice/utf8.hpp>
#include "connectors/lib/cutover/batch.hpp"
#include "connectors/lib/cutover/translator.hpp"
#include "connectors/lib/mysql/cutover.hpp"
#include "connectors/lib/mysql/read_ahead.hpp"
#include "connectors/lib/mysql/value_survey.hpp"
#include "connectors/lib/sql/tokens/tokens.hpp"

namespace sluice::mysql {
namespace {

using sql::Token, sql::Tokens;

constexpr const char* kDefaultCollations = "SELECT character_set_name, default_collate_name FROM information_schema.character_sets";
constexpr const char* kLostCharacters = "The server prints `?` for some characters, so the value is not certain";

std::int64_t number_of(const Token& token) {
  std::int64_t number = std::numeric_limits<std::int64_t>::max();
  std::from_chars(token.text.data(), token.text.data() + token.text.size(), number);
  return number;
}

// A description cannot have a NUL character.
std::string comment_of(const Token& token) {
  return token.text.substr(0, token.text.find('\0'));
}

std::vector<std::string> texts_of(Tokens list) {
  std::vector<std::string> texts;
  for (Tokens item : list.items()) texts.push_back(item.take().text);
  return texts;
}

// Skips a literal, a call, or an expression in parentheses, and returns it.
std::string take_value(Tokens& in) {
  const Tokens start = in;
  in.accept("-");
  if (in.peek().text.starts_with('_') && in.peek().kind == Token::Kind::kWord) in.take();
  const Token* const first = in.peek().is("(") ? nullptr : &in.take();
  in.take_group();
  const std::string_view text = start.spelling_until(in);
  // MariaDB prints a binary value as it is.
  const bool is_binary = first != nullptr && (!is_utf8(text) || text.find('\0') != std::string_view::npos);
  return is_binary ? "0x" + cutover::hex_of(first->text) : std::string(text);
}

class TableReader {
 public:
  TableReader(Connection& sql, const std::string& name) : sql_(sql), name_(name) {}

  cutover::Table run(std::string_view create) {
    const std::vector<Token> tokens = sql::tokenize(create, sql::kPrintedByMysql);
    Tokens in(tokens);
    while (!in.empty() && !in.peek().is("(")) in.take();
    const Tokens body = in.take_group();
    read_options(in);
    for (Tokens item : body.items()) {
      if (item.peek().kind == Token::Kind::kQuotedName) {
        read_column(item);
      } else if (item.accept("constraint")) {
        read_constraint(item);
      } else {
        read_index(item);
      }
    }
    return std::move(table_);
  }

 private:
  void read_options(Tokens in) {
    while (!in.empty()) {
      if (in.accept("auto_increment =")) {
        next_value_ = number_of(in.take());
      } else if (in.accept("charset =")) {
        collation_ = default_collation(in.take().text);
      } else if (in.accept("comment =")) {
        table_.comment = comment_of(in.take());
      } else if (in.accept("collate =")) {
        collation_ = in.take().text;
      } else if (const Token& token = in.take(); token.kind != Token::Kind::kString && token.text.find("PARTITION") != std::string::npos) {
        return table_.notes.push_back({"The target is not partitioned", "partitions"});
      }
    }
  }

  std::string default_collation(const std::string& character_set) {
    for (const auto& row : sql_.query(kDefaultCollations)) {
      if (row.at(0) == character_set) return row.at(1);
    }
    return "";
  }

  void read_type(Tokens& in, cutover::Column& column) {
    const Tokens start = in;
    const std::string base = in.take().text;
    const Tokens arguments = in.take_group();
    in.accept("unsigned");
    in.accept("zerofill");
    const bool has_labels = base == "enum" || base == "set";
    column.type = has_labels ? base : start.spelling_until(in);
    if (cutover::is_text_type(column.type)) column.collation = collation_;
    if (has_labels) column.labels = texts_of(arguments);
    const auto is_uncertain = [](const std::string& label) { return label.find_first_of(std::string_view("?\0", 2)) != std::string::npos; };
    if (std::ranges::none_of(column.labels, is_uncertain)) return;
    column.labels.clear();
    table_.notes.push_back({kLostCharacters, "labels of " + column.name});
  }

  // MariaDB prints `?` for a character outside utf8mb3, but computes the real value.
  void read_default(Tokens& in, cutover::Column& column) {
    const bool is_uncertain = sql_.is_mariadb() && in.peek().kind == Token::Kind::kString && in.peek().text.find('?') != std::string::npos;
    column.default_value = take_value(in);
    if (column.default_value == "NULL") column.default_value.clear();
    if (!is_uncertain || !cutover::is_text_type(column.type)) return;
    const auto rows = sql_.query(fmt::format("SELECT HEX(CONVERT(DEFAULT(t.{}) USING utf8mb4)) FROM (SELECT 1) one LEFT JOIN {} t ON FALSE",
                                             quote_name(column.name), quote_name(name_)));
    column.default_value = rows.at(0).at(0).empty() ? "" : "0x" + rows[0][0];
    if (column.default_value.empty()) table_.notes.push_back({kLostCharacters, "default of " + column.name});
  }

  void read_column(Tokens in) {
    cutover::Column column{.name = in.take().text};
    read_type(in, column);
    while (!in.empty()) {
      const Tokens start = in;
      if (in.accept("character set")) {
        column.collation = default_collation(in.take().text);
      } else if (in.accept("collate")) {
        column.collation = in.take().text;
      } else if (in.accept("not null")) {
        column.not_null = true;
      } else if (in.accept("default")) {
        read_default(in, column);
      } else if (in.accept("on update")) {
        column.updates_to_now = !take_value(in).empty();
      } else if (in.accept("auto_increment")) {
        column.sequence = {.kind = cutover::Sequence::Kind::kIdentity, .last_value = next_value_};
      } else if (in.accept("generated always as")) {
        column.generated = take_value(in);
      } else if (in.accept("comment")) {
        column.comment = comment_of(in.take());
        column.attributes.append(" ").append(start.spelling_until(in));
      } else if (in.accept("check")) {
        table_.checks.push_back({{.name = column.name + "_check", .name_is_shared = true}, std::string(in.take_group().spelling())});
        if (table_.checks.back().expression == fmt::format("json_valid({})", quote_name(column.name))) column.type = "json";
        if (column.type != "json") column.attributes.append(" ").append(start.spelling_until(in));
      } else if (!in.accept("null")) {
        column.attributes.append(" ").append(in.take().spelling);
      }
    }
    table_.columns.push_back(std::move(column));
  }

  void read_index(Tokens in) {
    cutover::Index index;
    index.primary = in.accept("primary");
    index.unique = index.primary || in.accept("unique");
    if (!index.unique && !in.peek().is("key")) index.method = sql::lower_case(in.take().text);
    if (!in.accept("key")) return table_.notes.push_back({"This kind of constraint is not translated", index.method});
    index.name = index.primary ? "PRIMARY" : in.take().text;
    for (Tokens item : in.take_group().items()) {
      cutover::IndexPart& part = index.parts.emplace_back();
      if (item.peek().is("(")) {
        part.expression = item.take_group().spelling();
      } else {
        part.column = item.take().text;
        if (item.peek().is("(")) part.prefix = number_of(item.take_group().peek());
      }
      part.descending = item.accept("desc");
      // MariaDB prints the size of a bounding box.
      if (index.method == "spatial") part.prefix = 0;
    }
    table_.indexes.push_back(std::move(index));
  }

  void read_constraint(Tokens in) {
    const cutover::Named named{.name = in.take().text};
    if (in.accept("check")) {
      const std::string expression(in.take_group().spelling());
      // MySQL does not apply such a check at the source either.
      if (in.spelling().find("NOT ENFORCED") == std::string_view::npos) table_.checks.push_back({named, expression});
      return;
    }
    in.accept("foreign key");
    cutover::ForeignKey key{named, texts_of(in.take_group())};
    in.accept("references");
    key.parent = in.take().text;
    if (in.accept(".")) key.parent_schema = std::exchange(key.parent, in.take().text);
    key.parent_columns = texts_of(in.take_group());
    while (in.accept("on")) {
      std::string& action = in.take().is("delete") ? key.on_delete : key.on_update;
      action = in.take().text;
      if (action == "SET" || action == "NO") action += ' ' + in.take().text;
      // InnoDB treats these alike.
      if (action == "RESTRICT" || action == "SET DEFAULT") action = "NO ACTION";
    }
    table_.foreign_keys.push_back(std::move(key));
  }

  Connection& sql_;
  const std::string& name_;
  cutover::Table table_{.dialect = cutover::Dialect::kMysql};
  std::int64_t next_value_ = 1;
  std::string collation_;
};

// Whether the user has the privilege on the whole of the current database. Names with wildcards are not resolved.
bool has_privilege(const Connection::Rows& grants, std::string_view privilege, const std::string& database) {
  return std::ranges::any_of(grants, [&](const std::vector<std::string>& row) {
    std::string grant = row.at(0);
    std::erase(grant, '\\');
    const std::size_t on = std::min(grant.find(" ON *.* TO "), grant.find(fmt::format(" ON {}.* TO ", quote_name(database))));
    return on != std::string::npos && std::min(grant.find(privilege), grant.find("ALL PRIVILEGES")) < on;
  });
}

// The server hides an object from a user who has no privilege on it.
void read_database(Connection& sql, std::vector<cutover::Note>& notes) {
  // A UNION of these names fails with lower_case_table_names, which gives some of them an explicit collation.
  Statements queries{"SHOW GRANTS", "SELECT DATABASE()"};
  std::vector<std::pair<const char*, std::size_t>> lists;
  const auto list = [&](const char* reason, const char* column, const char* rows) {
    lists.emplace_back(reason, queries.size());
    queries.push_back(fmt::format("SELECT {} FROM information_schema.{} ORDER BY 1", column, rows));
  };
  list("Events are not translated", "event_name", "events WHERE event_schema = DATABASE()");
  list("No column takes its values from the sequence", "table_name", "tables WHERE table_schema = DATABASE() AND table_type = 'SEQUENCE'");
  list("Routines are not translated", "routine_name", "routines WHERE routine_schema = DATABASE()");
  list("Views are not translated", "table_name", "tables WHERE table_schema = DATABASE() AND table_type = 'VIEW'");
  const std::vector<Connection::Result> results = sql.query_together(queries);
  for (const auto& [reason, index] : lists) {
    for (const auto& row : results[index].rows) notes.push_back({reason, row.at(0)});
  }
  const Connection::Rows& grants = results[0].rows;
  const std::string& database = results[1].rows.at(0).at(0);
  for (const auto& [privilege, objects] :
       {std::pair("TRIGGER", "triggers"), std::pair("EXECUTE", "routines"), std::pair("EVENT", "events")}) {
    if (has_privilege(grants, privilege, database)) continue;
    notes.push_back({"The source's user cannot see whether these exist", fmt::format("{} of {} (needs {})", objects, database, privilege)});
  }
}

std::string visible_columns_query(const std::string& table) {
  return "SHOW COLUMNS FROM " + quote_name(table);
}

// For the leading tables that share a database. ValueSurvey asks the first two.
std::vector<Statements> queries_of_database(const Connection& sql, std::span<const CapturedTable> tables) {
  std::vector<Statements> groups(1, Statements{"SELECT DATABASE()", "SHOW TABLES"});
  for (const CapturedTable& table : tables) {
    if (table.database != tables.front().database) break;
    groups.emplace_back(schema_queries(sql, table.name)).push_back(visible_columns_query(table.name));
  }
  return groups;
}

}  // namespace

cutover::Table parse_create_table(Connection& sql, const std::string& name, std::string_view statement) {
  return TableReader(sql, name).run(statement);
}

Statements schema_queries(const Connection& sql, const std::string& name) {
  return {kDefaultCollations, "SHOW CREATE TABLE " + quote_name(name),
          "SELECT trigger_name FROM information_schema.triggers WHERE event_object_schema = DATABASE() AND event_object_table = " +
              sql.literal(name) + " ORDER BY 1"};
}

cutover::Table read_schema(Connection& sql, const std::string& name, bool with_database) {
  const Statements queries = schema_queries(sql, name);
  const ReadAhead ahead(sql, queries);
  std::string create;
  try {
    create = sql.query(queries[1]).at(0).at(1);
  } catch (const ServerError& error) {
    if (error.number() == ER_NO_SUCH_TABLE) compare::reject_request(fmt::format("there is no table {}", name));
    if (error.number() != ER_TABLEACCESS_DENIED_ERROR) throw;
    throw RecordError("mirror.compare", error.what(),
                      {.hint = fmt::format("Run GRANT REFERENCES ON {} TO the connector's user. It reveals no rows.", quote_name(name))});
  }
  cutover::Table table = parse_create_table(sql, name, create);
  for (const auto& row : sql.query(queries[2])) {
    table.notes.push_back({"Triggers and rules are not translated", "trigger " + row.at(0)});
  }
  if (with_database) read_database(sql, table.database_notes);
  return table;
}

std::string describe_schema(Connection& sql, const Context& context, const ActionRequest& request, const FindTable& find,
                            const std::string& main_database) {
  JsonDocument document;
  const JsonValue arguments = document.parse(request.arguments);
  std::vector<CapturedTable> tables;
  cutover::for_each_table(arguments, [&](JsonValue item) {
    tables.push_back(find(compare::text_argument(item["schema"], "schema"), compare::text_argument(item["name"], "name")));
  });
  ValueSurvey survey(sql, context);
  std::optional<ReadAhead> ahead;
  std::size_t next = 0;
  return cutover::respond_to_tables(arguments, [&](JsonValue item) {
    const std::string schema(item["schema"].text());
    const CapturedTable& found = tables[next];
    if (next == 0 || tables[next - 1].database != found.database) {
      ahead.reset();
      // MySQL caches AUTO_INCREMENT. MariaDB skips the comment.
      sql.query("SET lock_wait_timeout = 10 /*!80003 , information_schema_stats_expiry = 0 */");
      sql.query("USE " + quote_name(found.database));
      ahead.emplace(sql, queries_of_database(sql, std::span(tables).subspan(next)));
    }
    ++next;
    cutover::Table table = read_schema(sql, found.name, item["with_database"].as_bool().value_or(false));
    std::set<std::string> captured;
    for (const auto& row : sql.query(visible_columns_query(found.name))) {
      if (!found.hides || !found.hides(row.at(0))) captured.insert(row.at(0));
    }
    table.keep_columns(captured);
    if (arguments["survey"].as_bool().value_or(false) || item["survey"].as_bool().value_or(false)) survey.add_to(table, found.name);
    for (cutover::ForeignKey& key : table.foreign_keys) {
      if (key.parent_schema.empty()) key.parent_schema = schema;
      if (key.parent_schema == main_database) key.parent_schema.clear();
    }
    return table.to_json();
  });
}

}  // namespace sluice::mysql
