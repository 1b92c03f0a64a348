// SPDX-License-Identifier: Apache-2.0
#include "mirror_target.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include <sluice/change/fingerprint.hpp>
#include <sluice/topic_name.hpp>

#include "column_ddl.hpp"
#include "connectors/lib/cdc/released_checkpoint.hpp"
#include "versions_table.hpp"

namespace sluice::clickhouse_sink {
namespace {

constexpr std::string_view kStagingPrefix = "_sluice_reload_";

// During a reload that redefines a table, the entry has the UUID of the empty table that its owner has made for it.
std::string recreated_key(const std::string& staging) {
  return staging + ":recreated";
}

// The topic that the table has, or would have if the source did not write all tables to one.
std::string own_topic(const mirror::SourceName& source) {
  if (source.topic.find('.') != std::string_view::npos || source.topic == to_topic_name(source.table)) return std::string(source.topic);
  const std::string_view schema = source.schema.empty() ? source.database : source.schema;
  return schema.empty() ? std::string(source.table) : fmt::format("{}.{}", schema, source.table);
}

}  // namespace

MirrorTarget::MirrorTarget(const Settings& settings, const Context& context, std::stop_token stop, const Dialect& dialect)
    : settings_(settings), context_(context), server_(settings, context, std::move(stop)) {
  server_.set_dialect(dialect);
}

void MirrorTarget::prepare() {
  tables_.forget();
  try {
    if (const std::string name = template_.example(); template_.is_constant() && (!settings_.create_tables || tables_.find(name))) {
      // An empty INSERT checks the privilege and that the table is writable.
      server_.insert(tables_.get(name)->name, "", server_.new_token());
    }
  } catch (const TransientError& error) {
    throw ConnectorError(error.outcome().code, error.outcome().text, {.hint = error.outcome().hint});
  }
  state_.create_if_missing();
}

std::string MirrorTarget::name_of(const mirror::SourceName& source) {
  const std::string topic = own_topic(source);
  std::string name = views_.choose_name(mirror::render_table_name(template_, source), topic);
  require_table_name(name, name == settings_.checkpoint_table || name.starts_with(kStagingPrefix) || name.starts_with(kVersionsPrefix));
  views_.add(name, topic);
  return name;
}

std::string MirrorTarget::staging_name(const std::string& table) {
  return fmt::format("{}{:x}", kStagingPrefix, cdc::Fingerprint().add(table).value());
}

void MirrorTarget::begin() {
  tables_.forget();
  reloads_.clear();
  if (is_reassigned_.exchange(false)) rows_.forget_versions();
}

void MirrorTarget::commit() {
  for (const std::string& name : used_) update_views(name);
  used_.clear();
}

void MirrorTarget::update_views(const std::string& name, const std::string& leaving_column) {
  const MirrorTables::Definition table = tables_.find(name);
  if (!table) return;
  std::vector<std::string> hidden{kVersionColumn, kDeletedColumn};
  if (table->is_keyless()) hidden.emplace_back(kRowIdColumn);
  if (leaving_column.empty()) return views_.update(*table, std::move(hidden));
  MirrorTable remaining = *table;
  remaining.columns.erase(leaving_column);
  if (remaining.columns.size() == hidden.size()) return;  // a view needs a column
  hidden.push_back(leaving_column);
  views_.update(remaining, std::move(hidden));
}

StoredNames MirrorTarget::names_in(MirrorTables::Definition stored, const mirror::Table& source) const {
  return StoredNames([stored = std::move(stored), &source, reserves_all = server_.dialect().reserves_virtual_names](std::string_view name) {
    if (stored && stored->columns.contains(substitute_name(name))) return true;
    if (stored && stored->columns.contains(name)) return stored->is_sinks_column(name);
    if (is_computed_column(name)) return reserves_all;
    if (name != kRowIdColumn) return true;
    // That name is free unless it would mark the table as keyless.
    const std::vector<std::string> key = key_names(source.columns);
    return !stored && (key.empty() || std::ranges::count(key, name) > 0);
  });
}

TableColumn MirrorTarget::as_stored(TableColumn column, const StoredNames& names) const {
  names.rename(column);
  column.type.is_unsigned = column.type.is_unsigned && settings_.unsigned_integers;
  return column;
}

mirror::Table MirrorTarget::as_stored(mirror::Table table, const StoredNames& names) const {
  for (TableColumn& column : table.columns) column = as_stored(std::move(column), names);
  for (std::string& name : table.former_columns) name = std::string(names.of(name));
  return table;
}

// The state has the descriptions of the source tables.
void MirrorTarget::write_state(const std::string& key, const std::optional<std::string>& value) {
  tables_.forget_sources();
  state_.write(key, value);
}

const std::optional<MirrorTarget::Reload>& MirrorTarget::find_reload(const std::string& staging) {
  if (const auto found = reloads_.find(staging); found != reloads_.end()) return found->second;
  std::optional<Reload> reload;
  if (const std::optional<std::string> text = state_.read(staging)) {
    const std::size_t uuid = text->find(' ') + 1;
    const std::size_t table = text->find(' ', uuid) + 1;
    reload = {.table = text->substr(table), .uuid = text->substr(uuid, table - uuid - 1)};
    std::from_chars(text->data(), text->data() + uuid, reload->since);
  }
  return reloads_[staging] = std::move(reload);
}

void MirrorTarget::save_reload(const std::string& staging, const std::optional<Reload>& reload) {
  reloads_.erase(staging);
  state_.write(staging, reload ? std::optional(fmt::format("{} {} {}", reload->since, reload->uuid, reload->table)) : std::nullopt);
}

MirrorTarget::Reload MirrorTarget::locate(const mirror::Table& table) {
  if (table.staging_for.empty()) return {.table = table.name};
  return find_reload(table.name).value_or(Reload{.table = table.name});
}

std::optional<mirror::TableFacts> MirrorTarget::inspect(const std::string& table) {
  const bool is_staging = table.starts_with(kStagingPrefix);
  if (!is_staging) used_.insert(table);
  const std::optional<Reload> reload = is_staging ? find_reload(table) : Reload{.table = table};
  const MirrorTables::Definition found = reload ? tables_.find(reload->table) : nullptr;
  // After an EXCHANGE, the staging table's name belongs to the old table.
  if (!found || (is_staging && reload->since == 0 && found->uuid != reload->uuid)) return std::nullopt;
  mirror::TableFacts facts{.identity = found->uuid};
  // The first read or write reports the problem.
  if (!found->problem.empty()) return facts;
  facts.key = found->source_key();
  for (std::string& name : *facts.key) name = std::string(source_name(name));
  facts.key_may_be_longer = found->may_have_longer_key;
  if (settings_.ignore_unknown_fields && !settings_.create_tables) return facts;
  std::vector<std::string>& columns = facts.columns.emplace();
  for (const auto& [name, column] : found->columns) {
    if (!found->is_sinks_column(name)) columns.emplace_back(source_name(name));
  }
  return facts;
}

void MirrorTarget::create(const mirror::Table& table) {
  if (!table.staging_for.empty()) return create_staging(table);
  tables_.create(as_stored(table, names_in(nullptr, table)));
  update_views(table.name);
}

bool MirrorTarget::needs_new_definition(const MirrorTable& live, const mirror::Table& staging) {
  if (staging.columns.empty() || !settings_.create_tables || !settings_.follow_migrations) return false;
  std::vector<std::string> key;
  for (const TableColumn& column : staging.columns) {
    if (!live.columns.contains(column.name)) return true;
    if (column.key) key.push_back(column.name);
  }
  const auto is_sorted = [&](const std::string& column) { return std::ranges::count(live.key, column) > 0; };
  const bool contains_key = live.may_have_longer_key && !key.empty() && !live.is_keyless() && std::ranges::all_of(key, is_sorted);
  if (!contains_key && !std::ranges::is_permutation(key, live.source_key())) return true;
  if (!staging.redefines || live.is_own) return staging.redefines;
  // The owner chooses the types, so only an empty table shows that it was created again.
  if (state_.read(recreated_key(staging.name)) == live.uuid) return false;
  if (!rows_.read(live, staging, {}, 0).rows.empty()) return true;
  // The owner may have replaced the table since its definition was read. The next attempt then sees the new one.
  tables_.forget();
  if (tables_.get(live.shown)->uuid != live.uuid) return true;
  state_.write(recreated_key(staging.name), live.uuid);
  return false;
}

void MirrorTarget::create_staging(const mirror::Table& staging) {
  const MirrorTables::Definition live = tables_.get(staging.staging_for);
  const StoredNames live_names = names_in(live, staging);
  if (needs_new_definition(*live, as_stored(staging, live_names))) {
    if (!live->is_own) {
      throw TransientError("clickhouse.table",
                           fmt::format("table {} needs another sorting key or column type, and the sink has not created it", live->name),
                           {.hint = "Create it again, empty and with the source's definition, or drop it so that the sink creates it."});
    }
    // A column from an earlier server keeps its name, or a query of it would silently read the virtual column.
    const StoredNames new_names = names_in(nullptr, staging);
    const StoredNames names([&](std::string_view name) { return (is_computed_column(name) ? live_names : new_names).of(name) != name; });
    tables_.create(as_stored(staging, names), live.get());
  } else if (live->is_keyless() && live->is_own && settings_.create_tables) {
    // In place, each row would be there twice.
    tables_.change(fmt::format("CREATE TABLE IF NOT EXISTS {} AS {}", server_.qualify(staging.name), server_.qualify(live->name)));
  } else {
    return save_reload(staging.name, Reload{.table = live->shown, .uuid = live->uuid, .since = rows_.take_versions(*live, 1)});
  }
  save_reload(staging.name, Reload{.table = staging.name, .uuid = tables_.get(staging.name)->uuid});
}

void MirrorTarget::alter(const mirror::Table& table, const mirror::ColumnChange& change) {
  const StoredNames names = names_in(table);
  const MirrorTables::Definition found = tables_.get(locate(table).table);
  const mirror::ColumnChange stored{
      .kind = change.kind, .before = as_stored(change.before, names), .after = as_stored(change.after, names)};
  const auto update_row_view = [&](const std::string& leaving_column) {
    if (found->has_row_view()) update_views(found->shown, leaving_column);
  };
  try {
    tables_.alter(*found, stored, table.native_types, [&] { update_row_view(stored.before.name); });
  } catch (const TransientError&) {
    update_row_view({});  // the table is held, and keeps the column
    throw;
  }
  update_row_view({});
}

void MirrorTarget::rename(const mirror::Table& from, const std::string& to) {
  const MirrorTables::Definition table = tables_.find(from.name);
  if (!table) return;
  views_.drop(*table);
  const std::string storing = free_storing_name(server_, settings_, to, table->has_row_view());
  tables_.change(fmt::format("RENAME TABLE {} TO {}", server_.qualify(table->name), server_.qualify(storing)));
  if (table->has_row_view()) update_views(to);
}

void MirrorTarget::publish(const mirror::Table& staging, bool redefines) {
  const Reload reload = locate(staging);
  const MirrorTables::Definition table = tables_.get(reload.table);
  if (reload.since != 0) {
    if (table->uuid != reload.uuid) report_incomplete(table->shown, "the target table was dropped during a reload");
    rows_.delete_older_rows(*table, reload.since);
    if (redefines) state_.write(recreated_key(staging.name), std::nullopt);
  } else if (table->uuid == reload.uuid) {
    const std::string storing = find_storing_table(server_, settings_, staging.staging_for).value_or(staging.staging_for);
    tables_.change(fmt::format("EXCHANGE TABLES {} AND {}", server_.qualify(staging.name), server_.qualify(storing)));
    if (storing != staging.staging_for) update_views(staging.staging_for);
  }
}

void MirrorTarget::drop(const mirror::Table& staging) {
  if (tables_.find(staging.name)) tables_.change("DROP TABLE IF EXISTS " + server_.qualify(staging.name));
  if (find_reload(staging.name)) save_reload(staging.name, std::nullopt);
}

std::string MirrorTarget::remove(const mirror::Table& table) {
  const MirrorTables::Definition found = tables_.find(table.name);
  if (!found) return "";
  if (const std::string reader = views_.find_dependent(*found); !reader.empty()) return reader + " depends on it";
  views_.drop(*found);
  tables_.change("DROP TABLE IF EXISTS " + server_.qualify(found->name));
  return "";
}

std::vector<mirror::StoredColumn> MirrorTarget::stored_columns(const mirror::Table& table) {
  if (!has_reserved_column(table.columns)) return tables_.stored_columns(locate(table).table, table);
  std::vector<mirror::StoredColumn> columns = tables_.stored_columns(locate(table).table, as_stored(table, names_in(table)));
  for (mirror::StoredColumn& column : columns) column.name = std::string(source_name(column.name));
  return columns;
}

bool MirrorTarget::relax_columns(const MirrorTable& table, const mirror::Table& source, const mirror::RowOperation& operation) {
  std::vector<std::string> actions;
  const auto relax = [&](const std::string& name, const Column& column) {
    if (std::ranges::count(table.key, name) == 0) actions.push_back(relax_action(name, column.type));
  };
  for (const mirror::Field& field : operation.values) {
    const auto found = is_null_field(field) ? table.columns.find(field.name) : table.columns.end();
    if (found == table.columns.end() || is_nullable(found->second.type) || is_nested(found->second.stored)) continue;
    if (table.is_own || is_sinks_comment(found->second.comment)) relax(found->first, found->second);
  }
  const bool is_update = operation.kind == mirror::RowOperation::Kind::kUpdate;
  if ((is_update || operation.kind == mirror::RowOperation::Kind::kPut) && operation.values.size() < table.stored.size()) {
    for (const auto& [name, column] : table.columns) {
      if (!column.needs_value() || !is_sinks_comment(column.comment)) continue;
      const bool keeps_value = is_update && is_source_column(source, name);
      if (!keeps_value && std::ranges::count(operation.values, name, &mirror::Field::name) == 0) relax(name, column);
    }
  }
  if (actions.empty()) return false;
  rows_.flush();
  tables_.change(fmt::format("ALTER TABLE {} {}", server_.qualify(table.name), fmt::join(actions, ", ")));
  if (table.has_row_view()) update_views(table.shown);
  return true;
}

void MirrorTarget::write(const mirror::Table& table, const mirror::RowOperation& operation) {
  if (!has_reserved_column(table.columns) && !has_reserved_column(operation.key) && !has_reserved_column(operation.values))
    return write_stored(table, operation);
  const StoredNames names = names_in(table);
  const std::vector<mirror::Field> key = names.of(operation.key);
  const std::vector<mirror::Field> values = names.of(operation.values);
  mirror::RowOperation renamed = operation;
  renamed.key = key;
  renamed.values = values;
  write_stored(as_stored(table, names), renamed);
}

void MirrorTarget::write_stored(const mirror::Table& table, const mirror::RowOperation& operation) {
  const Reload reload = locate(table);
  used_.insert(table.live_name());
  MirrorTables::Definition found = tables_.get(reload.table, table);
  const bool may_relax = (table.native_types || found->is_native) && settings_.create_tables;
  if (may_relax && operation.kind != mirror::RowOperation::Kind::kDelete && relax_columns(*found, table, operation))
    found = tables_.get(reload.table, table);
  // The clock may have gone back since the reload began.
  if (reload.since != 0) static_cast<void>(rows_.take_versions(*found, 0, reload.since));
  rows_.write(found, table, operation);
}

mirror::RowPage MirrorTarget::read(const mirror::Table& table, const mirror::RowQuery& query) {
  const Reload reload = locate(table);
  const StoredNames names = names_in(table);
  const mirror::Table source = as_stored(table, names);
  std::vector<std::vector<mirror::Field>> matches;
  matches.reserve(query.matches.size());
  for (const std::vector<mirror::Field>& match : query.matches) matches.push_back(names.of(match));
  mirror::RowQuery renamed = query;
  renamed.matches = matches;
  const MirrorTables::Definition found = tables_.get(reload.table, source);
  mirror::RowPage page = rows_.read(*found, source, renamed, reload.since);
  if (std::ranges::any_of(found->stored, [](const std::string& name) { return source_name(name) != name; })) {
    for (mirror::StoredRow& row : page.rows) row.values = with_source_names(row.values);
  }
  return page;
}

std::optional<mirror::Predecessor> MirrorTarget::predecessor(const Assignment& partition) {
  return cdc::read_released_checkpoint(state_.read(cdc::released_checkpoint_id(context_, partition)).value_or(""), partition);
}

}  // namespace sluice::clickhouse_sink
