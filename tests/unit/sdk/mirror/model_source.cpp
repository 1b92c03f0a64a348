// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/sdk/mirror/model_source.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace sluice::mirror::simulation {
namespace {

using cdc::Phase;
using MarkerKind = cdc::Marker::Kind;

constexpr int kIntegerOid = 23;
constexpr int kBigintOid = 20;

// `only` selects one column.
std::string values_json(const ModelSource::SourceTable& table, const ModelSource::Values& values, int only = 0, int unchanged = 0) {
  Row row;
  for (const ModelSource::Column& column : table.columns) {
    if (only != 0 && column.id != only) continue;
    row[column.name] = values.contains(column.id) && column.id != unchanged ? values.at(column.id) : "null";
  }
  return row_json(row);
}

ModelSource::Column& column_with(ModelSource::SourceTable& table, int id) {
  return *std::ranges::find(table.columns, id, &ModelSource::Column::id);
}

}  // namespace

ModelSource::SourceTable& ModelSource::create_table(bool has_key, int rows) {
  const int id = ++last_id_;
  SourceTable& table = tables[id] = {.id = id,
                                     .name = fmt::format("t{}", id),
                                     .key = has_key ? kId : 0,
                                     .columns = {{kId, "id", kIntegerOid}, {kAlternateId, "alt", kIntegerOid}, {kLabel, "label"}, {4, "a"}},
                                     .last_column = 4,
                                     .has_anchor = rows > 0 && pick(3) > 0};
  for (int i = 0; i < rows; ++i) {
    const std::string number = std::to_string(++last_number_);
    table.rows.push_back({{kId, number}, {kAlternateId, '-' + number}, {kLabel, i == 0 ? anchor_of(table) : random_text()}});
  }
  history.push_back(fmt::format("create {}, key {}, {} rows", table.name, table.key, rows));
  return table;
}

std::string ModelSource::random_text() {
  return has_poison && pick(25) == 0 ? "\"poison\"" : fmt::format("\"v{}\"", pick(1000));
}

std::multiset<std::string> ModelSource::rows_of(const SourceTable& table) const {
  std::multiset<std::string> rows;
  for (const Values& values : table.rows) {
    Row row;
    for (const Column& column : table.columns) {
      if (values.contains(column.id)) row[column.name] = values.at(column.id);
    }
    rows.insert(row_json(row));
  }
  return rows;
}

bool ModelSource::has_table(const std::string& name) const {
  return std::ranges::any_of(tables, [&](const auto& table) { return table.second.name == name; });
}

void ModelSource::note(const SourceTable& table, Milestone::Kind kind) {
  const auto topic = topics.find(topic_of(table));
  milestones.push_back(
      {.kind = kind, .name = table.name, .topic = topic_of(table), .offset = topic == topics.end() ? 0 : topic->second.size()});
}

void ModelSource::append(const std::string& topic, LogRecord record) {
  last_step_.emplace_back(topic, record);
  topics[topic].push_back(std::move(record));
}

LogRecord ModelSource::describe(const SourceTable& table) const {
  cdc::TableInfo info{.connector = "capture",
                      .origin = "1/shop",
                      .id = std::to_string(table.id),
                      .schema = "public",
                      .name = table.name,
                      .version = table.version,
                      .phase = table.phase,
                      .has_column_ids = true,
                      .atomic = in_transaction_,
                      .covered = table.phase == Phase::kPending && table.covers,
                      .marks_ends = true,
                      .swapped = table.swapped};
  std::string columns;
  for (const Column& column : table.columns) {
    info.column_ids.push_back(column.id);
    columns += fmt::format(R"({}"{}":[{},-1,{:d}])", columns.empty() ? "" : ",", column.name, column.oid, column.id == table.key);
  }
  return {.headers = {{cdc::kColumnsHeader, '{' + columns + '}'}, {cdc::kGenerationHeader, "g"}, {cdc::kTableHeader, info.encode()}},
          .continues = in_transaction_};
}

void ModelSource::mark(const SourceTable& table, MarkerKind kind, const std::string& bulk) {
  LogRecord record = describe(table);
  record.headers.emplace_back(cdc::kMarkerHeader, cdc::Marker{.kind = kind, .commit = commit_, .index = ++index_}.encode());
  if (!bulk.empty()) record.headers.emplace_back(cdc::kBulkHeader, bulk);
  append(topic_of(table), std::move(record));
}

void ModelSource::emit(const SourceTable& table, Event event) {
  LogRecord record = describe(table);
  record.headers.insert(record.headers.end(), event.headers.begin(), event.headers.end());
  const Values* const row = event.after != nullptr ? event.after : event.before;
  if (table.key != 0 && row != nullptr) record.key = values_json(table, *row, table.key);
  const auto unchanged = std::ranges::find(table.columns, event.unchanged, &Column::id);
  const std::string payload = fmt::format(
      R"({{"before":{},"after":{},"unchanged":[{}],"source":{{"connector":"postgresql","db":"shop","schema":"public","table":"{}",)"
      R"("commit_lsn":{},"index":{}}},"op":"{}"}})",
      event.before == nullptr ? "null" : values_json(table, *event.before, table.key),
      event.after == nullptr ? "null" : values_json(table, *event.after, 0, event.unchanged),
      unchanged == table.columns.end() ? "" : '"' + unchanged->name + '"', table.name, commit_, ++index_, event.op);
  const std::size_t parts = event.after != nullptr && pick(30) == 0 ? 2 + pick(2) : 1;
  const std::size_t size = (payload.size() + parts - 1) / parts;
  for (std::size_t part = 0; part < parts; ++part) {
    LogRecord piece = record;
    piece.payload = payload.substr(part * size, size);
    piece.continues = piece.continues || part + 1 < parts;
    if (parts > 1) piece.headers.emplace_back(cdc::kPartHeader, fmt::format("{} {}", part, parts));
    append(topic_of(table), std::move(piece));
  }
}

void ModelSource::insert(SourceTable& table, const std::string& text) {
  // Keys are used again, and a table without a key gets equal rows.
  const std::string reused = std::to_string(-1000 - static_cast<int>(pick(4)));
  const auto is_taken = [&](const Values& row) { return row.at(kId) == reused || row.at(kAlternateId) == reused; };
  const std::string number = table.key == 0 || std::ranges::none_of(table.rows, is_taken) ? reused : std::to_string(++last_number_);
  Values& row = table.rows.emplace_back(Values{{kId, number}, {kAlternateId, number}});
  for (const Column& column : table.columns) {
    if (column.id >= kLabel) row[column.id] = text;
  }
  emit(table, {.op = 'c', .after = &row});
}

void ModelSource::update(SourceTable& table, Values& row) {
  const Values before = row;
  const int column = table.columns[2 + pick(table.columns.size() - 2)].id;
  row[column] = random_text();
  if (pick(5) == 0) row.erase(column);
  const int unchanged = column != kLabel && row.contains(kLabel) && pick(2) == 0 ? kLabel : 0;
  if (table.key == 0 || pick(3) > 0)
    return emit(table, {.op = 'u', .before = table.key == 0 ? &before : nullptr, .after = &row, .unchanged = unchanged});
  const std::string reused = std::to_string(-1000 - static_cast<int>(pick(4)));
  const bool is_free = std::ranges::none_of(table.rows, [&](const Values& other) { return other.at(table.key) == reused; });
  row[table.key] = is_free ? reused : std::to_string(++last_number_);
  emit(table, {.op = 'd', .before = &before, .headers = {{cdc::kNewKeyHeader, values_json(table, row, table.key)}}});
  emit(table, {.op = 'c', .after = &row, .unchanged = unchanged, .headers = {{cdc::kOldKeyHeader, values_json(table, before, table.key)}}});
  if (table.is_reading) table.unread.insert(row.at(table.key));
}

void ModelSource::change(SourceTable& table) {
  // A snapshot of a table without a key holds its changes back.
  if (table.key == 0 && table.is_reading) return;
  const std::size_t first = table.has_anchor ? 1 : 0;
  const std::size_t kind = pick(40);
  if (kind == 0 && !table.has_anchor) {
    table.rows.clear();
    return emit(table, {.op = 't'});
  }
  if (kind < 14 || table.rows.size() <= first) return insert(table, table.key == 0 && pick(2) == 0 ? "\"twin\"" : random_text());
  const std::size_t at = first + pick(table.rows.size() - first);
  if (kind < 30) return update(table, table.rows[at]);
  emit(table, {.op = 'd', .before = &table.rows[at]});
  table.rows.erase(table.rows.begin() + static_cast<std::ptrdiff_t>(at));
}

void ModelSource::rename_column(SourceTable& table, int column, std::string name) {
  std::string& own = column_with(table, column).name;
  if (const auto other = std::ranges::find(table.columns, name, &Column::name); other != table.columns.end()) other->name = own;
  own = std::move(name);
}

void ModelSource::migrate(SourceTable& table) {
  for (std::size_t clauses = 1 + pick(3); clauses > 0; --clauses) {
    const std::string name(1, static_cast<char>('a' + pick(5)));
    const Column column = table.columns[pick(table.columns.size())];
    const std::size_t kind = pick(4);
    if (kind == 0 && std::ranges::count(table.columns, name, &Column::name) == 0) {
      table.columns.push_back({++table.last_column, name});
    } else if (kind == 1 && column.id > kLabel) {
      std::erase_if(table.columns, [&](const Column& other) { return other.id == column.id; });
    } else if (kind == 2) {
      if (std::exchange(column_with(table, kAlternateId).oid, kBigintOid) != kBigintOid) note(table, Milestone::Kind::kRetype);
    } else {
      rename_column(table, column.id, name);
    }
  }
  std::string names;
  for (const Column& column : table.columns) names += fmt::format(" {}={}", column.id, column.name);
  history.push_back(fmt::format("alter {}:{}", table.name, names));
  // A snapshot has one set of columns. The source notices a migration at the next change, or in the catalog.
  if (table.phase != Phase::kStreaming) return reread(table);
  if (pick(2) == 0) change(table);
  mark(table, MarkerKind::kSchema);
}

void ModelSource::rename_table(SourceTable& table) {
  // The events of a table's two topics have no order, so a mirror can skip the name in between.
  if (!whole_transactions_) dropped.insert(table.name);
  table.name += 'r';
  history.push_back("rename to " + table.name);
  reread(table);
}

void ModelSource::drop_table(int id) {
  history.push_back("drop " + tables.at(id).name);
  note(tables.at(id), Milestone::Kind::kGone);
  mark(tables.at(id), MarkerKind::kGone);
  std::string name = tables.at(id).name;
  for (dropped.insert(name); name.ends_with('r'); dropped.insert(name)) name.pop_back();
  tables.erase(id);
}

void ModelSource::migrate_with_snapshot(SourceTable& table) {
  const std::size_t kind = pick(4);
  if (kind == 0) return rename_table(table);
  if (kind == 1 && has_bulk_changes && table.phase == Phase::kStreaming) return add_column_with_default(table);
  if (kind == 1) {
    table.columns.push_back({++table.last_column, fmt::format("d{}", table.last_column)});
    for (Values& row : table.rows) row[table.last_column] = "\"default\"";
  } else if (kind == 2 && table.key != 0) {
    table.key = table.key == kId ? kAlternateId : kId;
  } else if (table.rows.size() > 1) {
    table.rows.pop_back();  // a change that the log lacks
  }
  history.push_back(fmt::format("rewrite {}, kind {}", table.name, kind));
  reread(table);
}

void ModelSource::reread(SourceTable& table) {
  note(table, Milestone::Kind::kReread);
  table.covers = !table.loaded_at || table.key == 0 || pick(2) == 0;
  table.phase = Phase::kPending;
  table.is_reading = false;
}

void ModelSource::request_snapshot(const std::string& label) {
  for (auto& [id, table] : tables) {
    if ("public." + table.name != label || table.phase != Phase::kStreaming) continue;
    history.push_back("request " + label);
    reread(table);
  }
}

void ModelSource::advance_snapshot(SourceTable& table) {
  if (!table.is_reading) {
    table.is_reading = true;
    table.phase = table.loaded_at ? Phase::kReload : Phase::kSnapshot;
    table.version = commit_;
    table.unread.clear();
    for (const Values& row : table.rows) table.unread.insert(row.at(table.key == 0 ? kId : table.key));
    history.push_back(fmt::format("begin {} at {}", table.name, topics[topic_of(table)].size()));
    note(table, Milestone::Kind::kBegin);
    return emit(table, {.op = 't', .headers = {{cdc::kMarkerHeader, cdc::Marker{.kind = MarkerKind::kBegin}.encode()}}});
  }
  for (std::size_t count = 1 + pick(4); count > 0 && !table.unread.empty(); --count) {
    const std::string key = table.unread.extract(table.unread.begin()).value();
    for (const Values& row : table.rows) {
      if (row.at(table.key == 0 ? kId : table.key) == key) emit(table, {.op = 'r', .after = &row});
    }
  }
  if (!table.unread.empty()) return;
  note(table, Milestone::Kind::kEnd);
  mark(table, MarkerKind::kEnd);
  table.phase = Phase::kStreaming;
  table.is_reading = false;
  if (!table.loaded_at) table.loaded_at.emplace(topic_of(table), topics[topic_of(table)].size());
  history.push_back(fmt::format("end {} at {}", table.name, topics[topic_of(table)].size()));
}

void ModelSource::finish_snapshots() {
  for (auto& [id, table] : tables) {
    for (++commit_; table.phase != Phase::kStreaming;) advance_snapshot(table);
  }
}

// After a crash, the source sends events again that the log already has.
void ModelSource::repeat_last_records() {
  history.emplace_back("repeat");
  for (const auto& [topic, record] : last_step_) topics[topic].push_back(record);
}

void ModelSource::step() {
  const std::size_t kind = pick(100);
  if (kind < 5) return repeat_last_records();
  if (pick(3) == 0) last_step_.clear();
  ++commit_;
  if (tables.empty() || (kind < 8 && tables.size() < 4)) return static_cast<void>(create_table(pick(4) > 0, static_cast<int>(pick(6))));
  const auto any_table = [&]() -> SourceTable& {
    return std::next(tables.begin(), static_cast<std::ptrdiff_t>(pick(tables.size())))->second;
  };
  SourceTable& table = any_table();
  if (kind < 9 && tables.size() > 1) return drop_table(table.id);
  if (kind < 20) return migrate(table);
  if (kind < 26) return migrate_with_snapshot(table);
  if (table.phase != Phase::kStreaming && kind < 75) return advance_snapshot(table);
  in_transaction_ = whole_transactions_;
  for (std::size_t count = 1 + pick(6); count > 0; --count) {
    has_bulk_changes&& pick(5) == 0 ? change_in_bulk(any_table()) : change(any_table());
  }
  in_transaction_ = false;
  if (whole_transactions_)
    append("all", {.headers = {{cdc::kMarkerHeader, cdc::Marker{.kind = MarkerKind::kCommit, .commit = commit_}.encode()}}});
}

}  // namespace sluice::mirror::simulation
