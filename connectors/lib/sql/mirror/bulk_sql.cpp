// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/mirror/bulk_sql.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {
namespace {

using cdc::BulkChange;

std::vector<std::string> key_names(const mirror::TrackedTable& table) {
  std::vector<std::string> names;
  for (const mirror::TrackedColumn& column : table.columns) {
    if (column.key) names.push_back(column.target_name());
  }
  return names;
}

// The table of each level has the alias t0, t1 and so on. The derived table that selects its rows has s0, s1, with the columns c0, c1.
class BulkRenderer {
 public:
  BulkRenderer(const BulkOperation& operation, BulkDialect& dialect) : operation_(operation), dialect_(dialect) {}

  std::string statement() {
    const BulkChange& change = operation_.change;
    const bool joins_inline = dialect_.joins_inline();
    std::string assignments;
    for (const cdc::ColumnValue& set : change.values) {
      const std::string target = joins_inline ? column("t0", 0, set.column) : dialect_.column(0, set.column);
      append_item(assignments, fmt::format("{} = {}", target, set.value == "null" ? "NULL" : dialect_.literal(0, set)));
    }
    for (const std::string& name : assignments.empty() ? std::vector<std::string>() : dialect_.self_updating_columns()) {
      if (std::ranges::count(change.values, name, &cdc::ColumnValue::column) == 0)
        append_item(assignments, fmt::format("{0} = {0}", column("t0", 0, name)));
    }
    if (joins_inline) {
      const auto [from, where] = rows(0);
      return assignments.empty() ? fmt::format("DELETE t0 FROM {} WHERE {}", from, where)
                                 : fmt::format("UPDATE {} SET {} WHERE {}", from, assignments, where);
    }
    const auto [derived, condition] = selection(0);
    const std::string start = assignments.empty() ? fmt::format("DELETE FROM {} t0", dialect_.table(0))
                                                  : fmt::format("UPDATE {} t0 SET {}", dialect_.table(0), assignments);
    if (derived.empty()) return fmt::format("{} WHERE {}", start, condition);
    return fmt::format("{} {} {} WHERE {}", start, assignments.empty() ? "USING" : "FROM", derived, condition);
  }

 private:
  struct Clauses {
    std::string tables;
    std::string condition;
  };

  std::string column(std::string_view alias, std::size_t level, const std::string& name) {
    return fmt::format("{}.{}", alias, dialect_.column(level, name));
  }

  [[nodiscard]] bool is_text(std::size_t level, const std::string& name) const {
    const auto& columns = operation_.tables.at(level)->columns;
    const auto found = std::ranges::find(columns, name, &mirror::TrackedColumn::target_name);
    return found != columns.end() && found->exact_type().kind == TypeKind::kString;
  }

  std::string equal(std::string_view alias, std::size_t level, const std::string& name, const std::string& right, bool folded) {
    const std::string left = column(alias, level, name);
    return folded ? fmt::format("{} = {}", dialect_.fold(left), dialect_.fold(right)) : dialect_.equal(level, name, left, right);
  }

  std::string terms(std::size_t level) {
    using Test = BulkChange::Term::Test;
    const std::string alias = fmt::format("t{}", level);
    std::string all;
    for (const BulkChange::Term& term : operation_.change.terms) {
      const std::string name = column(alias, level, term.column);
      const bool is_range = term.test == Test::kAtLeast || term.test == Test::kBelow;
      if (term.value == "null") {
        append_item(all, is_range ? "FALSE" : name + " IS NULL", " AND ");
        continue;
      }
      const std::string value = dialect_.literal(level, {.column = term.column, .value = term.value});
      append_item(all,
                  is_range ? fmt::format("{} {} {}", name, term.test == Test::kBelow ? "<" : ">=", value)
                           : equal(alias, level, term.column, value, term.test == Test::kEqualIgnoringCase),
                  " AND ");
    }
    return all.empty() ? "TRUE" : all;
  }

  // Compares `names` of the table at `level` with the columns of `other`, from its column `first`.
  std::string matches(std::string_view alias, std::size_t level, const std::vector<std::string>& names, std::string_view other,
                      std::size_t first, bool ignores_case) {
    std::string all;
    for (const std::string& name : names) {
      append_item(all, equal(alias, level, name, fmt::format("{}.c{}", other, first++), ignores_case && is_text(level, name)), " AND ");
    }
    return all;
  }

  std::string select_list(std::string_view alias, std::size_t level, const std::vector<std::string>& names) {
    std::string list;
    std::size_t number = 0;
    for (const std::string& name : names) append_item(list, fmt::format("{} AS c{}", column(alias, level, name), number++));
    return list;
  }

  // The derived table, if any, and the condition that select the rows of a level. DISTINCT makes MySQL materialize the derived table,
  // which may then read the changed table.
  Clauses selection(std::size_t level) {
    if (level == operation_.change.path.size()) return {.tables = "", .condition = terms(level)};
    const BulkChange::Reference& step = operation_.change.path[level];
    const std::string own = fmt::format("t{}", level);
    const std::string next = fmt::format("t{}", level + 1);
    const std::string derived = fmt::format("s{}", level);
    const auto [from, where] = rows(level + 1);
    if (!step.recursive) {
      return {.tables = fmt::format("(SELECT DISTINCT {} FROM {} WHERE {}) {}", select_list(next, level + 1, step.referenced), from, where,
                                    derived),
              .condition = matches(own, level, step.columns, derived, 0, step.ignores_case)};
    }
    const std::vector<std::string> key = key_names(*operation_.tables.at(level));
    std::vector<std::string> kept = key;
    kept.insert(kept.end(), step.referenced.begin(), step.referenced.end());
    const std::string found = fmt::format("sluice_found{}", level);
    return {.tables = fmt::format("(WITH RECURSIVE {0} AS (SELECT {1} FROM {2} WHERE {3} UNION SELECT {4} FROM {5} r JOIN {0} ON {6}) "
                                  "SELECT DISTINCT * FROM {0}) {7}",
                                  found, select_list(next, level + 1, kept), from, where, select_list("r", level + 1, kept),
                                  dialect_.table(level + 1), matches("r", level + 1, step.columns, found, key.size(), step.ignores_case),
                                  derived),
            .condition = matches(own, level, key, derived, 0, /*ignores_case=*/false)};
  }

  // The FROM and WHERE clauses of the selected rows of a level.
  Clauses rows(std::size_t level) {
    const auto [derived, condition] = selection(level);
    const std::string table = fmt::format("{} t{}", dialect_.table(level), level);
    if (derived.empty()) return {.tables = table, .condition = condition};
    return {.tables = fmt::format("{} JOIN {} ON {}", table, derived, condition), .condition = "TRUE"};
  }

  const BulkOperation& operation_;
  BulkDialect& dialect_;
};

}  // namespace

std::optional<std::string> bulk_statement(const BulkOperation& operation, BulkDialect& dialect) {
  for (std::size_t level = 0; level < operation.change.path.size(); ++level) {
    if (operation.change.path[level].recursive && key_names(*operation.tables.at(level)).empty()) return std::nullopt;
  }
  return BulkRenderer(operation, dialect).statement();
}

std::vector<Lookup> lookups_of(const BulkOperation& operation) {
  const BulkChange& change = operation.change;
  const mirror::TrackedTable* const changed = operation.tables.at(0);
  std::vector<Lookup> lookups;
  for (std::size_t level = 0; level < change.path.size(); ++level) {
    if (operation.tables[level] != changed) continue;
    Lookup& lookup = lookups.emplace_back();
    for (const mirror::TrackedColumn& column : changed->columns) {
      if (std::ranges::count(change.path[level].columns, column.target_name()) == 0) continue;
      const bool is_text = column.exact_type().kind == TypeKind::kString;
      lookup.push_back({.name = column.target_name(), .folded = change.path[level].ignores_case && is_text});
    }
  }
  if (operation.tables.back() != changed || change.terms.empty() || change.kind == BulkChange::Kind::kTruncate) return lookups;
  Lookup& lookup = lookups.emplace_back();
  for (const BulkChange::Term& term : change.terms)
    lookup.push_back({.name = term.column, .folded = term.test == BulkChange::Term::Test::kEqualIgnoringCase});
  return lookups;
}

}  // namespace sluice::sql
