// SPDX-License-Identifier: Apache-2.0
#include "catalog.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/utf8.hpp>

#include "bytes_text.hpp"
#include "column_ddl.hpp"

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

void Catalog::with_table(const Batch& batch, const Record& record, JsonValue row, const Use& use) {
  if (name_.empty() || !template_.is_constant()) {
    template_.render(batch, record, name_);
    name_ = views_.choose_name(std::move(name_), batch.origin_of(record).topic);
    require_table_name(name_, /*is_reserved=*/false);
  }
  const bool is_described = settings_.text_field.empty() && (settings_.create_tables || settings_.native_types);
  const TableSchema* const schema = is_described ? schemas_.read_closest(record) : nullptr;
  try {
    if (!template_.is_constant() && !failures_.contains(name_)) claim_table(batch.origin_of(record).topic, schema, row);
    if (settings_.create_tables && !failures_.contains(name_) && creator_.prepare(name_, schema, row)) expire();
    use_table(schema, use);
  } catch (const TransientError& error) {
    failures_.emplace(name_, error.outcome());
    expire();
    throw;
  }
}

void Catalog::claim_table(std::string_view topic, const TableSchema* schema, JsonValue row) {
  const std::string_view owner = views_.has_views() ? std::string_view(creator_.claim(name_, topic, schema, row)) : topic;
  if (!owner.empty() && owner != topic) {
    if (name_ == topic) {
      throw TransientError("clickhouse.table",
                           fmt::format("the topic {0} needs the table {0}, which has the rows of the topic {1}", topic, owner),
                           {.hint = fmt::format("stop the connector, run DROP VIEW {0} and RENAME TABLE {1} TO {0}, and start it again",
                                                server_.qualify(std::string(owner)), server_.qualify(name_))});
    }
    name_ = topic;
    require_table_name(name_, /*is_reserved=*/false);
    views_.keep_name(name_);
  }
  views_.add(name_, topic);
}

void Catalog::expire() {
  if (const auto found = tables_.find(name_); found != tables_.end()) found->second.read_at = batch_began_ - kDefinitionLifetime;
}

void Catalog::use_table(const TableSchema* schema, const Use& use) {
  const Table& cached = find(name_);
  try {
    if (use(cached, schema).empty()) return;
  } catch (const OutcomeError&) {
    if (cached.read_at >= batch_began_) throw;
  }
  if (cached.read_at < batch_began_) expire();
  std::vector<mirror::PlanColumn> needs = use(find(name_), schema);
  if (!needs.empty() && settings_.create_tables) {
    creator_.provide(name_, schema, needs);
    expire();
    needs = use(find(name_), schema);
  }
  if (needs.empty()) return;
  throw RecordError("clickhouse.rejected", fmt::format("the record needs a Nullable column {} in {}", needs.front().name, name_),
                    {.hint = "add or change the column, or set create_tables"});
}

const Table& Catalog::find(const std::string& name) {
  if (const auto found = tables_.find(name); found != tables_.end() && found->second.read_at + kDefinitionLifetime > batch_began_) {
    return found->second;
  }
  if (const auto failure = failures_.find(name); failure != failures_.end()) {
    throw TransientError(failure->second.code, failure->second.text, {.hint = failure->second.hint});
  }
  if (tables_.size() >= kCachedTablesMax) tables_.clear();
  return tables_.insert_or_assign(name, describe(name)).first->second;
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

void Catalog::add_column(Table& table, JsonValue row) const {
  const ColumnType::Options options{.numbers_are_seconds = server_.dialect().reads_numbers_as_seconds,
                                    .truncate_decimals = settings_.truncate_decimals,
                                    .truncate_times = settings_.truncate_times};
  const std::string_view type = row["type"].text();
  const std::string_view kind = row["default_type"].text();
  Column column{.type = std::string(type),
                .parsed = ColumnType(type, options),
                .stored = parse_stored_type(type, commented_type(row["comment"].text())),
                .comment = std::string(row["comment"].text()),
                .default_expression = std::string(row["default_expression"].text()),
                .is_computed = !kind.empty() && kind != "DEFAULT"};
  column.has_usual_type = spell_type(column.stored, /*nullable=*/false) == bare_type(type);
  table.is_native = table.is_native || is_sinks_comment(column.comment);
  table.columns.emplace(row["name"].text(), std::move(column));
}

Table Catalog::describe(const std::string& name) {
  Table table = new_table(name);
  for (const JsonValue row : server_.select("DESCRIBE TABLE " + server_.qualify(name))) add_column(table, row);
  table.conversion = insert_conversion(table);
  for (const std::string& column : {settings_.id_column, settings_.text_field}) {
    if (column.empty() || table.columns.contains(column)) continue;
    throw_unsuitable("clickhouse.missing_column", fmt::format("{} has no column {}", server_.qualify(name), column),
                     "check id_column and payload_column");
  }
  // An empty INSERT checks the privilege and that the table is writable.
  if (!tables_.contains(name)) server_.insert(name, "", server_.new_token());
  views_.update(table);
  return table;
}

}  // namespace sluice::clickhouse_sink
