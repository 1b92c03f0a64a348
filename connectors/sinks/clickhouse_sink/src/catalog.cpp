// SPDX-License-Identifier: Apache-2.0
#include "catalog.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/utf8.hpp>

namespace sluice::clickhouse_sink {
namespace {

constexpr std::size_t kCachedTablesMax = 4096;
constexpr std::chrono::minutes kDefinitionLifetime{1};
constexpr const char* kMirrorLayout =
    "add the columns _version UInt64 and _deleted UInt8, and use ENGINE = ReplacingMergeTree(_version, _deleted) ORDER BY the source's key";

bool is_table_name(std::string_view name) {
  // The inner tables of materialized views start with a dot.
  return !name.empty() && name.size() <= 255 && !name.starts_with('.') && is_utf8(name) &&
         std::ranges::none_of(name, [](char c) { return static_cast<unsigned char>(c) < ' '; });
}

}  // namespace

Loss Table::check_loss(JsonValue member) const {
  const auto column = columns.find(member.key());
  const Loss loss = column == columns.end() ? Loss::kNone : column->second.parsed.loss_of(member);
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
  if (template_.is_constant()) {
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

void Catalog::with_table(const Batch& batch, const Record& record, const std::function<void(const Table&)>& use) {
  if (name_.empty() || !template_.is_constant()) {
    template_.render(batch, record, name_);
    if (!is_table_name(name_) || (settings_.mode == Mode::kCdc && name_ == settings_.checkpoint_table)) {
      throw RecordError("record.invalid_name", "invalid table name: " + name_.substr(0, 255),
                        {.hint = "use at most 255 bytes, no control character and no leading dot, and do not name checkpoint_table"});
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

Table Catalog::describe(const std::string& name) {
  Table table{.name = name, .read_at = std::chrono::steady_clock::now()};
  const ColumnType::Options options{.numbers_are_seconds = server_.dialect().reads_numbers_as_seconds,
                                    .truncate_decimals = settings_.truncate_decimals,
                                    .truncate_times = settings_.truncate_times};
  table.on_truncated_time = std::bind_front(&Catalog::report_truncated_time, this);
  for (const JsonValue row : server_.select("DESCRIBE TABLE " + server_.qualify(name))) {
    const std::string_view type = row["type"].text();
    table.columns.emplace(row["name"].text(), Column{std::string(type), ColumnType(type, options)});
  }
  for (const std::string& column : {settings_.id_column, settings_.text_field}) {
    if (column.empty() || table.columns.contains(column)) continue;
    throw_unsuitable("clickhouse.missing_column", fmt::format("{} has no column {}", server_.qualify(name), column),
                     "check id_column and payload_column");
  }
  if (settings_.mode == Mode::kCdc) read_key(table);
  // An empty INSERT checks the privilege and that the table is writable.
  if (!tables_.contains(name)) server_.insert(name, "", server_.new_token());
  return table;
}

void Catalog::read_key(Table& table) {
  const std::string database = quote_literal(settings_.database);
  const std::string name = quote_literal(table.name);
  std::string engine;
  std::string sorting_key;
  for (const JsonValue row : server_.select(
           fmt::format("SELECT engine_full, sorting_key FROM system.tables WHERE database = {} AND name = {}", database, name))) {
    engine = row["engine_full"].text();
    sorting_key = row["sorting_key"].text();
  }
  const std::string_view kind = std::string_view(engine).substr(0, engine.find('('));
  const auto version = table.columns.find(kVersionColumn);
  if (!kind.ends_with("ReplacingMergeTree") || engine.find(fmt::format("{}, {})", kVersionColumn, kDeletedColumn)) == std::string::npos ||
      version == table.columns.end() || version->second.type != "UInt64") {
    throw_unsuitable("clickhouse.table", server_.qualify(table.name) + " cannot hold changes", kMirrorLayout);
  }
  // An expression such as toDate(at) would merge different keys, so it must not be the only use of its column.
  const std::string elements = ", " + sorting_key + ", ";
  for (const JsonValue row : server_.select(
           fmt::format("SELECT name FROM system.columns WHERE database = {} AND table = {} AND is_in_sorting_key", database, name))) {
    const std::string& column = table.key.emplace_back(row["name"].text());
    const auto is_element = [&](const std::string& text) { return elements.find(fmt::format(", {}, ", text)) != std::string::npos; };
    if (is_element(column) || is_element(quote_identifier(column))) continue;
    throw_unsuitable("clickhouse.table", fmt::format("the sorting key of {} has {} only in an expression", table.name, column),
                     kMirrorLayout);
  }
}

}  // namespace sluice::clickhouse_sink
