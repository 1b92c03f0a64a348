// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/postgres/schema_reader.hpp"

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>
#include "connectors/lib/cutover/batch.hpp"
#include "connectors/lib/postgres/cutover.hpp"
#include "connectors/lib/postgres/pipeline.hpp"

namespace sluice::postgres {
namespace {

using cutover::Sequence;

// A column inherits NOT NULL and the default of its domain.
constexpr const char* kColumnsQuery = R"(
    WITH RECURSIVE base AS (
      SELECT attnum AS number, atttypid AS type, atttypmod AS modifier, attnotnull AS required,
        pg_get_expr(adbin, adrelid) COLLATE "C" AS value
      FROM pg_attribute LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
      WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped
      UNION ALL SELECT number, typbasetype, typtypmod, required OR typnotnull, coalesce(value, typdefault COLLATE "C")
      FROM base JOIN pg_type ON oid = type AND typtype = 'd')
    SELECT attname, CASE typtype WHEN 'e' THEN 'enum' ELSE format_type(t.oid, modifier) END,
      (SELECT collname FROM pg_collation WHERE oid = attcollation AND attcollation <> typcollation),
      (SELECT json_agg(enumlabel ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid = t.oid), required, value, attgenerated <> ''
    FROM base JOIN pg_type t ON t.oid = type AND typtype <> 'd' JOIN pg_attribute ON attrelid = $1 AND attnum = number ORDER BY number)";

// The sequence of an identity, or of a default that is only a call of nextval. A limit that follows from the type is left out.
constexpr const char* kColumnSequencesQuery = R"(
    SELECT attname, attidentity, owner.objid IS NOT NULL, nspname, relname, has_sequence_privilege(c.oid, 'SELECT'), seqincrement, seqstart,
      CASE WHEN seqincrement > 0 THEN nullif(seqmin, 1) WHEN seqmin NOT IN (-32768, -2147483648, -9223372036854775808) THEN seqmin END,
      CASE WHEN seqincrement < 0 THEN nullif(seqmax, -1) WHEN seqmax NOT IN (32767, 2147483647, 9223372036854775807) THEN seqmax END,
      seqcycle
    FROM (SELECT adnum AS number, refobjid AS sequence FROM pg_attrdef a JOIN pg_depend ON objid = a.oid
          WHERE adrelid = $1 AND classid = 'pg_attrdef'::regclass AND refclassid = 'pg_class'::regclass
            AND pg_get_expr(adbin, adrelid) = format('nextval(%L::regclass)', refobjid::regclass)
          UNION SELECT refobjsubid, objid FROM pg_depend
          WHERE refobjid = $1 AND classid = 'pg_class'::regclass AND refclassid = 'pg_class'::regclass AND deptype = 'i') used
      JOIN pg_sequence ON seqrelid = sequence JOIN pg_class c ON c.oid = sequence JOIN pg_namespace n ON n.oid = relnamespace
      JOIN pg_attribute ON attrelid = $1 AND attnum = number
      LEFT JOIN pg_depend owner ON classid = 'pg_class'::regclass AND objid = sequence AND refobjid = $1 AND refobjsubid = number)";

// One row for each column of each index. A collation of its own makes a part an expression.
constexpr const char* kIndexPartsQuery = R"(
    SELECT relname, amname, pg_get_expr(indpred, indrelid), indisprimary, indisunique, k.oid IS NOT NULL, condeferrable, condeferred,
      (to_jsonb(i)->>'indnullsnotdistinct')::boolean, n >= indnkeyatts, attname,
      CASE WHEN indkey[n] = 0 THEN pg_get_indexdef(indexrelid, n + 1, false)
           WHEN indcollation[n] NOT IN (0, attcollation) THEN format('%I COLLATE %I', attname, collname) END,
      (SELECT opcname FROM pg_opclass WHERE oid = indclass[n] AND NOT opcdefault), indoption[n] & 1 = 1, indoption[n] & 3 IN (1, 2)
    FROM pg_index i JOIN pg_class c ON c.oid = indexrelid JOIN pg_am m ON m.oid = relam CROSS JOIN generate_series(0, indnatts - 1) n
      LEFT JOIN pg_attribute ON attrelid = indrelid AND attnum = indkey[n] LEFT JOIN pg_collation l ON l.oid = indcollation[n]
      LEFT JOIN pg_constraint k ON conindid = indexrelid AND contype IN ('p', 'u')
    WHERE indrelid = $1 AND indisvalid AND NOT indisexclusion ORDER BY indisprimary DESC, relname, n)";

// A foreign key to a partitioned table has a further constraint for each partition.
constexpr const char* kConstraintsQuery = R"(
    SELECT conname, condeferrable, condeferred, convalidated, pg_get_expr(conbin, conrelid), nspname, relname, confupdtype, confdeltype,
      confmatchtype = 'f',
      (SELECT json_agg(attname ORDER BY n) FROM unnest(conkey) WITH ORDINALITY u(number, n)
       JOIN pg_attribute ON attrelid = conrelid AND attnum = number),
      (SELECT json_agg(attname ORDER BY n) FROM unnest(confkey) WITH ORDINALITY u(number, n)
       JOIN pg_attribute ON attrelid = confrelid AND attnum = number)
    FROM pg_constraint k LEFT JOIN pg_class c ON c.oid = confrelid LEFT JOIN pg_namespace s ON s.oid = relnamespace
    WHERE conrelid = $1 AND contype IN ('c', 'f') AND to_jsonb(k)->>'confdelsetcols' IS NULL
      AND NOT EXISTS (SELECT FROM pg_constraint p WHERE p.oid = k.conparentid AND p.conrelid = k.conrelid)
    ORDER BY conname)";

constexpr const char* kTableNotesQuery = R"(
    SELECT 'Triggers and rules are not translated', 'trigger ' || tgname FROM pg_trigger WHERE tgrelid = $1 AND NOT tgisinternal
    UNION ALL SELECT 'Triggers and rules are not translated', 'rule ' || rulename FROM pg_rewrite WHERE ev_class = $1
    UNION ALL SELECT 'Row security is not translated', 'policy ' || polname FROM pg_policy WHERE polrelid = $1
    UNION ALL SELECT 'The target is not partitioned', 'partitions' FROM pg_class WHERE oid = $1 AND relkind = 'p'
    UNION ALL SELECT 'This kind of constraint is not translated', 'constraint ' || conname FROM pg_constraint k
      WHERE conrelid = $1 AND (contype = 'x' OR to_jsonb(k)->>'confdelsetcols' IS NOT NULL)
    UNION SELECT 'This kind of constraint is not translated', format('constraint %s of domain %s', conname, typname)
      FROM pg_attribute JOIN pg_type t ON t.oid = atttypid JOIN pg_constraint ON contypid = t.oid AND contype = 'c' WHERE attrelid = $1
    ORDER BY 1, 2)";

constexpr const char* kSchemaNotesQuery = R"(
    SELECT reason, object FROM (
      SELECT 'Views are not translated', relname::text, oid FROM pg_class WHERE relnamespace = $1 AND relkind IN ('v', 'm')
      UNION ALL SELECT 'Routines are not translated', proname::text, oid FROM pg_proc WHERE pronamespace = $1
      UNION ALL SELECT 'No column takes its values from the sequence', relname::text, c.oid FROM pg_class c
        WHERE relnamespace = $1 AND relkind = 'S' AND NOT EXISTS (
          SELECT FROM pg_depend WHERE (refobjid = c.oid AND classid = 'pg_attrdef'::regclass) OR (objid = c.oid AND deptype = 'i'))
      ) found(reason, object, id)
    WHERE NOT EXISTS (SELECT FROM pg_depend WHERE objid = id AND deptype = 'e') GROUP BY 1, 2 ORDER BY 1, 2)";

std::vector<std::string> texts_of(const Rows& rows, int row, int column) {
  if (rows.is_null(row, column)) return {};
  JsonDocument document;
  return compare::texts_argument(document.parse(rows.view(row, column)), "names");
}

std::vector<cutover::Column> read_columns(const Rows& rows) {
  std::vector<cutover::Column> columns;
  for (int i = 0; i < rows.size(); ++i) {
    cutover::Column& column = columns.emplace_back(cutover::Column{.name = rows.text(i, 0),
                                                                   .type = rows.text(i, 1),
                                                                   .collation = rows.text(i, 2),
                                                                   .labels = texts_of(rows, i, 3),
                                                                   .not_null = rows.flag(i, 4)});
    (rows.flag(i, 6) ? column.generated : column.default_value) = rows.text(i, 5);
  }
  return columns;
}

void read_sequences(const Rows& rows, std::vector<cutover::Column>& columns) {
  using enum Sequence::Kind;
  for (int i = 0; i < rows.size(); ++i) {
    const auto column = std::ranges::find(columns, rows.view(i, 0), &cutover::Column::name);
    if (column == columns.end()) continue;
    const Sequence::Kind of_default = rows.flag(i, 2) ? kOwned : kShared;
    column->default_value.clear();
    column->sequence = {.kind = rows.view(i, 1).empty() ? of_default : (rows.view(i, 1) == "a" ? kAlways : kIdentity),
                        .schema = rows.text(i, 3),
                        .name = rows.text(i, 4),
                        .is_readable = rows.flag(i, 5),
                        .increment = std::stoll(rows.text(i, 6)),
                        .start = std::stoll(rows.text(i, 7)),
                        .minimum = rows.text(i, 8),
                        .maximum = rows.text(i, 9),
                        .cycles = rows.flag(i, 10)};
  }
}

void read_sequence_positions(Connection& sql, std::vector<cutover::Table>& tables) {
  Pipeline queries(sql);
  std::vector<Sequence*> sequences;
  for (cutover::Table& table : tables) {
    for (cutover::Column& column : table.columns) {
      if (column.sequence.kind == Sequence::Kind::kNone || !column.sequence.is_readable) continue;
      sequences.push_back(&column.sequence);
      queries.add(fmt::format("SELECT last_value, is_called FROM {}.{}", quote(column.sequence.schema), quote(column.sequence.name)));
    }
  }
  const std::vector<Rows> positions = queries.run();
  for (std::size_t i = 0; i < sequences.size(); ++i) {
    sequences[i]->last_value = std::stoll(positions[i].text(0, 0));
    sequences[i]->is_called = positions[i].flag(0, 1);
  }
}

std::vector<cutover::Index> read_indexes(const Rows& rows) {
  std::vector<cutover::Index> indexes;
  for (int i = 0; i < rows.size(); ++i) {
    if (indexes.empty() || indexes.back().name != rows.view(i, 0)) {
      cutover::Index& index = indexes.emplace_back();
      index.name = rows.text(i, 0);
      index.method = rows.text(i, 1);
      index.predicate = rows.text(i, 2);
      index.primary = rows.flag(i, 3);
      index.unique = rows.flag(i, 4);
      index.is_constraint = rows.flag(i, 5);
      index.deferrable = rows.flag(i, 6);
      index.deferred = rows.flag(i, 7);
      index.nulls_equal = rows.flag(i, 8);
    }
    if (rows.flag(i, 9)) {
      indexes.back().included.push_back(rows.text(i, 10));
      continue;
    }
    indexes.back().parts.push_back({.column = rows.is_null(i, 11) ? rows.text(i, 10) : "",
                                    .expression = rows.text(i, 11),
                                    .operator_class = rows.text(i, 12),
                                    .descending = rows.flag(i, 13),
                                    .nulls_reversed = rows.flag(i, 14)});
  }
  return indexes;
}

std::string action_of(std::string_view code) {
  return code == "r" ? "RESTRICT" : code == "c" ? "CASCADE" : code == "n" ? "SET NULL" : code == "d" ? "SET DEFAULT" : "NO ACTION";
}

void read_constraints(const Rows& rows, cutover::Table& table) {
  for (int i = 0; i < rows.size(); ++i) {
    const cutover::Named named{
        .name = rows.text(i, 0), .deferrable = rows.flag(i, 1), .deferred = rows.flag(i, 2), .validated = rows.flag(i, 3)};
    if (!rows.is_null(i, 4)) {
      table.checks.push_back({named, rows.text(i, 4)});
      continue;
    }
    table.foreign_keys.push_back({named, texts_of(rows, i, 10), rows.text(i, 5), rows.text(i, 6), texts_of(rows, i, 11),
                                  action_of(rows.view(i, 7)), action_of(rows.view(i, 8)), rows.flag(i, 9)});
  }
}

std::vector<cutover::Note> read_notes(const Rows& rows) {
  std::vector<cutover::Note> notes;
  notes.reserve(static_cast<std::size_t>(rows.size()));
  for (int i = 0; i < rows.size(); ++i) notes.push_back({rows.text(i, 0), rows.text(i, 1)});
  return notes;
}

}  // namespace

std::vector<cutover::Table> read_schemas(Connection& sql, const std::vector<SchemaRequest>& requests) {
  Pipeline queries(sql);
  for (const SchemaRequest& request : requests) {
    queries.add(
        "SELECT c.oid, n.oid FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace "
        "WHERE nspname = $1 AND relname = $2 AND relkind IN ('r', 'p')",
        {request.name.schema, request.name.name});
  }
  const std::vector<Rows> found = queries.run();
  for (std::size_t i = 0; i < requests.size(); ++i) {
    if (found[i].empty()) compare::reject_request(fmt::format("there is no table {}.{}", requests[i].name.schema, requests[i].name.name));
    for (const char* query : {kColumnsQuery, kIndexPartsQuery, kTableNotesQuery, kColumnSequencesQuery, kConstraintsQuery})
      queries.add(query, {found[i].text(0, 0)});
    if (requests[i].with_schema) queries.add(kSchemaNotesQuery, {found[i].text(0, 1)});
  }
  const std::vector<Rows> results = queries.run();
  auto result = results.begin();
  std::vector<cutover::Table> tables;
  for (const SchemaRequest& request : requests) {
    cutover::Table& table = tables.emplace_back(cutover::Table{.dialect = cutover::Dialect::kPostgres});
    table.columns = read_columns(*result++);
    table.indexes = read_indexes(*result++);
    table.notes = read_notes(*result++);
    read_sequences(*result++, table.columns);
    read_constraints(*result++, table);
    if (request.with_schema) table.database_notes = read_notes(*result++);
  }
  read_sequence_positions(sql, tables);
  return tables;
}

cutover::Table read_schema(Connection& sql, const cutover::TableName& name, bool with_schema) {
  return std::move(read_schemas(sql, {{name, with_schema}}).front());
}

std::string describe_schema(Connection& sql, const ActionRequest& request, const CapturedColumns& captured) {
  JsonDocument document;
  const JsonValue arguments = document.parse(request.arguments);
  std::vector<SchemaRequest> requests;
  std::vector<std::set<std::string>> columns;
  cutover::for_each_table(arguments, [&](JsonValue item) {
    const cutover::TableName name{compare::text_argument(item["schema"], "schema"), compare::text_argument(item["name"], "name")};
    requests.push_back({name, item["with_database"].as_bool().value_or(false)});
    columns.push_back(captured(name));
  });
  // The server then qualifies every function and type that is not its own.
  sql.query(session_setup(Workload::kAction, PQserverVersion(sql.get())) + "SET search_path = pg_catalog");
  std::vector<cutover::Table> tables = read_schemas(sql, requests);
  std::size_t next = 0;
  return cutover::respond_to_tables(arguments, [&](JsonValue) {
    tables[next].keep_columns(columns[next]);
    return tables[next++].to_json();
  });
}

}  // namespace sluice::postgres
