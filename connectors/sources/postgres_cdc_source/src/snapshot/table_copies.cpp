// SPDX-License-Identifier: Apache-2.0
#include "snapshot/table_copies.hpp"

#include <utility>
#include <vector>

#include <fmt/format.h>

#include "connectors/lib/postgres/pipeline.hpp"
#include "snapshot/table_select.hpp"

namespace sluice::postgres {

TableCopies::TableCopies(Connection& sql, const std::string& publication, TableSpan tables, const Key& after, bool allows_typed_cells)
    : sql_(sql), is_last_(tables.size() == 1) {
  Pipeline pipeline(sql_);
  pipeline.add("SAVEPOINT one_table");
  std::deque<TableSelect> selects;
  for (const auto& table : tables) selects.emplace_back(*table).queue_lock(pipeline, sql_, publication);
  // A sort would send no row until it has read the whole table, and would fill the server's disk.
  pipeline.add("SET LOCAL enable_sort = off");
  const std::vector<Rows> results = pipeline.run();
  for (TableSelect& select : selects) select.check_lock(results);

  std::string script;
  std::string path = selects.back().search_path();
  for (std::size_t i = 0; i < selects.size(); ++i) {
    const TableSelect& select = selects[i];
    if (path != select.search_path()) {
      path = select.search_path();
      script += fmt::format("SELECT set_config('search_path', {}, true); ", string_literal(path));
    }
    TableSelect::Copy copy =
        select.copy(i == 0 ? select.after(after) : "", /*in_key_order=*/!select.key_list().empty(), allows_typed_cells);
    script.append(copy.statement).append("; ");
    tables_.push_back({.width = select.width(), .binary = std::move(copy.binary)});
  }
  sql_.query(script + kLeaveSavepoint);
}

bool TableCopies::next(Tuple& row) {
  if (std::exchange(is_between_tables_, false)) sql_.finish();
  Table& table = tables_.front();
  while (const auto line = sql_.next_copy_row(is_last_)) {
    if (table.binary) {
      if (table.binary->decode(*line, row)) return true;
      continue;
    }
    text_row_.clear();
    text_row_.add_copy_row(*line, table.width);
    text_row_.read(0, row);
    return true;
  }
  tables_.pop_front();
  is_between_tables_ = true;
  is_last_ = tables_.size() == 1;
  return false;
}

}  // namespace sluice::postgres
