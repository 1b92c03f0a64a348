// SPDX-License-Identifier: Apache-2.0
#include "catalog.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/utf8.hpp>

namespace sluice::clickhouse_sink {
namespace {

constexpr std::size_t kCachedTablesMax = 4096;
constexpr std::chrono::minutes kDefinitionLifetime{1};

bool is_table_name(std::string_view name) {
  // The inner tables of materialized views start with a dot.
  return !name.empty() && name.size() <= 255 && !name.starts_with('.') && is_utf8(name) &&
         std::ranges::none_of(name, [](char c) { return static_cast<unsigned char>(c) < ' '; });
}

}  // namespace

void require_table_name(std::string_view name, bool is_reserved) {
  if (is_table_name(name) && !is_reserved) return;
  throw RecordError("record.invalid_name", fmt::format("invalid table name: {}", name.substr(0, 255)),
                    {.hint = "use at most 255 bytes, no control character and no leading dot, and do not name checkpoint_table"});
}

Loss Table::check_loss(std::string_view field, JsonValue value) const {
  const auto column = columns.find(field);
  const Loss loss = column == columns.end() ? Loss::kNone : column->second.parsed.loss_of(value);
  if (loss == Loss::kTimeDigits) on_truncated_time(*this, column->first);
  if (loss <= Loss::kNull) return loss;
  const std::string place = fmt::format("its {} column in {}", column->second.type, name);
  if (loss == Loss::kEmptyNumber) {
    throw RecordError("clickhouse.rejected",
                      fmt::format("the field {} has text without digits, which would be 0 in {}", column->first, place),
                      {.hint = "send a number or null, or omit the field"});
  }
  if (loss == Loss::kDecimalDigits) {
    throw RecordError("clickhouse.rejected", fmt::format("the field {} has more decimal places than {}", column->first, place),
                      {.hint = "use a larger scale, round the value, or set truncate_decimals = true"});
  }
  throw RecordError(
      "clickhouse.rejected", fmt::format("the field {} is out of range for {}", column->first, place),
      {.hint = loss == Loss::kTimeRange ? "convert the time to RFC 3339 with a timestamp transform" : "use a wider column type"});
}

void Catalog::report_truncated_time(const Table& table, const std::string& column) {
  constexpr std::size_t kReportedTimesMax = 100;
  if (reported_times_.size() >= kReportedTimesMax || !reported_times_.insert(table.name).second) return;
  context_.set_condition(
      {.code = "clickhouse.time_truncated",
       .subject = table.name,
       .text = fmt::format("the {} column {} of {} drops the last digits of a time", table.columns.at(column).type, column, table.name),
       .hint = "use a DateTime64 column with enough digits and restart the connector, or set truncate_times = true to accept the loss"});
}

void Catalog::check_target() {
  if (template_.is_constant() && settings_.mode == Mode::kInsert && !settings_.create_tables) {
    begin_batch();
    name_ = template_.example();
    (void)find(name_);
    return;
  }
  const JsonValue found = server_.select("SELECT name FROM system.databases WHERE name = " + quote_literal(settings_.database));
  if (found.begin() != found.end()) return;
  throw ConnectorError("clickhouse.table", "the database " + settings_.database + " does not exist, or the user has no privilege in it");
}

void Catalog::begin_batch() {
  batch_began_ = std::chrono::steady_clock::now();
  failures_.clear();
}

void Catalog::with_table(const Batch& batch, const Record& record, JsonValue row, const std::function<void(const Table&)>& use) {
  if (name_.empty() || !template_.is_constant()) {
    template_.render(batch, record, name_);
    require_table_name(name_, /*is_reserved=*/false);
  }
  if (settings_.create_tables && !failures_.contains(name_)) {
    try {
      if (creator_.prepare(name_, record, row)) tables_.erase(name_);
    } catch (const TransientError& error) {
      failures_.emplace(name_, error.outcome());
      throw;
    }
  }
  const Table& cached = find(name_);
  try {
    return use(cached);
  } catch (const OutcomeError&) {
    if (cached.read_at >= batch_began_) throw;
  }
  tables_.erase(name_);
  use(find(name_));
}

const Table& Catalog::find(const std::string& name) {
  if (const auto found = tables_.find(name); found != tables_.end() && found->second.read_at + kDefinitionLifetime > batch_began_) {
    return found->second;
  }
  if (const auto failure = failures_.find(name); failure != failures_.end()) {
    throw TransientError(failure->second.code, failure->second.text, {.hint = failure->second.hint});
  }
  if (tables_.size() >= kCachedTablesMax) tables_.clear();
  try {
    return tables_.insert_or_assign(name, describe(name)).first->second;
  } catch (const TransientError& error) {
    failures_.emplace(name, error.outcome());
    throw;
  }
}

void Catalog::throw_unsuitable(const char* code, const std::string& text, const std::string& hint) const {
  if (template_.is_constant()) throw ConnectorError(code, text, {.hint = hint});
  throw TransientError(code, text, {.hint = hint});
}

Table Catalog::new_table(const std::string& name) {
  return {.name = name,
          .read_at = std::chrono::steady_clock::now(),
          .on_truncated_time = std::bind_front(&Catalog::report_truncated_time, this)};
}

void Catalog::add_column(Table& table, std::string_view name, std::string_view type) const {
  const ColumnType::Options options{.numbers_are_seconds = server_.dialect().reads_numbers_as_seconds,
                                    .truncate_decimals = settings_.truncate_decimals,
                                    .truncate_times = settings_.truncate_times};
  table.columns.emplace(name, Column{std::string(type), ColumnType(type, options)});
}

Table Catalog::describe(const std::string& name) {
  Table table = new_table(name);
  for (const JsonValue row : server_.select("DESCRIBE TABLE " + server_.qualify(name)))
    add_column(table, row["name"].text(), row["type"].text());
  for (const std::string& column : {settings_.id_column, settings_.text_field}) {
    if (column.empty() || table.columns.contains(column)) continue;
    throw_unsuitable("clickhouse.missing_column", fmt::format("{} has no column {}", server_.qualify(name), column),
                     "check id_column and payload_column");
  }
  // An empty INSERT checks the privilege and that the table is writable.
  if (!tables_.contains(name)) server_.insert(name, "", server_.new_token());
  return table;
}

}  // namespace sluice::clickhouse_sink
