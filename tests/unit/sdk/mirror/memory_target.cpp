// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/sdk/mirror/memory_target.hpp"

#include <algorithm>
#include <stdexcept>

namespace sluice::mirror::simulation {
namespace {

Row row_of(std::span<const Field> fields) {
  Row row;
  for (const Field& field : fields) {
    std::string& json = row[std::string(field.name)];
    field.typed == nullptr ? field.value.append_json(json) : values::append_json(*field.typed, values::JsonStyle::kEvent, json);
  }
  return row;
}

values::Fit shorten(values::Value& value) {
  if (!value.text.starts_with('v') || value.text.size() < 4 || value.text.back() > '4') return values::Fit::kExact;
  value.text.resize(2);
  return values::Fit::kRounded;
}

bool has_values(const Row& row, const Row& wanted) {
  return std::ranges::all_of(wanted, [&](const auto& value) {
    const auto found = row.find(value.first);
    return (found == row.end() ? "null" : found->second) == value.second;
  });
}

void set_values(Row& row, const Row& values) {
  for (const auto& [name, value] : values) row[name] = value;
  std::erase_if(row, [](const auto& value) { return value.second == "null"; });
}

// Like a primary key, it does not depend on the columns' names.
std::string key_text(const Row& key) {
  std::multiset<std::string> values;
  for (const auto& [name, value] : key) values.insert(value);
  std::string text;
  for (const std::string& value : values) text += value + ',';
  return text;
}

}  // namespace

std::string row_json(const Row& row) {
  std::string json = "{";
  for (const auto& [name, value] : row) json.append(json.size() > 1 ? ",\"" : "\"").append(name).append("\":").append(value);
  return json + '}';
}

MemoryTable& MemoryTarget::existing(const std::string& table) {
  const auto found = view().find(table);
  if (found == view().end()) throw TransientError("memory.table", "table " + table + " does not exist");
  return found->second;
}

void MemoryTarget::define(const std::function<void(MemoryTables&)>& change) {
  if (!buffer_.empty()) throw std::logic_error("a definition changes while operations are buffered");
  db_.fault_point();
  change(view());
  if (db_.atomicity == Atomicity::kPerTable) {
    change(committed_);
    change(db_.tables);
  }
  db_.fault_point();
}

std::optional<TableFacts> MemoryTarget::inspect(const std::string& table) {
  db_.fault_point();
  const auto found = view().find(table);
  if (found == view().end()) return std::nullopt;
  TableFacts facts{.identity = found->second.identity};
  if (!db_.has_columns) return facts;
  std::vector<std::string>& columns = facts.columns.emplace();
  std::vector<std::string>& key = facts.key.emplace();
  for (const TableColumn& column : found->second.columns) {
    columns.push_back(column.name);
    if (column.key) key.push_back(column.name);
  }
  return facts;
}

void MemoryTarget::create(const Table& table) {
  const MemoryTable created{
      .identity = std::to_string(++db_.identities), .columns = table.columns, .is_staging = !table.staging_for.empty()};
  define([&](MemoryTables& tables) { tables.emplace(table.name, created); });
}

void MemoryTarget::alter(const Table& table, const ColumnChange& change) {
  using Kind = ColumnChange::Kind;
  static_cast<void>(existing(table.name));
  if (change.kind == Kind::kRetype && !db_.retypes) throw TransientError(std::string(kValuesLost), "the type is fixed");
  define([&](MemoryTables& tables) {
    MemoryTable& stored = tables.at(table.name);
    std::erase_if(stored.columns, [&](const TableColumn& column) { return column.name == change.before.name; });
    if (change.kind != Kind::kDrop) stored.columns.push_back(change.after);
    if (change.kind == Kind::kAdd || change.kind == Kind::kRetype) return;
    for (auto& [id, row] : stored.rows) {
      auto value = row.extract(change.before.name);
      if (value && change.kind == Kind::kRename) row[change.after.name] = value.mapped();
      if (!db_.has_columns && db_.atomicity == Atomicity::kNone) db_.fault_point();
    }
  });
}

void MemoryTarget::rename(const Table& from, const std::string& to) {
  const std::string identity = db_.swaps_tables ? std::to_string(++db_.identities) : existing(from.name).identity;
  define([&](MemoryTables& tables) {
    tables[to] = tables.at(from.name);
    tables[to].identity = identity;
    if (db_.swaps_tables && db_.atomicity == Atomicity::kNone) db_.fault_point();
    tables.erase(from.name);
  });
}

void MemoryTarget::publish(const Table& staging, bool redefines) {
  static_cast<void>(existing(staging.staging_for));
  define([&](MemoryTables& tables) {
    MemoryTable& live = tables.at(staging.staging_for);
    const MemoryTable& staged = tables.at(staging.name);
    live.rows = staged.rows;
    for (const auto& [topic, offset] : staged.offsets) live.offsets[topic] = std::max(live.offsets[topic], offset);
    if (redefines) live.columns = staged.columns;
    if (!db_.swaps_tables) return;
    live.identity = staged.identity;
    tables.erase(staging.name);
  });
}

void MemoryTarget::drop(const Table& staging) {
  define([&](MemoryTables& tables) { tables.erase(staging.name); });
}

std::string MemoryTarget::remove(const Table& table) {
  if (db_.viewed.contains(table.name)) return "a view reads it";
  drop(table);
  return "";
}

std::vector<StoredColumn> MemoryTarget::stored_columns(const Table& table) {
  std::vector<StoredColumn> columns;
  const auto found = view().find(table.name);
  for (const TableColumn& column : table.columns) {
    if (!db_.rounds || found == view().end() || column.type.kind != TypeKind::kString) continue;
    const bool has_originals = std::ranges::count(found->second.columns, values::original_column(column.name), &TableColumn::name) > 0;
    columns.push_back({.name = column.name, .storage = {.adjust = shorten}, .has_originals = has_originals || !db_.has_columns});
  }
  return columns;
}

void MemoryTarget::write(const Table& table, const RowOperation& operation) {
  const Row key = row_of(operation.key);
  buffer_.push_back({table.name, operation.kind, operation.row_id.empty() ? key_text(key) : std::string(operation.row_id), key,
                     row_of(operation.values), operation.must_exist, operation.key_is_whole_row, std::string(operation.location.topic),
                     operation.offset});
  if (!db_.rounds) return;
  const Row& written = buffer_.back().values;
  for (const auto& [name, value] : written) {
    const auto original = written.find(values::original_column(name));
    if (original != written.end() && original->second != "null") db_.rounded_columns.insert(table.live_name() + '.' + name);
  }
}

void MemoryTarget::check(const MemoryTable& table, const Buffered& operation) const {
  for (const auto& [name, value] : operation.values) {
    if (db_.rejects_poison && value.find("poison") != std::string::npos) {
      db_.last_rejections[operation.table] = ++db_.rejections;
      throw RecordError("memory.value", "the value is poison");
    }
    if (db_.has_columns && std::ranges::count(table.columns, name, &TableColumn::name) == 0) {
      throw RecordError("memory.column", "table " + operation.table + " has no column " + name);
    }
  }
}

void MemoryTarget::apply(const Buffered& operation) {
  using Kind = RowOperation::Kind;
  MemoryTable& table = existing(operation.table);
  if (db_.atomicity == Atomicity::kPerTable && operation.offset < db_.tables.at(operation.table).offsets[operation.topic]) return;
  check(table, operation);
  table.offsets[operation.topic] = operation.offset + 1;
  if (operation.kind == Kind::kClear) return table.rows.clear();
  if (operation.kind == Kind::kPut) {
    const std::string id = operation.key_is_whole_row ? operation.topic + std::to_string(operation.offset) : operation.id;
    return set_values(table.rows[id] = {}, operation.values);
  }
  const auto is_old_row = [&](const auto& row) { return has_values(row.second, operation.key); };
  const auto found = operation.key_is_whole_row ? std::ranges::find_if(table.rows, is_old_row) : table.rows.find(operation.id);
  if (found == table.rows.end()) {
    if (operation.must_exist) report_incomplete(operation.table, "a row is missing");
    return;
  }
  auto row = table.rows.extract(found);
  if (operation.kind == Kind::kDelete) return;
  set_values(row.mapped(), operation.values);
  Row key = operation.key;
  for (auto& [name, value] : key) value = row.mapped().contains(name) ? row.mapped().at(name) : "null";
  table.rows[key.empty() || operation.key_is_whole_row ? row.key() : key_text(key)] = row.mapped();
}

// Like a bulk request, it goes on after a rejected operation.
void MemoryTarget::flush() {
  std::optional<Outcome> rejection;
  for (const Buffered& operation : std::exchange(buffer_, {})) {
    try {
      apply(operation);
    } catch (const OutcomeError& error) {
      if (!rejection) rejection = error.outcome();
    }
    db_.fault_point();
  }
  if (rejection && rejection->outcome_class == OutcomeClass::kPermanent) throw RecordError(rejection->code, rejection->text);
  if (rejection) throw OutcomeError(*rejection);
}

RowPage MemoryTarget::read(const Table& table, const RowQuery& query) {
  if (!buffer_.empty()) throw std::logic_error("a table is read while operations are buffered");
  db_.fault_point();
  RowPage page;
  for (const auto& [id, row] : existing(table.name).rows) {
    const Row& values = row;
    const auto matches = [&](const std::vector<Field>& match) { return has_values(values, row_of(match)); };
    if (id <= query.cursor || (!query.matches.empty() && std::ranges::none_of(query.matches, matches))) continue;
    page.rows.push_back({.id = id, .values = row_json(row)});
    if (page.rows.size() < query.limit) continue;
    page.cursor = id;
    break;
  }
  return page;
}

std::optional<std::string> MemoryTarget::read_state(const std::string& key) {
  db_.fault_point();
  const auto& state = working_state_ ? *working_state_ : db_.state;
  const auto found = state.find(key);
  return found == state.end() ? std::nullopt : std::optional(found->second);
}

void MemoryTarget::write_state(const std::string& key, const std::optional<std::string>& value) {
  if (db_.atomicity == Atomicity::kTransaction && !working_state_) throw std::logic_error("the state is written outside a transaction");
  db_.fault_point();
  auto& state = working_state_ ? *working_state_ : db_.state;
  state.erase(key);
  if (value) state[key] = *value;
  db_.state_bytes_written += value.value_or("").size();
  db_.fault_point();
}

void MemoryTarget::begin() {
  if (db_.atomicity != Atomicity::kTransaction) return;
  if (working_state_) throw std::logic_error("a transaction is open");
  working_ = db_.tables;
  working_state_ = db_.state;
}

void MemoryTarget::commit() {
  if (db_.atomicity == Atomicity::kPerTable) committed_ = working_;
  if (db_.atomicity != Atomicity::kTransaction) return;
  db_.fault_point();
  db_.tables = working_;
  db_.state = std::exchange(working_state_, std::nullopt).value_or(db_.state);
  db_.fault_point();
}

void MemoryTarget::rollback() {
  buffer_.clear();
  working_state_.reset();
  if (db_.atomicity != Atomicity::kNone) working_ = db_.atomicity == Atomicity::kPerTable ? committed_ : db_.tables;
}

void MemoryTarget::sync() {
  if (db_.atomicity != Atomicity::kPerTable) return;
  for (const auto& [name, table] : committed_) {
    db_.tables[name] = table;
    db_.fault_point();
  }
}

}  // namespace sluice::mirror::simulation
