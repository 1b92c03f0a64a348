// SPDX-License-Identifier: Apache-2.0
#include "ddl/table_definition.hpp"

namespace sluice::mysql_cdc {

UniqueIndex parse_unique_index(Tokens in) {
  UniqueIndex index{.is_primary = in.at({"primary"})};
  in.skip_to("(");
  for (Tokens part : in.take_group().items()) {
    const bool is_expression = part.at({"("});
    index.columns.push_back(part.take().text);
    index.is_partial = index.is_partial || is_expression || part.at({"("});
    while (is_expression && !part.empty()) index.columns.push_back(part.take().text);
  }
  return index;
}

bool parse_constraint(Tokens in, TableChange& change) {
  const Tokens::Words constraints{"primary", "unique", "foreign", "check"};
  if (in.accept("constraint")) {
    in.accept("if not exists");
    if (!in.at(constraints)) in.take();
  } else if (!in.at(constraints)) {
    return in.at({"index", "key", "fulltext", "spatial", "vector index", "vector key", "period for"});
  }
  change.adds_constraint = true;
  if (in.at({"primary", "unique"})) change.added_indexes.push_back(parse_unique_index(in));
  return true;
}

void parse_table_options(Tokens in, TableChange& change) {
  while (!in.empty()) {
    if (!accept_collation(in, change.collation)) in.take();
  }
}

void add_column_change(ColumnChange column, std::vector<ColumnChange>& columns, TableChange& change) {
  if (const auto& definition = column.definition) {
    if (definition->column.in_unique) change.added_indexes.push_back({.columns = {column.to}, .is_primary = definition->is_primary});
    change.adds_constraint = change.adds_constraint || definition->column.in_unique || definition->is_checked;
  }
  columns.push_back(std::move(column));
}

}  // namespace sluice::mysql_cdc
