// SPDX-License-Identifier: Apache-2.0
#include "page_reader.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace sluice::mysql_source {

using mysql::quote_name, sql::append_item;

PageReader::PageReader(const Settings& settings, const Context& context, std::size_t index, std::shared_ptr<mysql::Connection> sql)
    : sql::PageReader(settings, context, index, "mysql"),
      config_(settings),
      context_(context),
      sql_(std::move(sql)),
      relation_(table().empty() ? subquery() : quote_name(table())) {
  for (const std::string& column : settings.cursor_columns) append_item(cursor_list_, "source." + quote_name(column));
  describe();
}

std::size_t PageReader::field_index(const std::string& name, const char* pointer) const {
  const auto found = std::ranges::find_if(columns_, [&](const Column& column) { return sql::same_ignoring_case(column.name(), name); });
  if (found == columns_.end())
    throw ConfigError(pointer, fmt::format("{} has no column {}", table().empty() ? "the query" : relation_, quote_name(name)));
  return static_cast<std::size_t>(found - columns_.begin());
}

std::vector<std::size_t> PageReader::find_cursor_fields() {
  std::vector<std::size_t> fields;
  for (const std::string& name : config_.cursor_columns) {
    const Column& column = columns_[fields.emplace_back(field_index(name, "/cursor_columns"))];
    if (!column.can_be_cursor())
      throw ConfigError("/cursor_columns", fmt::format("column {} is not an integer, decimal, date, timestamp or text", quote_name(name)));
    report_nullable_cursor(name, !table().empty() && column.is_nullable());
  }
  if (fields.empty()) return fields;
  const Column& first = columns_[fields.front()];
  if (!first.is_point_in_time() && config_.cursor_delay.count() > 0)
    throw ConfigError("/cursor_delay", "`cursor_delay` needs a date or timestamp as the first cursor column");
  report_time_zone(first.is_point_in_time() && !first.is_zoned());
  return fields;
}

std::vector<std::size_t> PageReader::find_key_fields() {
  std::vector<std::string> names = config_.key_columns;
  if (names.empty() && !table().empty()) {
    for (auto& part : sql_->query_named(fmt::format("SHOW KEYS FROM {} WHERE Key_name = 'PRIMARY'", relation_))) {
      const auto is_part = [&](const Column& column) { return column.name() == part["Column_name"]; };
      if (std::ranges::none_of(columns_, is_part)) return {};  // an invisible column
      names.push_back(part["Column_name"]);
    }
  }
  std::vector<std::size_t> fields(names.size());
  std::ranges::transform(names, fields.begin(), [&](const std::string& name) { return field_index(name, "/key_columns"); });
  return fields;
}

void PageReader::describe() {
  sql_->open_cursor(fmt::format("SELECT * FROM {} source LIMIT 0", relation_));
  columns_ = std::vector<Column>(sql_->cursor_fields().begin(), sql_->cursor_fields().end());
  std::ignore = sql_->next_row();
  scratch_.resize(columns_.size());
  std::vector<std::size_t> cursor = find_cursor_fields();
  const std::vector<std::size_t> key = find_key_fields();
  // A row can change without getting a later time, but a counter's row is read only once for each value.
  const bool values_matter = std::ranges::any_of(cursor, [&](std::size_t field) { return columns_[field].is_point_in_time(); });
  select_list_.clear();
  version_ = "CONCAT_WS(',', ''";
  std::vector<cdc::ColumnEntry> entries;
  std::vector<std::optional<debezium::Column>> for_connect;
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    const Column& column = columns_[i];
    const bool is_key = std::ranges::count(key, i) > 0;
    append_item(select_list_, column.expression(config_));
    if (is_key || values_matter) version_ += fmt::format(", IFNULL(CRC32({}), -1)", column.expression(config_));
    entries.push_back(column.header_entry(cdc::key_position(key, i), config_));
    debezium::Column& field = *for_connect.emplace_back(column.connect_column());
    field.nullable = field.nullable || (config_.zero_dates_as_null && column.is_point_in_time());
  }
  version_ += ')';
  if (config_.row_format == sql::PayloadFormat::kJson) return set_format(cdc::RowJson(entries), std::move(cursor));
  set_format(sql::ConnectRow(table(), for_connect, "mysql.connect_value"), std::move(cursor));
}

// Numbers are unquoted, because the server compares a string with a number as doubles.
std::string PageReader::literal(std::size_t position, std::string_view value) const {
  const bool is_numeral = !value.empty() && value.find_first_not_of("0123456789.", value[0] == '-' ? 1 : 0) == std::string_view::npos;
  return cursor_column(position).is_number() && is_numeral ? std::string(value) : sql_->literal(value);
}

// The FROM and WHERE clauses for (cursor, end]. The server uses no index range for a comparison of row values.
std::string PageReader::rows_between(const sql::CursorValues& cursor, const sql::CursorValues& end) const {
  std::string conditions;
  for (const std::string& name : config_.cursor_columns)
    append_item(conditions, fmt::format("source.{} IS NOT NULL", quote_name(name)), " AND ");
  const auto add_bound = [&](const sql::CursorValues& values, std::string_view strict, std::string_view last) {
    std::string bound;
    for (std::size_t i = values.size(); i-- > 0;) {
      const std::string column = "source." + quote_name(config_.cursor_columns[i]);
      bound = bound.empty() ? fmt::format("{} {} {}", column, last, literal(i, values[i]))
                            : fmt::format("({0} {1} {2} OR {0} = {2} AND {3})", column, strict, literal(i, values[i]), bound);
    }
    if (!bound.empty()) append_item(conditions, bound, " AND ");
  };
  add_bound(cursor, ">", ">");
  add_bound(end, "<", "<=");
  return fmt::format("FROM {} source WHERE {}", relation_, conditions);
}

// Before the clocks go back, the present is the start of the repeated hour. Zones change at a quarter of an hour.
std::string PageReader::read_present() {
  constexpr int kQuarterSeconds = 900;
  constexpr int kQuartersAhead = 8;
  const bool is_utc = cursor_column(0).is_zoned() || config_.cursor_time_zone == "UTC";
  const std::string zone = config_.cursor_time_zone.empty() ? "@@global.time_zone" : sql_->literal(config_.cursor_time_zone);
  std::string times = fmt::format("CONVERT_TZ(NOW(), '+00:00', {})", zone);
  for (int i = 1; i <= kQuartersAhead; ++i)
    times += fmt::format(", CONVERT_TZ(FROM_UNIXTIME((UNIX_TIMESTAMP() DIV {0} + {1}) * {0}), '+00:00', {2})", kQuarterSeconds, i, zone);
  const std::string present = sql_->query(is_utc ? "SELECT NOW()" : fmt::format("SELECT LEAST({})", times)).at(0).at(0);
  if (!present.empty()) return sql_->literal(present);
  throw ConfigError("/cursor_time_zone", "the server does not know this time zone",
                    "Load its tables with mysql_tzinfo_to_sql, or give an offset such as \"+01:00\".");
}

// A row from the future would move the cursor past rows that are yet to be written. So would one from the present second or day, because
// NOW() and most columns have no fraction.
sql::CursorValues PageReader::find_horizon(const sql::CursorValues& cursor) {
  std::string is_past;
  if (cursor_column(0).is_point_in_time()) {
    const std::string column = "source." + quote_name(config_.cursor_columns.front());
    const std::string present = fmt::format("TIMESTAMP {}", read_present());
    const auto future =
        sql_->query(fmt::format("SELECT {3} > {2} + INTERVAL 1 MINUTE, EXISTS (SELECT 1 FROM {0} source WHERE {1} > {2} + "
                                "INTERVAL 1 MINUTE)",
                                relation_, column, present, cursor.empty() ? "NULL" : literal(0, cursor.front())));
    report_future_values(future.at(0).at(0) == "1", future.at(0).at(1) == "1");
    const std::string limit = fmt::format("{} - INTERVAL {} MICROSECOND", present, config_.cursor_delay.count() * 1000);
    is_past = fmt::format("AND {} < {}({})", column, cursor_column(0).is_date() ? "DATE" : "", limit);
  }
  std::string order;
  for (std::size_t i = 1; i <= cursor_fields().size(); ++i) append_item(order, fmt::format("{} DESC", i));
  auto highest = sql_->query(fmt::format("SELECT {} {} {} ORDER BY {} LIMIT 1", cursor_list_, rows_between(cursor, {}), is_past, order));
  if (highest.empty()) return {};
  if (config_.wait_for_transactions) late_commits_.note_statements();
  return std::move(highest.front());
}

bool PageReader::open_page(const sql::CursorValues& cursor, const sql::CursorValues& horizon) {
  if (config_.read_all) {
    sql_->open_cursor(fmt::format("SELECT {} FROM {} source", select_list_, relation_));
    return true;
  }
  if (page_end_.empty()) {
    auto last = sql_->query(
        fmt::format("SELECT {0} {1} ORDER BY {0} LIMIT 1 OFFSET {2}", cursor_list_, rows_between(cursor, horizon), config_.page_rows - 1));
    page_end_ = last.empty() ? horizon : last.front();
  } else if (context_.monotonic_ns() < next_check_ns_) {
    return false;
  }
  const std::string rows = rows_between(cursor, page_end_);
  if (config_.wait_for_transactions &&
      !report_blocker(late_commits_.find_blocker(fmt::format("SELECT {}, {} {}", cursor_list_, version_, rows), table().empty()))) {
    const std::chrono::nanoseconds pause = std::min<Duration>(config_.poll_interval, std::chrono::milliseconds(250));
    next_check_ns_ = context_.monotonic_ns() + static_cast<std::uint64_t>(pause.count());
    return false;
  }
  page_end_.clear();
  sql_->open_cursor(fmt::format("SELECT {} {} ORDER BY {}", select_list_, rows, cursor_list_));
  return true;
}

bool PageReader::fetch(Row& row) {
  const mysql::Connection::Values values = sql_->next_row();
  if (values.empty()) return false;
  row.cells.resize(values.size());
  for (std::size_t i = 0; i < values.size(); ++i)
    row.cells[i] = values[i] ? columns_[i].cell(*values[i], config_, scratch_[i]) : cdc::Cell();
  row.group.clear();
  row.cursor.clear();
  bool has_text = false;
  for (const std::size_t field : cursor_fields()) {
    row.cursor.emplace_back(values[field].value_or(""));
    // A collation can make different texts equal, so only the columns before the first text end a group.
    has_text = has_text || columns_[field].is_text();
    if (!has_text) row.group.append(row.cursor.back()).push_back(',');
  }
  return true;
}

}  // namespace sluice::mysql_source
