// SPDX-License-Identifier: Apache-2.0
#include "status.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "debezium_format.hpp"

namespace sluice::mysql_cdc {
namespace {

// A snapshot is complete only once the log has its last rows.
TableState shown_state(const Progress& progress, const TableName& name) {
  const auto known = progress.state.table(name);
  const auto stored = progress.stored.table(name);
  if (!known) return {.name = name, .step = Step::kWaiting};
  return !known->has_work() && !known->trouble && stored && stored->has_work() ? *stored : *known;
}

// What keeps the table from being read.
Problem obstacle_of(const CaptureParts& parts, const Definition& table, const TableState& known, const Outcome* failure) {
  if (table.blocked || table.unreadable) return table.blocked ? table.blocked : table.unreadable;
  if (table.is_table && (known.has_work() || known.trouble) &&
      (!parts.settings.exclude_columns.empty() || parts.selection.withholds(known))) {
    const Layout layout = Layout::of(known, table.columns, parts.selection);
    // The stream may not have reached the statement that explains a missing column.
    if (layout.blocked && (!layout.may_leak || parts.definitions.current(table.name))) return layout.blocked;
  }
  if (failure != nullptr && known.has_work()) return cdc::failed_snapshot("mysql.snapshot", table.name.sql(), *failure);
  return {};
}

TableStatus& add_table(CaptureStatus& status, const CaptureParts& parts, const Definition& table, const Outcome* failure) {
  const TableState known = shown_state(parts.progress, table.name);
  const std::string label = parts.selection.label(table.name);
  TableStatus& shown = status.tables[label] = {.name = label, .state = "streaming", .lag_ms = 0};
  if (known.has_work()) {
    const bool is_running = known.step != Step::kWaiting && known.step != Step::kCreated;
    cdc::show_snapshot(shown, is_running, static_cast<std::uint64_t>(known.rows), table.rows_estimate, known.reason);
  }
  Problem problem = obstacle_of(parts, table, known, failure);
  if (!problem && known.step != Step::kWaiting) problem = known.trouble;
  if (problem) {
    cdc::add_condition(status.conditions, label, problem, Severity::kError);
    cdc::show_held(shown, problem);
  } else if (!known.reason.empty()) {
    cdc::add_condition(status.conditions, label, {"mysql.snapshot", fmt::format("table {} gets a new snapshot: {}", label, known.reason)},
                       Severity::kInfo);
  } else if (!table.cascades.empty() && parts.settings.cascades == CascadePolicy::kHold && !parts.settings.emits_bulk_changes() &&
             !parts.settings.debezium.drop_in) {
    cdc::add_condition(status.conditions, label,
                       {kCascadeCode, fmt::format("table {} has a cascading foreign key, whose changes the server does not log", label),
                        "The table is held when the key may have acted. Set `mirror_protocol = 3` for a Sluice mirror, or "
                        R"(`cascades = "snapshot"` to read it again.)"},
                       Severity::kWarning);
  }
  if (parts.settings.is_debezium()) {
    known.losses.show(parts.settings, {table.name.database, table.name.table}, cdc::snapshot_command(parts.context.connector_key(), label),
                      status.conditions);
  }
  return shown;
}

void add_unmatched_entries(CaptureStatus& status, const CaptureParts& parts) {
  const auto any_table = [&](const auto& test) {
    return std::ranges::any_of(parts.definitions.entries(), [&](const auto& entry) {
      return entry.second.latest && entry.second.latest->is_table && test(*entry.second.latest);
    });
  };
  for (std::size_t i = 0; i < parts.settings.tables.size(); ++i) {
    const std::string& entry = parts.settings.tables[i];
    if (status.tables.contains(entry) || any_table([&](const Definition& table) { return parts.selection.entry_selects(i, table.name); }))
      continue;
    const Problem problem{
        "mysql.no_table",
        fmt::format("`{}` in `tables` matches no table that the user may read{}", entry,
                    parts.selection.has_filter() ? " and the include and exclude lists select" : ""),
        fmt::format("Check the name and its case, and that {} has SELECT on it. A view cannot be captured.", parts.server.account())};
    cdc::add_condition(status.conditions, entry, problem, Severity::kWarning);
    if (!pattern_of(entry).has_wildcard())
      status.tables[entry] = {.name = entry, .state = "held", .text = problem.text, .hint = problem.hint};
  }
  for (std::size_t i = 0; i < parts.settings.exclude_columns.size(); ++i) {
    const std::string& entry = parts.settings.exclude_columns[i];
    const auto has_column = [&](const Definition& table) {
      if (table.has_hidden_columns() && parts.selection.has_exclusions({.name = table.name})) return true;
      const TableState known = shown_state(parts.progress, table.name);
      return std::ranges::any_of(table.columns,
                                 [&](const Column& column) { return parts.selection.entry_excludes(i, known, column.name); });
    };
    if (pattern_of(entry).has_wildcard() || any_table(has_column)) continue;
    cdc::add_condition(status.conditions, entry,
                       {"mysql.no_column", fmt::format("`{}` in `exclude_columns` matches no captured column", entry),
                        "Write table.column or database.table.column."},
                       Severity::kWarning);
  }
  for (const std::string& database : parts.definitions.partly_granted()) {
    cdc::add_condition(
        status.conditions, database + ".*",
        {"mysql.no_table",
         fmt::format("a pattern in `tables` may miss tables: the user may read only part of database {}", quote_name(database)),
         fmt::format("Run GRANT SELECT ON {}.* TO {}, or name the tables in `tables`.", quote_name(database), parts.server.account())},
        Severity::kWarning);
  }
}

}  // namespace

void CaptureStatus::add(const std::vector<Advice>& advice) {
  for (const Advice& item : advice) cdc::add_condition(conditions, item.subject, item.problem, item.severity);
}

CaptureStatus CaptureStatus::of(const CaptureParts& parts, const Snapshots* snapshots, const std::map<TableName, std::int64_t>& lags_ms) {
  CaptureStatus status;
  for (const auto& [name, entry] : parts.definitions.entries()) {
    if (!entry.latest || (!entry.latest->is_table && !parts.progress.state.table(name))) continue;
    TableStatus& shown = add_table(status, parts, *entry.latest, snapshots == nullptr ? nullptr : snapshots->failure(name));
    if (const auto lag = lags_ms.find(name); lag != lags_ms.end()) shown.lag_ms = lag->second;
  }
  add_unmatched_entries(status, parts);
  if (parts.settings.is_debezium()) show_shared_topics(parts, status.conditions);
  return status;
}

bool has_snapshot_work(const CaptureParts& parts, const Snapshots& snapshots) {
  const auto waits = [&](const auto& entry) {
    const TableState& known = *entry.second;
    if (!known.has_work()) return false;
    const Definitions::Pointer table = parts.definitions.current(known.name);
    return !table || !obstacle_of(parts, *table, known, snapshots.failure(known.name));
  };
  return snapshots.is_reading() || std::ranges::any_of(parts.progress.state.capture->tables, waits);
}

}  // namespace sluice::mysql_cdc
