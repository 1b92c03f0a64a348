// SPDX-License-Identifier: Apache-2.0
#include "snapshot/read_only_view.hpp"

#include <fmt/format.h>
#include <mysqld_error.h>

#include <sluice/change/fingerprint.hpp>

#include "event_writer.hpp"
#include "status.hpp"

namespace sluice::mysql_cdc {

ReadOnlyView::Listing ReadOnlyView::list() {
  Progress progress;
  Definitions definitions(server_, selection_);
  ColumnHistory history(server_, selection_, definitions, progress.state);
  definitions.list();
  CaptureStatus status = CaptureStatus::of({settings_, context_, server_, selection_, definitions, progress, history}, nullptr, {});
  // The reader shows the errors of the tables that it has yet to read.
  std::erase_if(status.conditions, [](const auto& entry) { return entry.second.severity == Severity::kError; });
  const auto take_problem = [&](const std::string& label, const char* code) {
    const auto shown = status.tables.extract(label);
    return shown && shown.mapped().state == "held" ? Problem{code, shown.mapped().text, shown.mapped().hint} : Problem();
  };
  Listing listing{.scope = fmt::format("{}:{} {} {}", settings_.host, settings_.port, settings_.routing(), settings_.generation),
                  .position = context_.wall_us()};
  tables_.clear();
  for (const auto& [name, entry] : definitions.entries()) {
    if (!entry.latest->is_table) continue;
    tables_.push_back(entry.latest);
    const std::string label = selection_.label(name);
    listing.tables.push_back({.id = name.sql(),
                              .label = label,
                              .container = name.database,
                              .name = name.table,
                              .rows_estimate = entry.latest->rows_estimate,
                              .problem = take_problem(label, "mysql.table")});
  }
  // The remaining ones are entries of `tables` that name no table.
  while (!status.tables.empty()) {
    const std::string entry = status.tables.begin()->first;
    listing.tables.push_back({.id = entry, .label = entry, .problem = take_problem(entry, "mysql.no_table")});
  }
  listing.conditions = std::move(status.conditions);
  return listing;
}

// InnoDB starts the snapshot with the first row that is read, so it follows the locks.
ReadOnlyView::Listing ReadOnlyView::begin(const std::set<std::string>& ids) {
  server_.sql().query("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ");
  server_.sql().query("START TRANSACTION READ ONLY");
  for (const Definitions::Pointer& table : tables_) {
    if (ids.contains(table->name.sql())) lock(table->name);
  }
  return list();
}

// The metadata lock keeps migrations away until the transaction ends. The listing explains any other error.
void ReadOnlyView::lock(const TableName& table) {
  try {
    server_.sql().query(fmt::format("SELECT 1 FROM {} LIMIT 0", table.sql()));
  } catch (const mysql::ServerError& error) {
    if (error.number() != ER_LOCK_WAIT_TIMEOUT && error.number() != ER_LOCK_DEADLOCK) return;
    throw ConnectorError("mysql.snapshot", fmt::format("another session has locked table {}", table.sql()),
                         {.hint = "The connector retries. Wait for the migration, or end its session."});
  }
}

ReadOnlyView::Layout ReadOnlyView::select(std::size_t table, std::int64_t /*commit*/, std::int64_t time_us) {
  table_ = tables_.at(table);
  const TableName& name = table_->name;
  layout_ = mysql_cdc::Layout::of({.name = name}, table_->columns, selection_);
  cdc::Fingerprint order;
  order.add(layout_.key_signature).add(table_->created);
  for (const bool descending : table_->descending) order.add(descending ? 1 : 0);
  return {.rows = layout_.row_format(),
          .topic = topic_of(settings_, name),
          .info = {.id = std::to_string(cdc::Fingerprint().add(name.sql()).value()),
                   .schema = selection_.schema(name),
                   .name = name.table,
                   .publication = publication_of(server_, name),
                   .has_column_ids = true,
                   .column_ids = layout_.ids},
          .source = fmt::format(R"({},"snapshot":"true","gtid":null,"ts_ms":{})", source_names(context_, selection_, name), time_us / 1000),
          .key = table_->key_index.empty() ? std::vector<std::size_t>() : layout_.key,
          .order = order.value()};
}

// Short statements keep a table without transactions open to its writers.
void ReadOnlyView::open(const Key& after) {
  chunk_rows_ = 0;
  server_.sql().open_cursor(table_->key_index.empty() ? query().all_rows()
                                                      : query().rows_after(after, static_cast<std::size_t>(settings_.snapshot_chunk_rows)));
}

bool ReadOnlyView::next(cdc::Tuple& row) {
  Connection::Values values = server_.sql().next_row();
  if (values.empty() && !table_->key_index.empty() && chunk_rows_ == settings_.snapshot_chunk_rows) {
    row_.read(row);
    open(layout_.key_values(row));
    values = server_.sql().next_row();
  }
  if (values.empty()) return false;
  ++chunk_rows_;
  query().convert(values, row_);
  row_.read(row);
  return true;
}

}  // namespace sluice::mysql_cdc
