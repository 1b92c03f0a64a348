// SPDX-License-Identifier: Apache-2.0
#include "page_reader.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "connect_columns.hpp"

namespace sluice::postgres {
namespace {

// Every transaction locks its virtual id from its start, before it writes. Any user can see that. Autovacuum has no user.
constexpr std::string_view kOpenTransactions =
    "SELECT array_agg(virtualxid), min(pid) FROM pg_locks JOIN pg_stat_activity USING (pid) WHERE locktype = 'virtualxid' AND granted "
    "AND datname = current_database() AND usesysid IS NOT NULL AND pid <> pg_backend_pid()";

std::size_t field_index(const std::vector<SourceColumn>& columns, const std::string& name, const char* pointer) {
  const auto found = std::ranges::find(columns, name, &SourceColumn::name);
  if (found == columns.end()) throw ConfigError(pointer, fmt::format("the table or query has no column {}", quote(name)));
  return static_cast<std::size_t>(found - columns.begin());
}

// Whether a result's column comes from a table, and its rows in pg_attribute and pg_class meet `condition`.
bool has_attribute(Connection& sql, const Rows& shape, std::size_t field, std::string_view condition) {
  const int column = static_cast<int>(field);
  return !sql.query(fmt::format("SELECT FROM pg_attribute JOIN pg_class c ON c.oid = attrelid WHERE c.oid = $1 AND attnum = $2 AND {}",
                                condition),
                    {std::to_string(PQftable(shape.get(), column)), std::to_string(PQftablecol(shape.get(), column))})
              .empty();
}

constexpr Oid kDate = 1082;

// The latest value that no later row can precede. Before the clocks go back, that is the start of the repeated hour.
std::string latest_present_value(Oid type, std::string zone) {
  if (type == kTimestampTz) return "statement_timestamp()";
  if (type != kTimestamp && type != kDate) return "";
  zone = zone.empty() ? "(SELECT reset_val FROM pg_settings WHERE name = 'TimeZone')" : sql::quote(zone, '\'');
  return fmt::format(
      "(SELECT min(greatest(statement_timestamp(), date_trunc('minute', statement_timestamp()) + n * interval '1 minute') AT TIME ZONE {}) "
      "FROM generate_series(0, 120) n)",
      zone);
}

// A later transaction can get a value of such a type that has already been read.
bool is_coarse_time(const SourceColumn& column) {
  constexpr int kFullPrecision = 6;
  const bool rounded = column.modifier >= 0 && column.modifier < kFullPrecision;
  return column.type == kDate || (rounded && (column.type == kTimestamp || column.type == kTimestampTz));
}

}  // namespace

PageReader::PageReader(const PollingConfig& config, const Context& context, std::size_t index, std::shared_ptr<Connection> sql)
    : sql::PageReader(config, context, index, "postgres"), config_(config), sql_(std::move(sql)) {
  for (const std::string& column : config.cursor_columns) append_item(cursor_list_, "source." + quote(column));
  describe();
}

void PageReader::describe() {
  std::vector<std::string> key = config_.key_columns;
  std::string name;
  Oid oid = 0;
  if (table().empty()) {
    relation_ = subquery();
  } else {
    const Rows found = sql_->query("SELECT oid::regclass::text, oid, relname FROM pg_class WHERE oid = $1::regclass", {table()});
    if (found.empty()) throw ConnectorError("postgres.setup", fmt::format("table {} does not exist", table()));
    relation_ = found.text(0, 0);
    name = found.text(0, 2);
    oid = static_cast<Oid>(found.number(0, 1));
    if (key.empty()) key = key_columns(*sql_, oid);
  }
  const Rows shape = sql_->query(fmt::format("SELECT * FROM {} source LIMIT $1", relation_), {"0"});
  std::vector<SourceColumn> columns = result_columns(shape);
  select_list_.clear();
  for (const SourceColumn& column : columns) append_item(select_list_, quote(column.name));
  for (const std::string& column : key) field_index(columns, column, "/key_columns");
  std::vector<std::size_t> fields;
  for (const std::string& column : config_.cursor_columns) {
    const std::size_t field = fields.emplace_back(field_index(columns, column, "/cursor_columns"));
    report_nullable_cursor(column, has_attribute(*sql_, shape, field, "relkind IN ('r', 'p') AND NOT attnotnull"));
  }
  if (!fields.empty()) check_cursor_type(columns[fields.front()]);
  if (config_.row_format == sql::PayloadFormat::kConnect) return set_format(connect_format(name, shape), std::move(fields));
  mark_key(columns, key);
  if (config_.full_schema && oid != 0) read_attributes(columns, *sql_, oid);
  set_format(RowFormat(columns, *sql_), std::move(fields));
}

void PageReader::check_cursor_type(const SourceColumn& first) {
  present_ = latest_present_value(first.type, config_.cursor_time_zone);
  if (present_.empty() && config_.cursor_delay.count() > 0)
    throw ConfigError("/cursor_delay", "`cursor_delay` needs a date or timestamp as the first cursor column");
  const bool delay_covers_rounding = first.type != kDate && config_.cursor_delay >= std::chrono::seconds(1);
  if (config_.query.empty() && is_coarse_time(first) && !delay_covers_rounding) {
    report("coarse_cursor",
           fmt::format("cursor column {} is rounded, so rows written later with the same value are skipped", quote(first.name)),
           "Use a full-precision timestamp, or a `query` that excludes the current second or day.");
  }
  report_time_zone(first.type == kTimestamp || first.type == kDate);
}

sql::ConnectRow PageReader::connect_format(const std::string& name, const Rows& shape) {
  std::vector<std::optional<debezium::Column>> fields;
  std::string omitted;
  for (const SourceColumn& column : result_columns(shape)) {
    auto field = connect_column(column, /*is_enum=*/false, config_.numeric_mapping);
    if (!field && !sql_->query("SELECT FROM pg_type WHERE oid = $1 AND typtype = 'e'", {std::to_string(column.type)}).empty())
      field = connect_column(column, /*is_enum=*/true, config_.numeric_mapping);
    if (field) {
      // An outer join or a grouping set gives NULL in a column that is NOT NULL in its table.
      field->nullable = table().empty() || !has_attribute(*sql_, shape, fields.size(), "attnotnull");
    } else {
      append_item(omitted, quote(column.name));
    }
    fields.push_back(std::move(field));
  }
  report("omitted_columns", omitted.empty() ? "" : "Connect's format has no type for these columns, so records lack them: " + omitted,
         "Cast them to text in a view or `query`, or leave them out there.");
  return {name, fields, "postgres.connect_value"};
}

// The FROM and WHERE clauses for rows after the cursor and up to the horizon.
std::string PageReader::rows_between(const sql::CursorValues& cursor, const sql::CursorValues& horizon,
                                     Connection::Parameters& parameters) const {
  std::string sql = fmt::format("FROM {} source WHERE ({}) IS NOT NULL", relation_, cursor_list_);
  const auto add_bound = [&](std::string_view comparison, const std::vector<std::string>& values) {
    std::string list;
    for (const std::string& value : values) {
      parameters.push_back(value);
      append_item(list, fmt::format("${}", parameters.size()));
    }
    if (!list.empty()) sql += fmt::format(" AND ({}) {} ({})", cursor_list_, comparison, list);
  };
  add_bound(">", cursor);
  add_bound("<=", horizon);
  return sql;
}

// A row from the future would move the cursor past rows that are yet to be written.
sql::CursorValues PageReader::find_horizon(const sql::CursorValues& cursor) {
  std::string is_past;
  if (!present_.empty()) {
    const std::string column = quote(config_.cursor_columns.front());
    const Rows future = sql_->query(fmt::format("SELECT EXISTS (SELECT FROM {0} source WHERE source.{1} > {2} + interval '1 minute'), "
                                                "$1::timestamptz > {2} + interval '1 minute'",
                                                relation_, column, present_),
                                    {cursor.empty() ? "-infinity" : cursor.front()});
    report_future_values(future.flag(0, 1), future.flag(0, 0));
    is_past = fmt::format("AND source.{} <= {} - interval '{} milliseconds'", column, present_, config_.cursor_delay.count());
  }
  Connection::Parameters parameters;
  std::string order;
  for (std::size_t i = 1; i <= cursor_fields().size(); ++i) append_item(order, fmt::format("{} DESC", i));
  const std::string sql =
      fmt::format("SELECT {} {} {} ORDER BY {} LIMIT 1", cursor_list_, rows_between(cursor, {}, parameters), is_past, order);
  const Rows highest = sql_->query(sql, parameters);
  sql::CursorValues horizon;
  if (highest.empty()) return horizon;
  for (int i = 0; i < PQnfields(highest.get()); ++i) horizon.push_back(highest.text(0, i));
  if (config_.wait_for_transactions) blockers_ = sql_->query(std::string(kOpenTransactions)).text(0, 0);
  return horizon;
}

bool PageReader::open_page(const sql::CursorValues& cursor, const sql::CursorValues& horizon) {
  if (config_.read_all) {
    sql_->stream(fmt::format("SELECT {}, 0 FROM {} source", select_list_, relation_));
    return true;
  }
  if (!blockers_.empty()) {
    const Rows open = sql_->query(fmt::format("{} AND virtualxid = ANY($1)", kOpenTransactions), {blockers_});
    blockers_ = open.text(0, 0);
    if (!report_blocker(blockers_.empty() ? "" : "the transaction of server process " + open.text(0, 1))) return false;
  }
  // The rank tells equal cursors apart by the server's comparison, under which 1.0 equals 1.00.
  Connection::Parameters parameters;
  const std::string sql = fmt::format(
      "SELECT *, rank() OVER (ORDER BY {0}) FROM (SELECT {1} {2} ORDER BY {0} FETCH FIRST {3} ROWS WITH TIES) source ORDER BY {0}",
      cursor_list_, select_list_, rows_between(cursor, horizon, parameters), config_.page_rows);
  sql_->stream(sql, parameters);
  return true;
}

bool PageReader::fetch(Row& row) {
  fetched_ = sql_->next_row();
  if (!fetched_) return false;
  read_tuple(fetched_, row.cells);
  row.cursor.clear();
  for (const std::size_t field : cursor_fields()) row.cursor.emplace_back(row.cells[field].text);
  row.group = row.cells.back().text;
  return true;
}

}  // namespace sluice::postgres
