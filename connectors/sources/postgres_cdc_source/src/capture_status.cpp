// SPDX-License-Identifier: Apache-2.0
#include "capture_status.hpp"

#include <algorithm>
#include <tuple>

#include <fmt/format.h>

#include "connectors/lib/debezium/shared_topics.hpp"

namespace sluice::postgres {
namespace {

Problem omission(const TableState& table, const CdcConfig& config, const std::string& command) {
  if (table.omitted == TableState::Omitted::kSnapshot) {
    return {"debezium.no_events", fmt::format("table {} was added or migrated, so it may have rows without events", table.name.label()),
            fmt::format("Debezium sends none either. If a consumer keeps a copy of the table, run {}.", command)};
  }
  const bool has_extra_rows = table.omitted == TableState::Omitted::kPartition;
  return {"debezium.no_events",
          fmt::format("table {} {}, for which Debezium's envelope has no events", table.name.label(),
                      has_extra_rows ? "lost a partition" : "gained a column with a default"),
          fmt::format("If consumers need that change, {}run {}.",
                      has_extra_rows && !config.emits_truncates() ? R"(set `debezium.skipped_operations = "none"` and )" : "", command)};
}

}  // namespace

TableStatus CaptureStatus::describe(const View& view, Oid oid, Conditions& conditions) const {
  const auto found = view.observation.tables.find(oid);
  const TableDefinition* const table = found == view.observation.tables.end() ? nullptr : found->second.get();
  auto known = view.state.table(oid);
  if (known && !known->shape) known = nullptr;
  // A snapshot is complete only once the log has its last rows.
  if (const auto stored = view.stored.table(oid); known && !known->has_work() && stored && stored->has_work()) known = stored;
  const TableName& name = table != nullptr ? table->name : view.state.table(oid)->name;
  const auto add = [&](const Problem& problem, Severity severity) { cdc::add_condition(conditions, name.sql(), problem, severity); };
  if (known && config_.is_debezium()) {
    const std::string command = cdc::snapshot_command(context_.connector_key(), name.label());
    known->losses.show(config_, {name.schema, name.name}, command, conditions);
    if (known->omitted != TableState::Omitted::kNothing)
      cdc::add_condition(conditions, name.label(), omission(*known, config_, command), Severity::kInfo);
  }
  const bool needs_read = known ? known->has_work() : config_.snapshot && !view.state.table(oid);
  // Changes are captured only once the slot exists.
  const bool started = view.state.table(oid) != nullptr;
  TableStatus status{.name = name.label(), .state = started ? "streaming" : "waiting", .lag_ms = 0};
  if (const auto lag = view.lags_ms.find(oid); lag != view.lags_ms.end()) status.lag_ms = lag->second;
  if (needs_read) {
    cdc::show_snapshot(status, known && known->step != TableState::Step::kWaiting, known ? known->rows : 0,
                       table == nullptr ? 0 : table->rows_estimate, known ? known->reason : "");
  }
  Problem problem = known && known->step != TableState::Step::kWaiting ? known->trouble : Problem();
  if (const Outcome* const failure = view.snapshots == nullptr || !needs_read ? nullptr : view.snapshots->failure(oid)) {
    problem = cdc::failed_snapshot("postgres.snapshot", name.sql(), *failure);
  }
  if (table != nullptr && needs_read && table->unreadable) problem = table->unreadable;
  if (table != nullptr && table->blocked) problem = table->blocked;
  if (table != nullptr && table->warning) add(table->warning, Severity::kWarning);
  if (table != nullptr && table->awaits_publication) {
    add(problem, Severity::kInfo);
    status.state = "waiting";
  } else if (problem) {
    add(problem, Severity::kError);
    cdc::show_held(status, problem);
  } else if (const std::string blocker = view.snapshots == nullptr ? "" : view.snapshots->blocker(oid); !blocker.empty() && needs_read) {
    status.text = fmt::format("the snapshot of table {} waits for {} to end", name.sql(), blocker);
    add({"postgres.snapshot", status.text, "End that transaction, which may have written the table before it was published."},
        Severity::kWarning);
  } else if (known && known->step != TableState::Step::kStreaming && !known->reason.empty()) {
    add({"postgres.snapshot", fmt::format("table {} gets a new snapshot: {}", name.sql(), known->reason)}, Severity::kInfo);
  } else if (known && known->step == TableState::Step::kReading) {
    add({"postgres.snapshot", fmt::format("reading the snapshot of {}", name.sql())}, Severity::kInfo);
  }
  return status;
}

void CaptureStatus::show_lags(const Observation& observation, const std::map<Oid, std::int64_t>& lags_ms) {
  for (const auto& [oid, lag_ms] : lags_ms) {
    if (const auto table = observation.tables.find(oid); table != observation.tables.end())
      board_.show_lag(table->second->name.label(), lag_ms);
  }
}

void CaptureStatus::show(const View& view) {
  Conditions conditions;
  for (const auto& [subject, problem] : view.observation.notes) {
    cdc::add_condition(conditions, subject, problem, Severity::kInfo);
    if (logged_notes_.insert(problem.text).second) context_.log(LogLevel::kInfo, problem.text);
  }
  for (const auto& [subject, problem] : view.observation.warnings) cdc::add_condition(conditions, subject, problem, Severity::kWarning);
  if (config_.is_debezium()) {
    std::vector<debezium::TableId> names;
    names.reserve(view.observation.tables.size());
    for (const auto& [oid, table] : view.observation.tables) names.push_back({table->name.schema, table->name.name});
    debezium::show_shared_topics(config_, names, conditions);
  }
  std::map<std::string, TableStatus> tables;
  const auto add_table = [&](Oid oid) {
    TableStatus status = describe(view, oid, conditions);
    tables.try_emplace(std::string(status.name), std::move(status));
  };
  for (const auto& [oid, table] : view.observation.tables) add_table(oid);
  if (view.state.capture) {
    for (const auto& [oid, table] : view.state.capture->tables) {
      if (table->shape && !view.observation.tables.contains(oid)) add_table(oid);
    }
  }
  for (const auto& [entry, problem] : view.observation.warnings) {
    const auto selected = [&](const auto& table) { return table.second->entry == entry; };
    if (problem.code != "postgres.no_table" || cdc::NamePattern::parse(entry)->has_wildcard() ||
        std::ranges::any_of(view.observation.tables, selected))
      continue;
    const std::string name = entry.find('.') == std::string::npos ? "public." + entry : entry;
    tables.try_emplace(name, TableStatus{.name = name, .state = "held", .text = problem.text, .hint = problem.hint});
  }
  board_.show(std::move(conditions), std::move(tables));
}

}  // namespace sluice::postgres
