// SPDX-License-Identifier: Apache-2.0
#include "snapshot/read_only_view.hpp"

#include <fmt/format.h>
#include <mysqld_error.h>

#include <utility>

#include <sluice/change/fingerprint.hpp>

#include "connectors/lib/cdc/chunk_size.hpp"
#include "connectors/lib/mysql/read_ahead.hpp"
#include "event_writer.hpp"
#include "status.hpp"

namespace sluice::mysql_cdc {
namespace {

// The server's refusal of a query leaves the snapshot usable.
template <typename Work>
auto with_query_errors(Work work) {
  try {
    return work();
  } catch (const mysql::ServerError& error) {
    if (error.number() == ER_LOCK_WAIT_TIMEOUT || error.number() == ER_LOCK_DEADLOCK) throw;
    throw RecordError("mysql.snapshot", error.what(), {.hint = cdc::kQueryHint});
  }
}

}  // namespace

ReadOnlyView::Listing ReadOnlyView::list() {
  Listing listing{.scope = fmt::format("{}:{} {} {}", settings_.host, settings_.port, settings_.routing(), settings_.generation),
                  .position = context_.wall_us()};
  tables_.clear();
  queries_.clear();
  if (!settings_.query.empty()) {
    add_query({.name = {selection_.database(), settings_.query_name}, .sql = settings_.query}, listing);
    return listing;
  }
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
    const Problem problem = take_problem(entry, "mysql.no_table");
    if (auto view = settings_.views ? find_view(entry) : std::nullopt) {
      status.conditions.erase({"mysql.no_table", entry});
      add_query(*std::move(view), listing);
    } else {
      listing.tables.push_back({.id = entry, .label = entry, .problem = problem});
    }
  }
  listing.conditions = std::move(status.conditions);
  return listing;
}

std::optional<ReadOnlyView::Query> ReadOnlyView::find_view(const std::string& entry) {
  const cdc::NamePattern pattern = pattern_of(entry);
  const TableName name{pattern.size() > 1 ? pattern.part(0) : selection_.database(), pattern.part(pattern.size() - 1)};
  Connection& sql = server_.sql();
  const auto found =
      sql.query(fmt::format("SELECT 1 FROM information_schema.tables WHERE table_schema = {} AND table_name = {} AND table_type = 'VIEW'",
                            sql.literal(name.database), sql.literal(name.table)));
  return found.empty() ? std::nullopt : std::optional(Query{.name = name, .sql = "SELECT * FROM " + name.sql()});
}

void ReadOnlyView::add_query(Query read, Listing& listing) {
  const TableName& name = read.name;
  if (std::ranges::count(listing.tables, name.sql(), &Table::id) > 0) return;
  Table table{.id = name.sql(), .label = selection_.label(name), .container = name.database, .name = name.table};
  use_server_defaults();
  try {
    table.problem =
        with_query_errors([&] { return cdc::result_problem("mysql.table", PreparedQuery(server_.sql(), read.sql).columns(), settings_); });
  } catch (const RecordError& error) {
    table.problem = {"mysql.table", error.what(), cdc::kQueryHint};
  }
  restore_session();
  queries_.emplace(listing.tables.size(), std::move(read));
  listing.tables.push_back(std::move(table));
}

void ReadOnlyView::use_server_defaults() {
  own_mode_ = server_.sql().query("SELECT @@sql_mode").at(0).at(0);
  server_.sql().query("SET SESSION time_zone = DEFAULT, SESSION sql_mode = DEFAULT");
}

void ReadOnlyView::restore_session() {
  if (own_mode_) server_.sql().query(fmt::format("SET SESSION time_zone = '+00:00', SESSION sql_mode = '{}'", *own_mode_));
  own_mode_.reset();
}

// InnoDB starts the snapshot with the first row that is read, so it follows the locks.
ReadOnlyView::Listing ReadOnlyView::begin(const std::set<std::string>& ids) {
  server_.sql().query_together({"SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY", "START TRANSACTION READ ONLY"});
  lock(ids);
  return list();
}

// The metadata locks keep migrations away until the transaction ends. The listing explains any other error.
void ReadOnlyView::lock(const std::set<std::string>& ids) {
  std::vector<std::string> names;
  mysql::Statements selects;
  for (const Definitions::Pointer& table : tables_) {
    if (ids.contains(table->name.sql())) selects.push_back(fmt::format("SELECT 1 FROM {} LIMIT 0", names.emplace_back(table->name.sql())));
  }
  const mysql::ReadAhead ahead(server_.sql(), selects);
  for (std::size_t i = 0; i < selects.size(); ++i) {
    try {
      server_.sql().query(selects[i]);
    } catch (const mysql::ServerError& error) {
      if (error.number() != ER_LOCK_WAIT_TIMEOUT && error.number() != ER_LOCK_DEADLOCK) continue;
      throw ConnectorError("mysql.snapshot", fmt::format("another session has locked table {}", names[i]),
                           {.hint = "The connector retries. Wait for the migration, or end its session."});
    }
  }
}

ReadOnlyView::Layout ReadOnlyView::select(std::size_t table, std::int64_t /*commit*/, std::int64_t time_us) {
  prepared_.reset();
  unread_.erase(table);
  restore_session();
  if (const auto found = queries_.find(table); found != queries_.end()) {
    const Query& read = found->second;
    use_server_defaults();
    with_query_errors(
        [&] { prepared_.emplace(server_.sql(), read.sql).select_in_utc(read.sql, settings_.query.empty() ? read.name.sql() : ""); });
    table_ = std::make_shared<Definition>(Definition{.name = read.name, .columns = prepared_->columns()});
  } else {
    table_ = tables_.at(table);
  }
  const TableName& name = table_->name;
  layout_ = mysql_cdc::Layout::of({.name = name}, table_->columns, selection_);
  cdc::Fingerprint order;
  order.add(layout_.key_signature).add(table_->created);
  for (const bool descending : table_->descending) order.add(descending ? 1 : 0);
  std::string source = cdc::json_text([&](JsonWriter& json) {
    write_source_names(context_, selection_, name, json.begin_object());
    json.key("snapshot").string("true").key("gtid").null().key("ts_ms").number(time_us / 1000).end_object();
  });
  return {.rows = layout_.row_format(),
          .topic = topic_of(settings_, name),
          .info = {.id = std::to_string(cdc::Fingerprint().add(name.sql()).value()),
                   .schema = selection_.schema(name),
                   .name = name.table,
                   .publication = publication_of(server_, name),
                   .has_column_ids = true,
                   .column_ids = layout_.ids},
          .source = std::move(source),
          .key = table_->key_index.empty() ? std::vector<std::size_t>() : layout_.key,
          .order = order.value()};
}

// Short statements keep a table without transactions open to its writers.
void ReadOnlyView::open(const Key& after) {
  if (prepared_) return with_query_errors([&] { prepared_->execute(); });
  chunk_rows_ = 0;
  next_chunks_.clear();
  const bool is_whole = after.empty() && is_small(*table_);
  reads_chunks_ = !is_whole && !table_->key_index.empty();
  if (is_whole) return open_small();
  if (!reads_chunks_) return server_.sql().open_cursor(query().all_rows());
  // A statement that waits for this reader keeps its table lock, which only InnoDB's writers ignore.
  const bool reads_ahead = table_->is_innodb && settings_.snapshot_rows_per_second == 0;
  const auto rows = static_cast<std::size_t>(settings_.snapshot_chunk_rows);
  const mysql::Statements selects = query().chunks_after(after, reads_ahead ? cdc::ChunkSize::kRequestChunksMax : 1, rows, rows);
  server_.sql().open_cursors(selects);
  next_chunks_.assign(selects.begin() + 1, selects.end());
}

// A wrong estimate does no harm, because the rows are streamed, and InnoDB's readers block no writer.
bool ReadOnlyView::is_small(const Definition& table) const {
  return table.is_innodb && std::cmp_less(table.rows_estimate, settings_.snapshot_chunk_rows) && settings_.snapshot_rows_per_second == 0;
}

std::string ReadOnlyView::select_whole(const Definition& table) {
  const mysql_cdc::Layout layout = mysql_cdc::Layout::of({.name = table.name}, table.columns, selection_);
  const TableQuery whole(server_.sql(), table, layout);
  return table.key_index.empty() ? whole.all_rows() : whole.rows_after({}, INT64_MAX);
}

void ReadOnlyView::open_small() {
  constexpr std::size_t kTablesPerRequest = 100;
  mysql::Statements selects{select_whole(*table_)};
  if (server_.sql().has_sent(selects.front())) return server_.sql().open_cursor(selects.front());
  for (const std::size_t index : unread_) {
    if (selects.size() == kTablesPerRequest || queries_.contains(index) || !is_small(*tables_[index])) break;
    selects.push_back(select_whole(*tables_[index]));
  }
  server_.sql().open_cursors(selects);
}

bool ReadOnlyView::next(cdc::Tuple& row) {
  if (prepared_) {
    if (!with_query_errors([&] { return prepared_->next(row_); })) return false;
    row_.read(row);
    return true;
  }
  Connection::Values values = server_.sql().next_row();
  while (values.empty() && reads_chunks_ && (!next_chunks_.empty() || chunk_rows_ == settings_.snapshot_chunk_rows)) {
    if (next_chunks_.empty()) {
      row_.read(row);
      open(layout_.key_values(row));
    } else {
      server_.sql().open_cursor(next_chunks_.front());
      next_chunks_.pop_front();
      chunk_rows_ = 0;
    }
    values = server_.sql().next_row();
  }
  if (values.empty()) return false;
  ++chunk_rows_;
  query().convert(values, row_);
  row_.read(row);
  return true;
}

}  // namespace sluice::mysql_cdc
