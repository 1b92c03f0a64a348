// SPDX-License-Identifier: Apache-2.0
#include "snapshot/table_select.hpp"

#include <fmt/format.h>

#include "snapshot/chunk_reader.hpp"

namespace sluice::postgres {

TableSelect::TableSelect(Connection& sql, const TableDefinition& table) : sql_(sql), table_(table), key_(key_positions(table)) {
  for (std::size_t i = 0; i < table_.columns.size(); ++i) {
    if (table_.shape.excluded.contains(table_.shape.columns[i])) continue;
    append_item(select_list_, quote(table_.columns[i].name));
    selected_.push_back(i);
  }
  for (const std::size_t position : key_) append_item(key_list_, quote(table_.columns[selected_[position]].name));
  from_ = (table_.partitioned ? "" : "ONLY ") + table_.name.sql();
}

// A migration can commit between the snapshot and the lock. Names then refer to other objects, and a rewritten table looks empty.
void TableSelect::lock() {
  const Rows shape = sql_.query(fmt::format("SELECT {} FROM {} LIMIT 0", select_list_, from_));
  bool changed = false;
  for (std::size_t i = 0; i < selected_.size(); ++i) {
    const int field = static_cast<int>(i);
    changed =
        changed || PQftable(shape.get(), field) != table_.name.oid || PQftablecol(shape.get(), field) != table_.shape.columns[selected_[i]];
  }
  // The key's comparison operators may belong to an extension outside the search path.
  const Rows facts = sql_.query(R"(
      SELECT EXISTS (SELECT FROM pg_class WHERE oid IN (SELECT $1::oid UNION SELECT relid::oid FROM pg_partition_tree($1::oid))
                     AND relfilenode <> pg_relation_filenode(oid)),
        set_config('search_path', concat_ws(', ', 'pg_catalog', (
          SELECT string_agg(DISTINCT opcnamespace::regnamespace::text, ', ')
          FROM pg_index JOIN pg_opclass o ON o.oid = ANY (indclass::oid[])
          WHERE indrelid = $1::oid AND (indisprimary OR indisreplident))), true))",
                                {std::to_string(table_.name.oid)});
  if (changed || facts.flag(0, 0)) throw ConnectorError("postgres.snapshot", "the table was altered or rewritten during the read");
}

std::string TableSelect::key_value(const Key& key) {
  if (key_types_.empty()) {
    for (const std::size_t position : key_) {
      const SourceColumn& column = table_.columns[selected_[position]];
      key_types_.push_back(
          sql_.query("SELECT format_type($1, $2)", {std::to_string(column.type), std::to_string(column.modifier)}).text(0, 0));
    }
  }
  std::string list;
  for (std::size_t i = 0; i < key_.size(); ++i) append_item(list, fmt::format("{}::{}", string_literal(key.at(i)), key_types_[i]));
  return '(' + list + ')';
}

void TableSelect::start_copy(std::string_view condition, bool in_key_order) {
  const std::string order = in_key_order ? "ORDER BY " + key_list_ : "";
  sql_.query(fmt::format("COPY (SELECT {} FROM {} WHERE {} {}) TO STDOUT", select_list_, from_, condition, order));
}

}  // namespace sluice::postgres
