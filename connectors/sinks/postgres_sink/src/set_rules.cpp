// SPDX-License-Identifier: Apache-2.0
#include "set_rules.hpp"

#include <algorithm>
#include <charconv>

#include <fmt/format.h>

namespace sluice::postgres {
namespace {

// A B-tree entry holds 2704 bytes, and up to 32 columns of fixed size take at most 2048.
constexpr std::size_t kIndexedTextBytesMax = 512;

constexpr const char* kTableFacts = R"(
    SELECT c.oid,
      relkind = 'r' AND NOT row_security_active(c.oid) AND NOT relhasrules
      AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = c.oid AND tgenabled::text IN
        ('A', CASE current_setting('session_replication_role') WHEN 'replica' THEN 'R' ELSE 'O' END))
      AND (SELECT count(*) FILTER (WHERE indisunique) <= 1 AND bool_or(indisexclusion OR indisunique AND (
             NOT indimmediate OR NOT indisvalid OR indexprs IS NOT NULL OR indpred IS NOT NULL
             OR EXISTS (SELECT FROM pg_opclass o WHERE o.oid = ANY (indclass) AND NOT opcdefault)
             OR EXISTS (SELECT FROM pg_collation l WHERE l.oid = ANY (indcollation) AND NOT collisdeterministic))) IS NOT TRUE
           FROM pg_index WHERE indrelid = c.oid)
      AND NOT EXISTS (SELECT FROM pg_constraint k
        WHERE contype = 'c' AND (conrelid = c.oid OR contypid <> 0 AND a.has_own_type) AND EXISTS (
          SELECT FROM pg_depend WHERE classid = 'pg_constraint'::regclass AND objid = k.oid
            AND refclassid IN ('pg_proc'::regclass, 'pg_operator'::regclass))),
      a.row_bytes < 7000 AND NOT EXISTS (SELECT FROM pg_index
        WHERE indrelid = c.oid AND NOT (indisunique AND indnatts = indnkeyatts) AND (indexprs IS NOT NULL OR indpred IS NOT NULL
          OR (SELECT relam FROM pg_class x WHERE x.oid = indexrelid) <> (SELECT oid FROM pg_am WHERE amname = 'btree')
          OR EXISTS (SELECT FROM pg_attribute WHERE attrelid = indrelid AND attnum = ANY (indkey) AND attlen NOT BETWEEN 1 AND 64
                     AND (atttypid NOT IN ('text'::regtype, 'varchar'::regtype) OR attgenerated <> '')))),
      relchecks = 0 AND NOT relispartition
    FROM pg_class c, LATERAL (
      SELECT bool_or(atttypid >= 16384) AS has_own_type,
        sum(CASE WHEN attlen > 0 THEN attlen + 8 WHEN attstorage = 'p' THEN 8192 ELSE 32 END) AS row_bytes
      FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped) a
    WHERE c.oid = to_regclass($1))";

// Two texts can become one in another server encoding.
constexpr const char* kColumnFacts = R"(
    SELECT attname, format_type(base, -1),
      CASE WHEN base IN ('int2'::regtype, 'int4'::regtype, 'int8'::regtype) THEN 1
        WHEN base IN ('text'::regtype, 'varchar'::regtype, 'bpchar'::regtype) AND getdatabaseencoding() IN ('UTF8', 'SQL_ASCII')
          AND (SELECT collisdeterministic FROM pg_collation l WHERE l.oid = attcollation) THEN 2
        WHEN base = 'uuid'::regtype THEN 3 ELSE 0 END,
      (SELECT bool_or(attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1])) FROM pg_index WHERE indrelid = attrelid AND indisunique),
      attgenerated <> '', atthasdef OR attidentity <> '' OR base <> atttypid,
      attlen < 0 AND (SELECT bool_or(attnum = ANY (indkey)) FROM pg_index
                      WHERE indrelid = attrelid AND NOT (indisunique AND indnatts = indnkeyatts)),
      (SELECT k.oid >= 16384 AND castmethod = 'f' FROM pg_cast k WHERE castsource = 'text'::regtype AND casttarget = base),
      attnotnull, attgenerated = '' AND base = atttypid AND (atttypmod < 0 OR m.function IS NOT NULL), m.function,
      CASE WHEN m.takes_flag THEN atttypmod || ', false' ELSE atttypmod::text END,
      base, (SELECT CASE WHEN typreceive::oid <> 0 THEN typarray ELSE 0 END FROM pg_type t WHERE t.oid = base)
    FROM pg_attribute, LATERAL (
      WITH RECURSIVE chain(base, depth) AS (
        SELECT atttypid, 0
        UNION ALL SELECT (SELECT typbasetype FROM pg_type d WHERE d.oid = base), depth + 1 FROM chain WHERE base <> 0)
      SELECT base FROM chain WHERE base <> 0 ORDER BY depth DESC LIMIT 1) b
    LEFT JOIN LATERAL (
      SELECT format('%s.%I', pronamespace::regnamespace, proname) AS function, pronargs = 3 AS takes_flag
      FROM pg_cast JOIN pg_proc p ON p.oid = castfunc WHERE atttypmod >= 0 AND castsource = base AND casttarget = base) m ON true
    WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped)";

bool is_plain_integer(std::string_view text) {
  if (text == "0") return true;
  if (text.starts_with('-')) text.remove_prefix(1);
  return !text.empty() && text[0] != '0' && std::ranges::all_of(text, [](char c) { return c >= '0' && c <= '9'; });
}

bool is_plain_uuid(std::string_view text) {
  constexpr std::string_view kPattern = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";
  return std::ranges::equal(
      text, kPattern, [](char c, char wanted) { return wanted == '-' ? c == '-' : (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'); });
}

// char(n) ignores trailing spaces, and varchar(n) may cut them.
bool has_spelling(std::string_view text, KeySpelling spelling) {
  if (spelling == KeySpelling::kText) return !text.ends_with(' ');
  return spelling == KeySpelling::kInteger ? is_plain_integer(text) : is_plain_uuid(text);
}

}  // namespace

// A column of unknown spelling is left out, so changes that differ only in it keep their order.
bool SetStatement::identify(const Tuple& values, std::string& out) const {
  out.clear();
  for (const KeyColumn& column : key) {
    const Cell& cell = values[column.parameter];
    const Cell& assigned = values[column.assigned];
    if (cell.kind != Cell::Kind::kText || assigned.kind != Cell::Kind::kText || cell.text != assigned.text) return false;
    if (column.spelling == KeySpelling::kUnknown) continue;
    if (!has_spelling(cell.text, column.spelling)) return false;
    out.append(cell.text).push_back('\0');
  }
  return true;
}

std::int64_t SetStatement::rank(const Tuple& values) const {
  const KeyColumn& first = *std::ranges::min_element(key, {}, &KeyColumn::parameter);
  const std::string_view text = values[first.parameter].text;
  std::int64_t found = 0;
  if (first.spelling == KeySpelling::kInteger)
    return std::from_chars(text.data(), text.data() + text.size(), found).ec == std::errc() ? found : 0;
  for (std::size_t i = 0; i + 1 < sizeof(found); ++i) found = (found * 256) + (i < text.size() ? static_cast<unsigned char>(text[i]) : 0);
  return found;
}

bool SetStatement::can_check(const Tuple& values) const {
  std::size_t bytes = 0;
  for (const std::size_t parameter : indexed_texts) bytes += values[parameter].text.size();
  const auto is_null = [&](std::size_t parameter) { return values[parameter].kind != Cell::Kind::kText; };
  return !check_sql.empty() && std::ranges::none_of(not_null, is_null) && bytes <= kIndexedTextBytesMax;
}

void SetRules::expect(Connection& sql, const TargetTable& table) {
  for (const char* query : {kTableFacts, kColumnFacts}) sql.expect(query, {table.sql_name()});
}

SetRules::SetRules(Connection& sql, const TargetTable& table) : sql_name_(table.sql_name()) {
  expect(sql, table);
  const Rows facts = sql.read(kTableFacts, {sql_name_});
  reorders_ = !facts.empty() && facts.flag(0, 1);
  if (!reorders_) return;
  collapses_ = facts.flag(0, 2);
  only_casts_fail_ = facts.flag(0, 3);
  load_columns(sql.read(kColumnFacts, {sql_name_}));
}

void SetRules::load_columns(const Rows& rows) {
  for (int i = 0; i < rows.size(); ++i) {
    columns_[rows.text(i, 0)] = {
        .type = rows.text(i, 1),
        .spelling = static_cast<KeySpelling>(rows.number(i, 2)),
        .is_key = rows.flag(i, 3),
        .is_generated = rows.flag(i, 4),
        .has_default = rows.flag(i, 5),
        .is_indexed_text = rows.flag(i, 6),
        .has_own_cast = rows.flag(i, 7),
        .is_not_null = rows.flag(i, 8),
        .fit_function = rows.text(i, 10),
        .fit_arguments = rows.text(i, 11),
        .array_type = {.element = static_cast<Oid>(rows.number(i, 12)), .array = static_cast<Oid>(rows.number(i, 13))}};
    only_casts_fail_ = only_casts_fail_ && rows.flag(i, 9);
  }
}

std::optional<SetStatement> SetRules::plan(const Statement& row, const RowChange& change) const {
  if (!reorders_ || !row.is_plain() || change.changes_key) return std::nullopt;
  SetStatement set{.row = &row};
  const auto& parameters = row.parameters();
  for (std::size_t i = 0; i < parameters.size(); ++i) {
    const auto column = columns_.find(parameters[i].column);
    if (column == columns_.end() || column->second.has_own_cast) return std::nullopt;
    set.types.push_back(column->second.array_type);
    if (column->second.is_indexed_text) set.indexed_texts.push_back(i);
    if (column->second.is_not_null) set.not_null.push_back(i);
  }
  const bool inserts = change.operation == ChangeOperation::kInsert || change.operation == ChangeOperation::kUpsert;
  bool has_every_column = true;
  for (const auto& [name, column] : columns_) {
    if (column.is_generated || std::ranges::count(parameters, name, &Statement::Parameter::column) > 0) continue;
    // A default can depend on the order of the rows, as a sequence does.
    if (inserts && column.has_default) return std::nullopt;
    has_every_column = false;
  }
  if (!find_key(change, set)) return std::nullopt;
  if (change.operation != ChangeOperation::kInsert) write_sql(change, has_every_column, set);
  return set;
}

// The change must name exactly the columns of the unique index.
bool SetRules::find_key(const RowChange& change, SetStatement& set) const {
  const auto& parameters = set.row->parameters();
  const auto position = [&](const std::string& name, bool from_match) {
    const auto matches = [&](const Statement::Parameter& p) { return p.column == name && p.from_match == from_match; };
    return static_cast<std::size_t>(std::ranges::find_if(parameters, matches) - parameters.begin());
  };
  for (const auto& [name, column] : columns_) {
    if (!column.is_key) continue;
    const std::size_t parameter = position(name, /*from_match=*/change.operation != ChangeOperation::kUpsert);
    if (parameter == parameters.size() || std::ranges::count(change.match, name, &Field::name) == 0) return false;
    const std::size_t assigned = position(name, /*from_match=*/false);
    set.key.push_back(
        {.parameter = parameter, .assigned = assigned == parameters.size() ? parameter : assigned, .spelling = column.spelling});
  }
  if (change.operation == ChangeOperation::kInsert) return set.key.empty();
  return !change.match_whole_row && !set.key.empty() && set.key.size() == change.match.size();
}

// The subqueries hide the arrays' length from the planner, which would otherwise scan the whole table for a large set.
void SetRules::write_sql(const RowChange& change, bool has_every_column, SetStatement& set) const {
  std::string arrays;
  std::string names;
  std::string values;
  std::string assignments;
  std::string condition;
  std::string casts;
  std::size_t number = 0;
  for (const Statement::Parameter& parameter : set.row->parameters()) {
    append_item(arrays, fmt::format("unnest((SELECT ${0})) AS p{0}", ++number));
    const std::string name = quote(parameter.column);
    const ColumnFacts& column = columns_.at(parameter.column);
    const std::string value = fmt::format("changes.p{}::{}", number, column.type);
    if (parameter.from_match) {
      append_item(condition, fmt::format("target.{} = {}", name, value), " AND ");
      continue;
    }
    append_item(names, name);
    append_item(values, value);
    const std::string fitted =
        column.fit_function.empty() ? value : fmt::format("{}({}, {})", column.fit_function, value, column.fit_arguments);
    append_item(casts, fmt::format("count({})", fitted));
    append_item(assignments, fmt::format("{} = {}", name, value));
  }
  const std::string changes = fmt::format("(SELECT {}) AS changes", arrays);
  if (change.operation == ChangeOperation::kDelete) {
    set.sql = fmt::format("DELETE FROM ONLY {} AS target USING {} WHERE {}", sql_name_, changes, condition);
  } else if (change.operation == ChangeOperation::kUpdate) {
    set.sql = fmt::format("UPDATE ONLY {} AS target SET {} FROM {} WHERE {}", sql_name_, assignments, changes, condition);
  } else {
    const std::string insert =
        fmt::format("INSERT INTO {} AS target ({}) OVERRIDING SYSTEM VALUE SELECT {} FROM {}", sql_name_, names, values, changes);
    set.sql = insert + set.row->conflict_clause();
    if (has_every_column) set.update_sql = update_sql(set, changes, insert);
    // A constraint could combine a replaced value with a column that the upsert leaves alone.
    if (!collapses_ || !has_every_column) return;
    // The casts alone take a quarter of the time, because they do not look the rows up.
    set.check_sql = only_casts_fail_ ? fmt::format("SELECT {} FROM {}", casts, changes) : insert + " ON CONFLICT DO NOTHING";
  }
}

// ON CONFLICT locks each row before it updates it, which takes another WAL record. Here the INSERT runs only if a row is missing.
std::string SetRules::update_sql(const SetStatement& set, std::string_view changes, std::string_view insert) const {
  std::string assignments;
  std::string condition;
  std::size_t number = 0;
  for (const Statement::Parameter& parameter : set.row->parameters()) {
    const ColumnFacts& column = columns_.at(parameter.column);
    // The column may round such a key, so that it conflicts with a row that it does not equal.
    if (column.is_key && column.spelling == KeySpelling::kUnknown) return "";
    const std::string equation = fmt::format("{} = changes.p{}::{}", quote(parameter.column), ++number, column.type);
    if (column.is_key) append_item(condition, "target." + equation, " AND ");
    // An identity column cannot be assigned, and an equal text key can differ in its trailing spaces.
    if (!column.is_key || column.spelling == KeySpelling::kText) append_item(assignments, equation);
  }
  if (assignments.empty()) return "";
  return fmt::format(
      "WITH sluice_updated AS (UPDATE ONLY {} AS target SET {} FROM {} WHERE {} RETURNING 1) "
      "{} WHERE (SELECT count(*) FROM sluice_updated) < cardinality($1) ON CONFLICT DO NOTHING",
      sql_name_, assignments, changes, condition, insert);
}

}  // namespace sluice::postgres
