// SPDX-License-Identifier: Apache-2.0
#include "snapshot/table_select.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <sluice/blocks/typed.hpp>
#include <sluice/change/postgres_oids.hpp>

#include "catalog/catalog.hpp"
#include "snapshot/chunk_reader.hpp"

namespace sluice::postgres {

TableSelect::TableSelect(const TableDefinition& table) : table_(table), key_(key_positions(table)) {
  for (std::size_t i = 0; i < table_.columns.size(); ++i) {
    if (table_.shape.excluded.contains(table_.shape.columns[i])) continue;
    append_item(select_list_, quote(table_.columns[i].name));
    selected_.push_back(i);
  }
  for (const std::size_t position : key_) append_item(key_list_, quote(table_.columns[selected_[position]].name));
  from_ = (table_.partitioned ? "" : "ONLY ") + table_.name.sql();
}

void TableSelect::queue_lock(Pipeline& pipeline, const Connection& sql, const std::string& publication) {
  const std::string table = std::to_string(table_.name.oid);
  first_result_ = pipeline.add(fmt::format("SELECT {} FROM {} LIMIT 0", select_list_, from_));
  // The key's comparison operators may belong to an extension outside the search path.
  pipeline.add(R"(
      SELECT EXISTS (SELECT FROM pg_class WHERE oid = ANY ($1::oid || ARRAY(SELECT relid::oid FROM pg_partition_tree($1::oid)))
                     AND relfilenode <> pg_relation_filenode(oid)),
        set_config('search_path', concat_ws(', ', 'pg_catalog', (
          SELECT string_agg(DISTINCT opcnamespace::regnamespace::text, ', ')
          FROM pg_index JOIN pg_opclass o ON o.oid = ANY (indclass::oid[])
          WHERE indrelid = $1::oid AND (indisprimary OR indisreplident))), true))",
               {table});
  std::string types;
  for (const std::size_t position : key_) {
    const SourceColumn& column = table_.columns[selected_[position]];
    append_item(types, fmt::format("format_type({}::oid, {})", column.type, column.modifier));
  }
  pipeline.add("SELECT " + types);
  if (!publication.empty() && PQserverVersion(sql.get()) >= kRowFiltersVersion)
    filter_result_ = pipeline.add(kRowFilterQuery, {publication, table});
}

// A migration can commit between the snapshot and the lock. Names then refer to other objects, and a rewritten table looks empty.
void TableSelect::check_lock(const std::vector<Rows>& results) {
  const Rows& shape = results.at(first_result_);
  const Rows& facts = results.at(first_result_ + 1);
  const Rows& types = results.at(first_result_ + 2);
  plan_binary_copy(shape);
  bool changed = false;
  for (std::size_t i = 0; i < selected_.size(); ++i) {
    const int field = static_cast<int>(i);
    changed =
        changed || PQftable(shape.get(), field) != table_.name.oid || PQftablecol(shape.get(), field) != table_.shape.columns[selected_[i]];
  }
  if (changed || facts.flag(0, 0)) throw ConnectorError("postgres.snapshot", "the table was altered or rewritten during the read");
  search_path_ = facts.text(0, 1);
  key_types_.clear();
  for (int i = 0; i < PQnfields(types.get()); ++i) key_types_.push_back(types.text(0, i));
  if (filter_result_ && !results.at(*filter_result_).empty()) filter_ = results.at(*filter_result_).text(0, 0);
}

std::string TableSelect::after(const Key& key) const {
  return key.empty() ? "" : fmt::format(" AND ({}) > {}", key_list_, key_value(key));
}

std::string TableSelect::up_to(const Key& key) const {
  return key.empty() ? "" : fmt::format(" AND ({}) <= {}", key_list_, key_value(key));
}

// Each step continues in the index where the last one ended. The alias keeps a table's name from hiding `ends`.
std::string TableSelect::range_ends(const Key& key, std::size_t rows, std::size_t count) const {
  std::string names;
  std::string end;
  for (std::size_t i = 0; i < key_.size(); ++i) {
    append_item(names, fmt::format("k{}", i));
    append_item(end, fmt::format("ends.k{}", i));
  }
  return fmt::format(R"(
      WITH RECURSIVE ends(place, {names}) AS (
        SELECT 1, e.* FROM (SELECT {key} FROM {from} t WHERE true{after} ORDER BY {key} OFFSET {skip} LIMIT 1) e
        UNION ALL
        SELECT ends.place + 1, e.*
        FROM ends, LATERAL (SELECT {key} FROM {from} t WHERE ({key}) > ({end}) ORDER BY {key} OFFSET {skip} LIMIT 1) e
        WHERE ends.place < {count})
      SELECT {end} FROM ends
      WHERE (SELECT true FROM (SELECT {key} FROM {from} t WHERE ({key}) > ({end}) ORDER BY {key} LIMIT 1) e) ORDER BY ends.place)",
                     fmt::arg("names", names), fmt::arg("end", end), fmt::arg("key", key_list_), fmt::arg("from", from_),
                     fmt::arg("after", after(key)), fmt::arg("skip", rows - 1), fmt::arg("count", count));
}

std::string TableSelect::key_value(const Key& key) const {
  std::string list;
  for (std::size_t i = 0; i < key_.size(); ++i) append_item(list, fmt::format("{}::{}", string_literal(key.at(i)), key_types_[i]));
  return '(' + list + ')';
}

// Binary COPY covers all columns, so the server prints those of other types. concat calls a type's output function, as a cast to text
// does not for inet or boolean. num_nulls tells a null from a composite value of nulls, as IS NULL does not.
void TableSelect::plan_binary_copy(const Rows& shape) {
  // ORDER BY would prefer an output column to the table's column of that name.
  std::string alias = "printed";
  for (int n = 0; std::ranges::count(table_.columns, alias, &SourceColumn::name) > 0; ++n) alias = fmt::format("printed{}", n);
  std::size_t typed = 0;
  std::size_t printed = 0;
  for (std::size_t i = 0; i < selected_.size(); ++i) {
    const SourceColumn& column = table_.columns[selected_[i]];
    // For a domain this is the base type, whose values have another form in JSON.
    const Oid type = PQftype(shape.get(), static_cast<int>(i));
    const bool is_typed = type == column.type && blocks::encoding_of(type) != blocks::Encoding::kText;
    const bool is_printed = !is_typed && !BinaryRows::is_sent_as_text(type);
    std::string item = quote(column.name);
    if (is_printed) item = fmt::format("CASE WHEN pg_catalog.num_nulls({0}) = 0 THEN pg_catalog.concat({0}) END AS {1}", item, alias);
    append_item(binary_list_, item);
    binary_types_.push_back(is_printed ? oid::kText : type);
    typed += is_typed ? 1 : 0;
    printed += is_printed ? 1 : 0;
  }
  if (typed <= printed) binary_list_.clear();
}

TableSelect::Copy TableSelect::copy(std::string_view terms, bool in_key_order, bool allows_typed_cells) const {
  const bool is_binary = allows_typed_cells && !binary_list_.empty();
  const std::string order = in_key_order ? "ORDER BY " + key_list_ : "";
  return {.statement = fmt::format("COPY (SELECT {} FROM {} WHERE ({}){} {}) TO STDOUT{}", is_binary ? binary_list_ : select_list_, from_,
                                   filter_, terms, order, is_binary ? " (FORMAT binary)" : ""),
          .binary = is_binary ? std::optional(BinaryRows(binary_types_)) : std::nullopt};
}

}  // namespace sluice::postgres
