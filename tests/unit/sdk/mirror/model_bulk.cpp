// SPDX-License-Identifier: Apache-2.0
// The bulk changes of ModelSource.
#include <algorithm>

#include <fmt/format.h>

#include "tests/unit/sdk/mirror/model_source.hpp"

namespace sluice::mirror::simulation {
namespace {

using cdc::BulkChange;

std::string name_of(const ModelSource::SourceTable& table, int column) {
  return std::ranges::find(table.columns, column, &ModelSource::Column::id)->name;
}

}  // namespace

void ModelSource::emit_bulk(const SourceTable& table, const BulkChange& change) {
  history.push_back(fmt::format("bulk {} {}", table.name, change.encode()));
  note(table, change.path.empty() ? Milestone::Kind::kBulk : Milestone::Kind::kCascade);
  if (!change.path.empty()) milestones.back().referenced = 't' + change.path.front().table;
  mark(table, cdc::Marker::Kind::kBulk, change.encode());
}

void ModelSource::add_column_with_default(SourceTable& table) {
  table.columns.push_back({++table.last_column, fmt::format("d{}", table.last_column)});
  for (Values& row : table.rows) row[table.last_column] = "\"default\"";
  emit_bulk(table, {.values = {{table.columns.back().name, "\"default\""}}});
}

// The ids from -1003 to -1000 recur in every table, so the alternate id serves as a foreign key.
void ModelSource::change_in_bulk(SourceTable& table) {
  if (table.key == 0 && table.is_reading) return;
  const std::string id = std::to_string(-1000 - static_cast<int>(pick(4)));
  const SourceTable& parent = std::next(tables.begin(), static_cast<std::ptrdiff_t>(pick(tables.size())))->second;
  BulkChange change{.kind = BulkChange::Kind::kDelete};
  std::function<bool(const Values&)> selects;
  const std::size_t kind = pick(3);
  if (kind == 0) {
    change.terms = {{.column = name_of(table, kId), .test = BulkChange::Term::Test::kBelow, .value = id}};
    selects = [&](const Values& row) { return std::stoi(row.at(kId)) < std::stoi(id); };
  } else if (kind == 1 && parent.phase == cdc::Phase::kStreaming && topic_of(parent) == topic_of(table)) {
    change.path = {{.columns = {name_of(table, kAlternateId)}, .table = std::to_string(parent.id), .referenced = {name_of(parent, kId)}}};
    change.terms = {{.column = name_of(parent, kAlternateId), .value = id}};
    selects = [&id, parents = parent.rows](const Values& row) {
      return std::ranges::any_of(parents, [&](const Values& p) { return p.at(kAlternateId) == id && p.at(kId) == row.at(kAlternateId); });
    };
  } else {
    change.terms = {{.column = name_of(table, kId), .value = id}};
    selects = [&](const Values& row) { return row.at(kId) == id; };
  }
  if (pick(2) == 0) {
    std::erase_if(table.rows, selects);
    return emit_bulk(table, change);
  }
  const std::string free_id = std::to_string(-1000 - static_cast<int>(pick(4)));
  const bool moves = kind == 2 && std::ranges::none_of(table.rows, [&](const Values& row) { return row.at(kId) == free_id; });
  const int column = moves ? kId : kLabel;
  const std::string value = moves ? free_id : random_text();
  change.kind = BulkChange::Kind::kUpdate;
  change.values = {{name_of(table, column), value}};
  for (Values& row : table.rows) {
    if (!selects(row)) continue;
    row[column] = value;
    if (table.is_reading) table.unread.insert(row.at(table.key));
  }
  emit_bulk(table, change);
}

}  // namespace sluice::mirror::simulation
