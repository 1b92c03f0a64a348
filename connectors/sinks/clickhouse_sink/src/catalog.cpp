// SPDX-License-Identifier: Apache-2.0
#include "catalog.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/utf8.hpp>

#include "bytes_text.hpp"
#include "column_ddl.hpp"
#include "versions_table.hpp"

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
  const SourceRow described = rows_.describe(record, row);
  try {
    if (!template_.is_constant() && !failures_.contains(name_)) claim_table(batch.origin_of(record).topic, described);
    const SourceRow stored = with_stored_names(described);
    if (settings_.create_tables && !failures_.contains(name_) && creator_.prepare(name_, stored.schema, stored.fields)) expire();
    use_table(stored, use);
  } catch (const TransientError& error) {
    failures_.emplace(name_, error.outcome());
    expire();
    throw;
  }
}

SourceRow Catalog::with_stored_names(const SourceRow& row) {
  bool has_reserved = false;
  for (const JsonValue field : row.fields) has_reserved = has_reserved || is_servers_column(field.key());
  if (!has_reserved) return row;
  const auto needs_substitute = [this](std::string_view name) {
    if (!is_servers_column(name)) return false;
    const bool asks_creator = settings_.create_tables && !failures_.contains(name_);
    const auto has = [&](std::string_view column) {
      return asks_creator ? creator_.has_column(name_, column) : find(name_).columns.contains(column);
    };
    return !has(name) && (!is_computed_column(name) || server_.dialect().reserves_virtual_names || has(substitute_name(name)));
  };
  return rows_.rename(row, StoredNames(needs_substitute));
}

void Catalog::claim_table(std::string_view topic, const SourceRow& row) {
  std::string_view owner = topic;
  if (views_.has_views()) {
    const SourceRow stored = with_stored_names(row);
    owner = creator_.claim(name_, topic, stored.schema, stored.fields);
  }
  if (!owner.empty() && owner != topic) {
    if (name_ == topic) {
      const std::string other(owner);  // the next call may read the table again
      const std::string storing = creator_.storing_table(name_);
      const std::string renamed = storing == name_ ? other : versions_table(other);
      throw TransientError("clickhouse.table",
                           fmt::format("the topic {0} needs the table {0}, which has the rows of the topic {1}", topic, other),
                           {.hint = fmt::format("stop the connector, run DROP VIEW {} and RENAME TABLE {} TO {}, and start it again",
                                                server_.qualify(other), server_.qualify(storing), server_.qualify(renamed))});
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

void Catalog::use_table(const SourceRow& row, const Use& use) {
  const Table& cached = find(name_);
  try {
    if (use(cached, row).empty()) return;
  } catch (const OutcomeError&) {
    if (cached.read_at >= batch_began_) throw;
  }
  if (cached.read_at < batch_began_) expire();
  std::vector<mirror::PlanColumn> needs = use(find(name_), row);
  if (!needs.empty() && settings_.create_tables) {
    creator_.provide(name_, row.schema, needs);
    expire();
    needs = use(find(name_), row);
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

Table Catalog::new_table(const std::string& name, const std::string& storing_table) {
  return {.name = storing_table,
          .shown = name,
          .read_at = std::chrono::steady_clock::now(),
          .on_truncated_time = std::bind_front(&Catalog::report_truncated_time, this)};
}

void Catalog::add_column(Table& table, JsonValue row) const {
  const ColumnType::Options options{.numbers_are_seconds = server_.dialect().reads_numbers_as_seconds,
                                    .truncate_decimals = settings_.truncate_decimals,
                                    .truncate_times = settings_.truncate_times,
                                    .is_exact = !settings_.allow_approximation && !is_sinks_comment(row["comment"].text())};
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
  const bool may_have_view = settings_.row_views || settings_.create_tables;
  Table table = new_table(name, may_have_view ? find_storing_table(server_, settings_, name).value_or(name) : name);
  for (const JsonValue row : server_.select("DESCRIBE TABLE " + server_.qualify(table.name))) add_column(table, row);
  table.conversion = insert_conversion(table);
  for (const std::string& column : {settings_.id_column, settings_.text_field}) {
    if (column.empty() || table.columns.contains(column)) continue;
    throw_unsuitable("clickhouse.missing_column", fmt::format("{} has no column {}", server_.qualify(name), column),
                     "check id_column and payload_column");
  }
  // An empty INSERT checks the privilege and that the table is writable.
  if (!tables_.contains(name)) server_.insert(table.name, "", server_.new_token());
  views_.update(table);
  return table;
}

}  // namespace sluice::clickhouse_sink
