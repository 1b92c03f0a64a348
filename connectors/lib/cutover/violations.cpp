// SPDX-License-Identifier: Apache-2.0
// The part of Planner that finds the rows which would make a planned statement fail.
#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <sluice/compare/arguments.hpp>
#include <sluice/json_writer.hpp>
#include "connectors/lib/cutover/planner.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::cutover {
namespace {

// The order makes two calls on a changing table comparable.
constexpr std::string_view kFirstValues = "ORDER BY 1 LIMIT 20";
constexpr std::size_t kColumnsOfKeylessRow = 3;
constexpr std::int64_t kBtreeValueBytesMax = 2696;

// The most bytes that a value of a PostgreSQL type takes in an index, or a number above the limit.
std::int64_t entry_bytes_max(std::string_view type) {
  constexpr std::int64_t kFixedBytes = 32;
  constexpr std::int64_t kCharacterBytes = 4;
  if (is_text_type(type) && type_length(type) > 0) return kFixedBytes + (type_length(type) * kCharacterBytes);
  const bool is_unbounded = is_text_type(type) || type == "bytea" || type == "jsonb" || type == "citext" || type.ends_with("[]");
  return is_unbounded ? kBtreeValueBytesMax + 1 : kFixedBytes;
}

}  // namespace

std::string Planner::planned_rows() const {
  std::string list;
  bool converts = false;
  for (std::size_t i = 0; i < work_.present_columns.size(); ++i) {
    const std::string column = name(work_.present_columns[i].name);
    const std::string value = planned_value(column, work_.present_columns[i], work_.target.columns[i]);
    converts = converts || value != column;
    sql::append_item(list, fmt::format("{} AS {}", value, column));
  }
  return converts ? fmt::format("(SELECT {} FROM {}) t", list, name(work_.name)) : name(work_.name) + " t";
}

std::string Planner::shown_columns(const Names& columns) const {
  std::string list;
  for (const std::string& wanted : columns) {
    if (const Column* const column = work_.target.column(wanted)) {
      sql::append_item(list,
                       fmt::format("CONCAT({}, {})", literal(column->name + '='), shown_value("t." + name(column->name), column->type)));
    }
  }
  return fmt::format("CONCAT_WS(', ', {})", list);
}

void Planner::find_rows(std::string object, std::string hint, const std::string& condition, Names columns) {
  if (stage_ != "check") return;
  const auto key = std::ranges::find_if(work_.target.indexes, &Index::primary);
  Names shown = key == work_.target.indexes.end() ? Names() : key->whole_columns();
  const std::size_t leading = shown.empty() ? std::min(kColumnsOfKeylessRow, work_.target.columns.size()) : 0;
  for (std::size_t i = 0; i < leading; ++i) shown.push_back(work_.target.columns[i].name);
  for (std::string& column : columns) {
    if (sql::find_ignoring_case(shown, column, std::identity()) == nullptr) shown.push_back(std::move(column));
  }
  work_.probes.push_back(
      {std::move(object), std::move(hint),
       fmt::format("SELECT DISTINCT {} FROM {} WHERE {} {}", shown_columns(shown), planned_rows(), condition, kFirstValues)});
}

void Planner::refuse_conversion(const Column& source, const std::string& type, const std::string& problem) {
  if (stage_ != "check") compare::reject_request(fmt::format("column {} cannot become {}: {}", source.name, type, problem));
  work_.probes.push_back({.object = fmt::format("type {} of column {}", type, source.name),
                          .hint = "Correct the value at the source, or choose another type with `--type`.",
                          .values = {problem}});
}

void Planner::find_nulls() {
  for (std::size_t i = 0; i < work_.present_columns.size(); ++i) {
    const Column& planned = work_.target.columns[i];
    if (!planned.not_null || work_.present_columns[i].not_null) continue;
    find_rows("NOT NULL of column " + planned.name, "The target's rows differ from the source's. Run `sluice mirror verify --repair`.",
              name(planned.name) + " IS NULL", {});
  }
}

void Planner::find_unindexable_rows(const Index& index) {
  if (stage_ != "check") return;
  const std::string covered = index.predicate.empty() ? "TRUE" : index.predicate;
  std::string values;
  std::string positions;
  std::string shown;
  std::string sizes;
  std::string comparable = covered;
  std::int64_t bytes_max = 0;
  for (std::size_t i = 0; i < index.parts.size(); ++i) {
    const IndexPart& part = index.parts[i];
    const std::string type = part.column.empty() ? "text" : work_.target.column(part.column)->type;
    std::string value = part.column.empty() ? '(' + part.expression + ')' : name(part.column);
    if (part.prefix != 0) value = fmt::format("LEFT({}, {})", value, part.prefix);
    sql::append_item(values, fmt::format("{} AS c{}", value, i));
    sql::append_item(positions, std::to_string(i + 1));
    sql::append_item(shown,
                     fmt::format("CONCAT({}, {})", literal(part.column + part.expression + '='), shown_value(fmt::format("c{}", i), type)));
    sql::append_item(sizes, fmt::format("coalesce(pg_column_size({}), 0)", value), " + ");
    if (!index.nulls_equal) comparable += fmt::format(" AND {} IS NOT NULL", value);
    bytes_max += entry_bytes_max(type);
  }
  if (index.unique) {
    work_.probes.push_back({describe(index), "Several rows have each of these values. Correct them at the source.",
                            fmt::format("SELECT CONCAT_WS(', ', {}) FROM (SELECT {} FROM {} WHERE {} GROUP BY {} HAVING count(*) > 1) d {}",
                                        shown, values, planned_rows(), comparable, positions, kFirstValues)});
  }
  if (dialect_ != Dialect::kPostgres || index.method != "btree" || bytes_max <= kBtreeValueBytesMax) return;
  find_rows(describe(index),
            "The values of these rows are too long for a PostgreSQL index. Shorten them, or drop the index, at the source.",
            fmt::format("{} AND {} > {}", covered, sizes, kBtreeValueBytesMax), {});
}

// The parent's columns get the same conversions as the child's. Only the comparison of the present values can use an index.
std::string Planner::orphans_query(const ForeignKey& translated) const {
  std::string refers;
  std::string equal_now;
  std::string equal_later;
  for (std::size_t i = 0; i < translated.columns.size() && i < translated.parent_columns.size(); ++i) {
    const Column& planned = *work_.target.column(translated.columns[i]);
    const Column& present = work_.present_columns.at(static_cast<std::size_t>(&planned - work_.target.columns.data()));
    const std::string child = "t." + name(planned.name);
    const std::string parent = "p." + name(translated.parent_columns[i]);
    sql::append_item(refers, child + " IS NOT NULL", translated.match_full ? " OR " : " AND ");
    sql::append_item(equal_now, fmt::format("{} = {}", parent, child), " AND ");
    sql::append_item(equal_later, fmt::format("{} = {}", planned_value(parent, present, planned), planned_value(child, present, planned)),
                     " AND ");
  }
  const auto lacks = [&](const std::string& equal) {
    return fmt::format(" AND NOT EXISTS (SELECT 1 FROM {} p WHERE {})", name(TableName{translated.parent_schema, translated.parent}),
                       equal);
  };
  return fmt::format("SELECT DISTINCT {} FROM {} t WHERE ({}){}{} {}", shown_columns(translated.columns), name(work_.name), refers,
                     lacks(equal_now), equal_later == equal_now ? "" : lacks(equal_later), kFirstValues);
}

void Planner::find_orphans(const ForeignKey& translated) {
  if (stage_ != "check" || !translated.validated) return;
  const bool has_text =
      std::ranges::any_of(translated.columns, [&](const std::string& column) { return is_text_type(work_.target.column(column)->type); });
  const bool is_stricter = has_text && source().dialect == Dialect::kMysql && dialect_ == Dialect::kPostgres;
  work_.probes.push_back(
      {fmt::format("foreign key {} to {}", translated.name, translated.parent),
       fmt::format("Table {} has no row for these values. Add it, or correct the rows that refer to it, at the source.{}",
                   translated.parent, is_stricter ? " In PostgreSQL, case, accents and trailing spaces must match." : ""),
       orphans_query(translated)});
}

// A query that the server rejects, for example for the types of a foreign key, shows that the statement would fail too.
void Planner::write_violations(JsonWriter& json) {
  for (Probe& probe : work_.probes) {
    if (const std::string problem = probe.query.empty() ? "" : execute(probe.query, &probe.values); !problem.empty()) {
      probe.values = {problem};
      probe.hint = "The target cannot test the rows. If the error concerns types, give the columns matching ones with `--type`.";
    }
    if (probe.values.empty()) continue;
    json.begin_object().key("object").raw(json_of(probe.object)).key("hint").raw(json_of(probe.hint)).key("values").begin_array();
    for (const std::string& value : probe.values) json.raw(json_of(value));
    json.end_array().end_object();
  }
}

}  // namespace sluice::cutover
