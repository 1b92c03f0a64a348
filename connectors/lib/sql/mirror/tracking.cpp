// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/mirror/tracking.hpp"

#include <fmt/format.h>

#include <sluice/json_writer.hpp>

#include "connectors/lib/sql/mirror/mirror_target.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {
namespace {

// Source tables of one name can share a target.
mirror::Copy marked_copy(const TrackedTable& table) {
  return {.source = table.source, .target = fmt::format("{} from {}/{}", table.target.label(), table.origin, table.id)};
}

}  // namespace

std::string SqlNotes::connector() const {
  return tracking_->sql->literal(fmt::format("{}{}", tracking_->context.connector_key(), scope_));
}

std::string SqlNotes::where(const std::string& key) const {
  return fmt::format("WHERE connector = {} AND target = {}", connector(), tracking_->sql->literal(key));
}

std::optional<std::string> SqlNotes::get(const std::string& key) const {
  if (tracking_->sql == nullptr) return unstored_.contains(key) ? std::optional(unstored_.at(key)) : std::nullopt;
  const auto rows = tracking_->sql->query(fmt::format("SELECT state FROM {} {}", kTablesTable, where(key)));
  return rows.empty() ? std::nullopt : std::optional(rows[0][0]);
}

SqlNotes::Entries SqlNotes::list(const std::string& key_prefix) const {
  if (tracking_->sql != nullptr && !keeps_entries_) return read(key_prefix);
  if (tracking_->sql != nullptr && !kept_) kept_ = read("");
  const Entries& all = kept_ ? *kept_ : unstored_;
  return {all.lower_bound(key_prefix), all.lower_bound(key_prefix + '\xff')};
}

SqlNotes::Entries SqlNotes::read(const std::string& key_prefix) const {
  Session* const sql = tracking_->sql;
  Entries entries;
  for (const auto& row : sql->query(fmt::format("SELECT target, state FROM {} WHERE connector = {} AND POSITION({} IN target) = 1",
                                                kTablesTable, connector(), sql->literal(key_prefix)))) {
    entries[row[0]] = row[1];
  }
  return entries;
}

std::string SqlNotes::insert_statement(const std::string& key, const std::string& initial) const {
  return fmt::format("INSERT INTO {} (connector, target, state) VALUES ({}, {}, {}) {}", kTablesTable, connector(),
                     tracking_->sql->literal(key), tracking_->sql->literal(initial), tracking_->dialect.keep_existing);
}

std::string SqlNotes::lock_statement(const std::string& key) const {
  return fmt::format("SELECT state FROM {} {} FOR UPDATE", kTablesTable, where(key));
}

std::string SqlNotes::lock(const std::string& key, const std::string& initial) {
  Session* const sql = tracking_->sql;
  if (sql == nullptr) return unstored_.try_emplace(key, initial).first->second;
  const std::string select = lock_statement(key);
  kept_.reset();
  auto rows = sql->query(select);
  if (rows.empty()) {
    // The new row serializes two workers that find the same key.
    sql->execute(insert_statement(key, initial));
    rows = sql->query(select);
  }
  if (rows.empty()) throw ConnectorError("mirror.state", fmt::format("the row for {} in {} was deleted during a write", key, kTablesTable));
  return rows[0][0];
}

void SqlNotes::update(const std::string& key, const std::string& value) {
  if (Session* const sql = tracking_->sql) {
    kept_.reset();
    sql->execute(fmt::format("UPDATE {} SET state = {} {}", kTablesTable, sql->literal(value), where(key)));
  } else if (unstored_.contains(key)) {
    unstored_[key] = value;
  }
}

void SqlNotes::set(const std::string& key, std::optional<std::string> value) {
  if (value) {
    if (lock(key, *value) != *value) update(key, *value);
  } else if (tracking_->sql != nullptr) {
    kept_.reset();
    tracking_->sql->execute(fmt::format("DELETE FROM {} {}", kTablesTable, where(key)));
  } else {
    unstored_.erase(key);
  }
}

std::optional<mirror::Mark> Tracking::mark_of(const TrackedTable& table) const {
  const bool is_live = !table.retired && !table.refused && !table.is_foreign_to(job);
  if (table.incomplete.empty() || !is_live || !table.held.empty() || table.reloading || table.frozen) return std::nullopt;
  return mirror::Mark{.copy = marked_copy(table),
                      .code = mirror::kIncompleteCode,
                      .text = fmt::format("table {} needs a snapshot: {}", table.source, table.incomplete),
                      .hint = fmt::format("Run {}.", cdc::snapshot_command(table.connector, table.source))};
}

void Tracking::follow(const TrackedTable& before, const TrackedTable& after) {
  const auto old = mark_of(before);
  const auto mark = mark_of(after);
  const bool has_snapshot = after.version != before.version && !after.id.empty() && !after.refused;
  if (old && mark && old->text == mark->text && old->copy.target == mark->copy.target && !has_snapshot) {
    if (after.recurrences != before.recurrences) marks.add(*mark);
    return;
  }
  if (old) marks.clear(old->copy);
  if (!before.left_over.empty() && after.left_over.empty()) marks.clear({.source = before.source});
  // The daemon may still show the condition of an earlier target.
  if (has_snapshot) marks.clear(marked_copy(after));
  if (mark) marks.add(*mark);
  if (!after.left_over.empty() && after.left_over != before.left_over)
    marks.add(mirror::Marks::left_over({.source = after.source}, after.left_over));
}

std::string SourceRow::encode() const {
  std::string text;
  JsonWriter json(text, JsonWriter::Text::kUnchecked);
  json.begin_object().key("database").string(database).key("target").string(target).key("columns").string(columns);
  if (!left_behind.empty()) json.key("refill").number(static_cast<int>(refill)).key("left_behind").strings(left_behind);
  json.end_object();
  return text;
}

SourceRow SourceRow::decode(const std::string& name, std::string_view text) {
  JsonDocument document;
  const JsonValue root = mirror::parse_stored(document, name, text);
  std::vector<std::string> left_behind;
  for (const JsonValue label : root["left_behind"]) left_behind.emplace_back(label.text());
  return {.database = std::string(root["database"].text()),
          .target = std::string(root["target"].text()),
          .columns = std::string(root["columns"].text()),
          .refill = static_cast<Refill>(root["refill"].as_int64().value_or(0)),
          .left_behind = std::move(left_behind),
          .columns_changed = root["columns_changed"].as_bool().value_or(false),
          .lost_in_failover = root["lost_in_failover"].as_bool().value_or(false)};
}

Session::Rows SourceRow::list_all(Session& sql) {
  return sql.query(list_statement());
}

std::string SourceRow::list_statement() {
  return fmt::format("SELECT target, state, connector FROM {} WHERE connector LIKE '%/debezium'", kTablesTable);
}

}  // namespace sluice::sql
